package dev.skein.cli.command.service;

import static dev.skein.cli.command.service.ServiceSpecEdit.CONTAINER;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Failures;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.value.ContainerValues;
import dev.skein.cli.value.KeyValue;
import dev.skein.cli.value.MountOption;
import dev.skein.model.Quantity;
import dev.skein.model.TextFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;

/// The options that only services of images have, and their effect on a spec.
final class ContainerFlags {

  private static final int PROFILE_BYTES_MAX = 64 << 10;

  /// An option that fills a list of the spec; `update` has it as `-add` and `-rm`.
  ///
  /// @param form of its value, for the help
  /// @param key the field that identifies an entry; "" if entries are texts
  private record ListOption(
      String name,
      String what,
      String form,
      String path,
      String key,
      Function<String, JsonElement> reader) {

    ListOption(String name, String what, String form, String path) {
      this(name, what, form, path, "", JsonPrimitive::new);
    }

    Flag flag(String suffix) {
      return Flag.list(name + suffix, "list", "Add " + what + ": " + form).reading(reader);
    }

    String identity(JsonElement entry) {
      return key.isEmpty() ? entry.getAsString() : Json.text(entry, key);
    }
  }

  private static final List<ListOption> LISTS =
      List.of(
          new ListOption(
              "mount",
              "a mount",
              "type=volume|bind|tmpfs|image,source=,target=[,readonly]",
              "Mounts",
              "Target",
              MountOption::parse),
          new ListOption(
              "host", "a name of /etc/hosts", "NAME:ADDRESS", "Hosts", "", ContainerValues::host),
          new ListOption("dns", "a DNS server", "ADDRESS", "DNSConfig.Nameservers"),
          new ListOption("dns-search", "a DNS search domain", "DOMAIN", "DNSConfig.Search"),
          new ListOption("dns-option", "a DNS option", "NAME[:VALUE]", "DNSConfig.Options"),
          new ListOption("group", "a group of the container's user", "NAME|GID", "Groups"),
          new ListOption(
              "ulimit", "a ulimit", "NAME=SOFT[:HARD]", "Ulimits", "Name", ContainerValues::ulimit),
          new ListOption(
              "device",
              "a device of the node",
              "PATH[:PATH][:rwm]",
              "Devices",
              "PathOnHost",
              ContainerValues::device));

  private ContainerFlags() {}

  static List<Flag> create() {
    List<Flag> flags = new ArrayList<>();
    LISTS.forEach(option -> flags.add(option.flag("")));
    flags.add(sysctl("sysctl"));
    flags.addAll(common());
    return flags;
  }

  static List<Flag> update() {
    List<Flag> flags = new ArrayList<>();
    for (ListOption option : LISTS) {
      String by = option.key.equals("Target") ? " by its target" : "";
      flags.add(option.flag("-add"));
      flags.add(Flag.list(option.name + "-rm", "list", "Remove " + option.what + by));
    }
    flags.add(sysctl("sysctl-add"));
    flags.add(Flag.list("sysctl-rm", "list", "Remove a kernel setting"));
    flags.addAll(common());
    return flags;
  }

  private static Flag sysctl(String name) {
    return Flag.list(name, "list", "Set a kernel setting of the container: NAME=VALUE")
        .reading(KeyValue::parse);
  }

  private static List<Flag> common() {
    return List.of(
        Flag.bool(
            "volume-roaming",
            "Let a replica start with empty volumes on another node instead of waiting for its"
                + " own"),
        Flag.bool("init", "Run an init that forwards signals and reaps processes"),
        Flag.bool("system", "Run system containers: the image's own init is process 1"),
        Flag.bool("tty", 't', "Give containers a terminal"),
        Flag.bool("interactive", 'i', "Keep the containers' standard input open"),
        Flag.bool("read-only", "Make the containers' root file system read-only"),
        Flag.bool(
            "privileged", "Give containers all capabilities and devices, on nodes that allow it"),
        Flag.choice(
            "pid",
            "Whose processes containers see; host only on nodes that allow it",
            "private",
            "host"),
        Flag.of("shm-size", "bytes", "Size of /dev/shm", Quantity::bytes).byDefault("64M"),
        Flag.list("cap-add", "list", "Add a Linux capability, or ALL")
            .reading(ContainerValues::capability),
        Flag.list("cap-drop", "list", "Drop a Linux capability, or ALL")
            .reading(ContainerValues::capability),
        Flag.list(
                "security-opt",
                "list",
                "no-new-privileges[=false], seccomp=default|unconfined|FILE or"
                    + " apparmor=default|unconfined")
            .reading(ContainerFlags::privilege),
        Flag.of(
            "oom-score-adj",
            "int",
            "How soon a node out of memory kills the containers, -1000 to 1000",
            ContainerValues::oomScore),
        Flag.string(
            "log-driver",
            "string",
            "json-file or local; logs stay on the nodes with any other too"),
        Flag.list("log-opt", "list", "How much log is kept: max-size=10m, max-file=3")
            .reading(KeyValue::parse),
        Flag.string("isolation", "string", "Only default; the others are for Windows"),
        Flag.of(
            "credential-spec",
            "string",
            "Refused: only for Windows",
            _ -> {
              throw new IllegalArgumentException("only Windows containers have credential specs");
            }));
  }

