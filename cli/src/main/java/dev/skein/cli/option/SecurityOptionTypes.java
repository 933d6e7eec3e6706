package dev.skein.cli.option;

import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.cli.framework.Flag;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.LetterCase;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.container.SecurityOption;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.Pattern;

/// The types of the options that widen or narrow a container's privileges.
final class SecurityOptionTypes {
  private static final int PROFILE_BYTES_MAX = 64 << 10;

  /// The options that ask for what a container gets anyway: no confinement by SELinux, and
  /// read-only cgroups.
  private static final Pattern NEEDLESS =
      Pattern.compile(
          "label=(disable|nested|type:(spc|container_runtime|unconfined)_t)"
              + "|writable-cgroups=false");

  private static final OptionType CAPABILITIES =
      OptionType.TEXTS
          .parsed(SecurityOptionTypes::capability)
          .read(given -> Optional.of(capabilities(given)))
          .written((container, field) ->
              container.texts(field).stream().map(name -> name.replaceFirst("^CAP_", "")).toList());

  /// The editor applies `--cap-drop` too, because each flag changes both lists.
  static final OptionType ADDED_CAPABILITIES =
      CAPABILITIES.edited((spec, _, arguments, _) ->
          editCapabilities(spec, arguments.texts("cap-add"), arguments.texts("cap-drop")));

  static final OptionType DROPPED_CAPABILITIES = CAPABILITIES.edited((_, _, _, _) -> {});

  /// The message `Privileges`, of which each [SecurityOption] sets one field.
  static final OptionType PRIVILEGES =
      OptionType.single(
              OptionType.Kind.MESSAGE,
              "list",
              text -> privilege(SecurityOption.parse(text), Path::of))
          .repeated((spec, path, arguments, flag) -> {
            for (JsonObject field : arguments.all(flag, JsonObject.class)) {
              Json.make(spec, path).asMap().putAll(field.asMap());
            }
          })
          .read(SecurityOptionTypes::privileges)
          .written((container, field) -> options(container.at(field)))
          .shown((sheet, _, privileges) -> {
            sheet.innerIf("NoNewPrivileges", Json.text(privileges, "NoNewPrivileges"));
            sheet.innerIf("Seccomp", Json.text(privileges, "Seccomp.Mode"));
            sheet.innerIf("AppArmor", Json.text(privileges, "AppArmor.Mode"));
          });

  private SecurityOptionTypes() {}

  /// Returns a capability's full name, or `ALL` or `RESET`.
  private static String capability(String text) {
    String name = LetterCase.upper(text);
    return name.matches("ALL|RESET|CAP_.*") ? name : "CAP_" + name;
  }

  private static List<String> capabilities(ComposeKey list) {
    var names = new TreeSet<String>();
    ContainerOptionTypes.names(list)
        .forEach(name -> names.add(ContainerSettingRules.capability(name.strip())));
    return names.contains(ContainerSettingRules.ALL)
        ? List.of(ContainerSettingRules.ALL)
        : List.copyOf(names);
  }

  /// As in Docker, adding a dropped capability only undoes the drop, and the reverse. `RESET`
  /// empties its list.
  private static void editCapabilities(JsonObject spec, List<String> add, List<String> drop) {
    if (add.isEmpty() && drop.isEmpty()) {
      return;
    }
    String addPath = SpecPart.CONTAINER.path("CapabilityAdd");
    String dropPath = SpecPart.CONTAINER.path("CapabilityDrop");
    Set<String> added = kept(Json.texts(spec, addPath), add);
    Set<String> dropped = kept(Json.texts(spec, dropPath), drop);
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
    Json.set(spec, addPath, List.copyOf(added));
    Json.set(spec, dropPath, List.copyOf(dropped));
  }

  private static Set<String> kept(List<String> before, List<String> given) {
    Set<String> names = new TreeSet<>();
    if (!given.contains("RESET")) {
      before.forEach(name -> names.add(capability(name)));
    }
    return names;
  }

  /// Returns one field of `Privileges`.
  ///
  /// @param files finds the file of a seccomp profile
  private static JsonObject privilege(SecurityOption option, Function<String, Path> files) {
    JsonObject field = new JsonObject();
    switch (option.name()) {
      case SecurityOption.NO_NEW_PRIVILEGES ->
          field.addProperty("NoNewPrivileges", Flag.readBoolean(option.value()));
      case SecurityOption.APPARMOR -> Json.set(field, "AppArmor.Mode", option.appArmorMode());
      case SecurityOption.SECCOMP -> {
        Json.set(field, "Seccomp.Mode", option.seccompMode());
        if (option.hasSeccompProfile()) {
          Json.set(field, "Seccomp.Profile", profile(files.apply(option.value())));
        }
      }
      default ->
          throw new IllegalArgumentException("want no-new-privileges, seccomp= or apparmor=");
    }
    return field;
  }

  private static String profile(Path file) {
    try {
      return Base64.getEncoder().encodeToString(TextFile.bytes(file, PROFILE_BYTES_MAX));
    } catch (IOException e) {
      throw new IllegalArgumentException(FailureMessages.message(e), e);
    }
  }

  private static Optional<JsonObject> privileges(ComposeKey options) {
    var privileges = new JsonObject();
    for (var given : options.items()) {
      given.check(() -> privileges.asMap().putAll(privilege(given).asMap()));
    }
    return options.items().isEmpty() ? Optional.empty() : Optional.of(privileges);
  }

  /// A Compose file may also use Docker's names of the default profiles.
  private static JsonObject privilege(ComposeKey given) {
    var option = SecurityOption.parse(given.text());
    var name = option.name();
    var value = option.value().strip();
    if (NEEDLESS.matcher(name + "=" + value).matches()) {
      given.warn(name + " has no effect: nodes take no-new-privileges, seccomp and apparmor");
      return new JsonObject();
    }
    ComposeKey.require(
        !name.equals("label"),
        "containers get no SELinux labels: leave it out, and confine the service with seccomp or"
            + " cap_drop");
    ComposeKey.require(
        !name.matches("systempaths|writable-cgroups"),
        name + " is not supported: leave it out, or bind the paths that the service needs");
    ComposeKey.require(
        !name.equals(SecurityOption.APPARMOR) || value.matches("unconfined|(docker-)?default"),
        "nodes apply no AppArmor profile by its name: use apparmor=default or unconfined");
    var isDefault = (name + "=" + value).matches("apparmor=docker-default|seccomp=builtin");
    return privilege(
        new SecurityOption(name, isDefault ? "default" : value),
        path -> given.project().file(path, "use seccomp=default or seccomp=unconfined"));
  }

  /// A seccomp profile is left over, because a Compose file can only name one.
  private static List<String> options(UnreadFields privileges) {
    var options = new ArrayList<String>();
    if (privileges.flag("NoNewPrivileges")) {
      options.add("no-new-privileges:true");
    }
    var seccomp = privileges.at("Seccomp").text("Mode");
    if (seccomp.matches("default|unconfined")) {
      options.add("seccomp=" + seccomp);
    }
    var appArmor = privileges.at("AppArmor").text("Mode");
    if (!appArmor.isEmpty()) {
      options.add("apparmor=" + appArmor.replace("disabled", "unconfined"));
    }
    return options;
  }
}
