package dev.skein.cli.option;

import static dev.skein.cli.option.OptionType.TEXTS;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.value.MountOption;
import dev.skein.model.service.LiteralText;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The types of a container's options that have a notation of their own.
public final class ContainerOptionTypes {
  /// A spec has an empty entrypoint as one empty word, and a Compose file as an empty list.
  static final OptionType ENTRYPOINT =
      OptionType.COMMAND.written((container, field) -> {
        List<String> words = container.texts(field);
        return words.isEmpty() ? JsonNull.INSTANCE : words.equals(List.of("")) ? List.of() : words;
      });

  /// The editor only removes variables. The commands add them, because a bare name takes its value
  /// from the client's environment.
  static final OptionType ENVIRONMENT =
      TEXTS
          .edited((spec, path, arguments, flag) ->
              arguments.remove(flag + "-rm", name -> removeVariable(Json.array(spec, path), name)))
          .read(given -> Optional.of(environment(given)))
          .written((container, field) -> environment(container.texts(field)))
          .shownJoined(" ");

  /// A list without the texts that an unset variable has left empty in a Compose file.
  static final OptionType NAMES = TEXTS.read(given -> Optional.of(names(given)));

  static final OptionType HOST_PID =
      OptionType.SWITCH
          .flagged(Flag.choice("", "", "private", "host"))
          .edited((spec, path, arguments, flag) ->
              arguments.texts(flag).forEach(pid -> Json.set(spec, path, pid.equals("host"))))
          .read(given -> Optional.of(isHostPid(given)))
          .written((container, field) -> container.flag(field) ? "host" : "");

  static final OptionType OOM_SCORE =
      OptionType.single(OptionType.Kind.INTEGER, "int", Long::valueOf)
          .parsed(text ->
              Long.valueOf(match("-?\\d{1,4}", text, "a number from -1000 to 1000").group()));

  /// The old driver's options go with it.
  static final OptionType LOG_DRIVER =
      OptionType.TEXT.edited((spec, path, arguments, flag) -> {
        if (arguments.has(flag)) {
          Json.object(spec, "TaskTemplate").remove("LogDriver");
          arguments.copy(flag, spec, path);
        }
      });

  /// Lines of `/etc/hosts`: `ADDRESS NAME...`.
  static final OptionType HOSTS =
      TEXTS
          .parsed(ContainerOptionTypes::host)
          .edited(
              new ListOptionEditor(
                  JsonElement::getAsString, false, ContainerOptionTypes::removeHost))
          .readEach(given -> given.read(ContainerOptionTypes::host))
          .written((container, field) -> hosts(container.texts(field)));

  static final OptionType ULIMITS =
      OptionType.messages(ContainerOptionTypes::ulimit, "Name")
          .read(given -> Optional.of(ulimits(given)))
          .written((container, field) -> ulimits(container.each(field)))
          .shownEach((sheet, label, limit) -> sheet.inner(label, ulimitText(limit)));

  static final OptionType DEVICES =
      OptionType.messages(ContainerOptionTypes::device, "PathOnHost")
          .readEach(given -> Optional.of(device(given)))
          .written((container, field) ->
              container.each(field).stream().map(ContainerOptionTypes::deviceText).toList())
          .shownEach((sheet, label, device) -> sheet.inner(label, Json.text(device, "PathOnHost")));

  /// Mounts have no Compose key in the table, because they refer to the project's volumes.
  static final OptionType MOUNTS =
      OptionType.messages(MountOption::parse, "Target").shownEach(ContainerOptionTypes::showMount);

  private ContainerOptionTypes() {}

  /// Removes the variables with this name, and returns whether there were any.
  public static boolean removeVariable(JsonArray variables, String name) {
    return variables.asList().removeIf(each -> each.getAsString().split("=", 2)[0].equals(name));
  }

  /// Returns the variables of a Compose mapping, sorted. A name without a value unsets the image's
  /// variable.
  public static List<String> environment(ComposeKey variables) {
    return variables.entries().stream()
        .map(each -> each.name() + (each.isSet() ? "=" + LiteralText.of(each.text()) : ""))
        .sorted()
        .toList();
  }

  /// Returns variables as a Compose mapping.
  public static YamlMapping environment(List<String> variables) {
    var environment = new YamlMapping();
    for (var variable : variables) {
      var parts = variable.split("=", 2);
      environment.set(parts[0], parts.length > 1 ? parts[1] : JsonNull.INSTANCE);
    }
    return environment;
  }

  static List<String> names(ComposeKey list) {
    return list.texts().stream().filter(text -> !text.isEmpty()).toList();
  }

  private static boolean isHostPid(ComposeKey pid) {
    if (!pid.text().matches("|host|(service|container):.*")) {
      pid.error("invalid value '" + pid.text() + "': use host or service:NAME, or leave it out");
    }
    return pid.text().equals("host");
  }

  /// Parses `NAME:ADDRESS` or `NAME=ADDRESS`.
  private static JsonPrimitive host(String text) {
    Matcher host = match("([^:=\\s]+)[:=]\\[?([^\\]\\s]+)]?", text, "NAME:ADDRESS");
    return new JsonPrimitive(host.group(2) + " " + host.group(1));
  }