  /// One field of `Privileges`.
  private static JsonObject privilege(String text) {
    String[] parts = text.split("[=:]", 2);
    String value = parts.length > 1 ? parts[1] : "true";
    JsonObject field = new JsonObject();
    switch (parts[0]) {
      case "no-new-privileges" -> field.addProperty("NoNewPrivileges", Flag.readBoolean(value));
      case "apparmor" ->
          Json.make(field, "AppArmor")
              .addProperty("Mode", value.equals("unconfined") ? "disabled" : value);
      case "seccomp" -> seccomp(Json.make(field, "Seccomp"), value);
      default ->
          throw new IllegalArgumentException("want no-new-privileges, seccomp= or apparmor=");
    }
    return field;
  }

  private static void seccomp(JsonObject options, String value) {
    if (value.equals("default") || value.equals("unconfined")) {
      options.addProperty("Mode", value);
      return;
    }
    try {
      byte[] profile = TextFile.bytes(Path.of(value), PROFILE_BYTES_MAX);
      options.addProperty("Mode", "custom");
      options.addProperty("Profile", Base64.getEncoder().encodeToString(profile));
    } catch (IOException e) {
      throw new IllegalArgumentException(Failures.message(e), e);
    }
  }

  /// Applies the given options.
  static void apply(JsonObject spec, Arguments arguments) {
    LISTS.forEach(option -> edit(spec, arguments, option));
    arguments.copy("init", spec, CONTAINER + "Init");
    arguments.copy("system", spec, CONTAINER + "System");
    arguments.copy("tty", spec, CONTAINER + "TTY");
    arguments.copy("interactive", spec, CONTAINER + "OpenStdin");
    arguments.copy("read-only", spec, CONTAINER + "ReadOnly");
    arguments.copy("privileged", spec, CONTAINER + "Privileged");
    arguments
        .texts("pid")
        .forEach(whose -> Json.set(spec, CONTAINER + "HostPID", whose.equals("host")));
    arguments.copy("shm-size", spec, CONTAINER + "ShmSize");
    arguments.copy("volume-roaming", spec, "VolumeRoaming");
    arguments.remove(
        "sysctl-rm",
        gone -> Json.object(spec, CONTAINER + "Sysctls").remove(gone.split("=", 2)[0]) != null);
    arguments.copyPairs("sysctl", spec, CONTAINER + "Sysctls");
    arguments.copyPairs("sysctl-add", spec, CONTAINER + "Sysctls");
    capabilities(spec, arguments.texts("cap-add"), arguments.texts("cap-drop"));
    for (JsonObject field : arguments.all("security-opt", JsonObject.class)) {
      Json.make(spec, CONTAINER + "Privileges").asMap().putAll(field.asMap());
    }
    arguments.copy("oom-score-adj", spec, CONTAINER + "OomScoreAdj");
    arguments.copy("isolation", spec, CONTAINER + "Isolation");
    if (arguments.has("log-driver")) {
      // The old driver's options go with it.
      Json.make(spec, "TaskTemplate").remove("LogDriver");
      arguments.copy("log-driver", spec, "TaskTemplate.LogDriver.Name");
    }
    arguments.copyPairs("log-opt", spec, "TaskTemplate.LogDriver.Options");
  }

  private static void edit(JsonObject spec, Arguments arguments, ListOption option) {
    JsonArray array = Json.array(spec, CONTAINER + option.path);
    List<JsonElement> entries = array.asList();
    arguments.remove(
        option.name + "-rm",
        gone ->
            option.name.equals("host")
                ? removeHost(entries, gone)
                : entries.removeIf(entry -> option.identity(entry).equals(gone)));
    entries.addAll(arguments.all(option.name, JsonElement.class));
    for (JsonElement added : arguments.all(option.name + "-add", JsonElement.class)) {
      int at = entries.stream().map(option::identity).toList().indexOf(option.identity(added));
      if (at < 0) {
        entries.add(added);
      } else {
        entries.set(at, added);
      }
    }
    if (!entries.isEmpty()) {
      Json.set(spec, CONTAINER + option.path, array);
    }
  }

  /// Removes `NAME[:ADDRESS]` from lines of `/etc/hosts`. A line goes with its last name.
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

  /// As in Docker, adding a dropped capability only undoes the drop, and the reverse. `RESET`
  /// empties its list.
  private static void capabilities(JsonObject spec, List<String> add, List<String> drop) {
    if (add.isEmpty() && drop.isEmpty()) {
      return;
    }
    Set<String> added = kept(spec, "CapabilityAdd", add);
    Set<String> dropped = kept(spec, "CapabilityDrop", drop);
    for (String name : drop) {
      if (!add.contains(name) && (!added.remove(name) || added.contains("ALL"))) {
        dropped.add(name);
      }
    }
    for (String name : add) {
      if (!dropped.remove(name) || dropped.contains("ALL")) {
        added.add(name);
      }
    }
    added.remove("RESET");
    dropped.remove("RESET");
    Json.set(spec, CONTAINER + "CapabilityAdd", List.copyOf(added));
    Json.set(spec, CONTAINER + "CapabilityDrop", List.copyOf(dropped));
  }

  private static Set<String> kept(JsonObject spec, String field, List<String> given) {
    Set<String> names = new TreeSet<>();
    if (!given.contains("RESET")) {
      Json.texts(spec, CONTAINER + field)
          .forEach(name -> names.add(ContainerValues.capability(name)));
    }
    return names;
  }
}