  private static List<String> hosts(List<String> lines) {
    var hosts = new ArrayList<String>();
    for (var line : lines) {
      var words = List.of(line.strip().split("\\s+", -1));
      words.stream().skip(1).forEach(name -> hosts.add(name + ":" + words.getFirst()));
    }
    return hosts;
  }

  /// Removes `NAME[:ADDRESS]`. A line goes with its last name.
  private static boolean removeHost(List<JsonElement> lines, String gone) {
    boolean removed = false;
    String[] host = gone.replace("[", "").replace("]", "").split("[=:]", 2);
    for (var each = lines.listIterator(); each.hasNext(); ) {
      List<String> names =
          new ArrayList<>(List.of(each.next().getAsString().strip().split("\\s+", -1)));
      String address = names.removeFirst();
      if ((host.length == 1 || host[1].equals(address)) && names.removeIf(host[0]::equals)) {
        removed = true;
        if (names.isEmpty()) {
          each.remove();
        } else {
          each.set(new JsonPrimitive(address + " " + String.join(" ", names)));
        }
      }
    }
    return removed;
  }

  private static JsonObject ulimit(String text) {
    Matcher parts = match("(\\w+)=(-1|\\d{1,18})(?::(-1|\\d{1,18}))?", text, "NAME=SOFT[:HARD]");
    String hard = parts.group(parts.group(3) == null ? 2 : 3);
    return ulimit(parts.group(1), Long.parseLong(parts.group(2)), Long.parseLong(hard));
  }

  private static JsonObject ulimit(String name, long soft, long hard) {
    JsonObject limit = new JsonObject();
    limit.addProperty("Name", name);
    limit.addProperty("Soft", soft);
    limit.addProperty("Hard", hard);
    return limit;
  }

  /// Returns the ulimits of a Compose mapping, sorted by name.
  public static JsonArray ulimits(ComposeKey limits) {
    var all = new JsonArray();
    for (var limit : limits.entries()) {
      var single = limit.value() instanceof ComposeValue.Scalar;
      long soft = (single ? limit : limit.get("soft")).integer().orElse(0L);
      long hard = (single ? limit : limit.get("hard")).integer().orElse(0L);
      all.add(ulimit(limit.name(), soft, hard));
    }
    all.asList().sort(Comparator.comparing(limit -> Json.text(limit, "Name")));
    return all;
  }

  private static YamlMapping ulimits(List<UnreadFields> limits) {
    var all = new YamlMapping();
    for (var limit : limits) {
      var soft = limit.number("Soft");
      var hard = limit.number("Hard");
      all.set(
          limit.text("Name"),
          soft == hard ? soft : new YamlMapping().set("soft", soft).set("hard", hard));
    }
    return all;
  }

  /// Returns `NAME=SOFT:HARD`.
  public static String ulimitText(JsonElement limit) {
    String bounds = Json.number(limit, "Soft", 0) + ":" + Json.number(limit, "Hard", 0);
    return Json.text(limit, "Name") + "=" + bounds;
  }

  private static JsonObject device(String text) {
    Matcher parts = match("(/[^:]+)(?::(/[^:]+))?(?::([rwm]+))?", text, "/PATH[:/PATH][:rwm]");
    return device(parts.group(1), parts.group(2), parts.group(3));
  }

  private static JsonObject device(ComposeKey given) {
    return device(
        given.get("source").text(), given.get("target").text(), given.get("permissions").text());
  }

  private static JsonObject device(
      String source, @Nullable String target, @Nullable String permissions) {
    JsonObject device = new JsonObject();
    device.addProperty("PathOnHost", source);
    device.addProperty("PathInContainer", target == null || target.isEmpty() ? source : target);
    device.addProperty(
        "CgroupPermissions", permissions == null || permissions.isEmpty() ? "rwm" : permissions);
    return device;
  }

  /// A device as in `/dev/sda:/dev/xvda:rwm`.
  public static String deviceText(UnreadFields device) {
    return String.join(
        ":",
        device.text("PathOnHost"),
        device.text("PathInContainer"),
        device.text("CgroupPermissions"));
  }

  private static void showMount(PrettyFields sheet, String label, JsonElement mount) {
    String source = (Json.text(mount, "Type") + " " + Json.text(mount, "Source")).strip();
    String access = Json.flag(mount, "ReadOnly") ? ", read-only" : "";
    sheet.inner(label, source + " at " + Json.text(mount, "Target") + access);
    sheet.innerIf(
        " Disk Size", Json.number(mount, "VolumeOptions.DiskBytes", 0), HumanUnits::bytes);
    sheet.innerIf(" Subpath", Json.text(mount, "ImageOptions.Subpath"));
    sheet.innerIf(" Seed", Json.text(mount, "VolumeOptions.SeedImage"));
  }

  private static Matcher match(String pattern, String text, String form) {
    Matcher matcher = Pattern.compile(pattern).matcher(text);
    ComposeKey.require(matcher.matches(), "want " + form);
    return matcher;
  }
}
