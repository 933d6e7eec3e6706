package dev.skein.cli.option;

import static java.util.Objects.requireNonNull;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A row of [ServiceOptions]: a field of a service's spec, and its name in each place that shows or
/// sets the field. A place for which the row gives no name ignores the row.
///
/// The package-private methods fill in a row while the table is built. It never changes afterwards.
public final class ServiceOption {
  /// Stands for the Compose key or the label that a row lacks.
  static final String NONE = "";

  private final SpecPart part;
  private final String field;
  private final OptionType type;
  private final String key;
  private final String label;
  private final List<Object> defaults = new ArrayList<>();
  private @Nullable Flag flag;
  private List<Flag> listFlags = List.of();
  private boolean onlyForUpdate;
  private String olderKey = "";
  private boolean exportsZero;
  private @Nullable String absentText;

  private ServiceOption(SpecPart part, String field, OptionType type, String key, String label) {
    this.part = part;
    this.field = field;
    this.type = type;
    this.key = key;
    this.label = label;
  }

  /// @param field the name in the API's JSON
  /// @param key the Compose key as a path below the service, such as `deploy.mode`; "" for none
  /// @param label of the line in `service inspect --pretty`; "" for none
  static ServiceOption row(SpecPart part, String field, OptionType type, String key, String label) {
    return new ServiceOption(part, field, type, key, label);
  }

  /// Gives the option a flag of `service create` and `service update`.
  ServiceOption flag(String name, String help) {
    return flag(name, (char) 0, help);
  }

  ServiceOption flag(String name, char shorthand, String help) {
    Flag form = type.flag();
    flag =
        new Flag(
            name,
            shorthand,
            form.type(),
            help,
            form.repeatable(),
            "",
            form.choices(),
            form.reader());
    return this;
  }

  /// Names the default in the flag's help.
  ServiceOption byDefault(String text) {
    flag = requireNonNull(flag).byDefault(text);
    return this;
  }

  /// Gives `service update` the flags `NAME-add` and `NAME-rm` in place of `NAME`.
  ServiceOption addAndRemove(String addHelp, String removeHelp) {
    listFlags = addAndRemove(requireNonNull(flag), addHelp, removeHelp);
    return this;
  }

  /// The same with the help of `NAME` for `NAME-add`.
  ServiceOption addAndRemove(String removeHelp) {
    return addAndRemove(requireNonNull(flag).description(), removeHelp);
  }

  /// Returns the `-add` and `-rm` forms of a repeatable flag.
  public static List<Flag> addAndRemove(Flag flag, String addHelp, String removeHelp) {
    return List.of(
        flag.named(flag.name() + "-add", addHelp),
        Flag.list(flag.name() + "-rm", flag.type(), removeHelp));
  }

  /// Gives a list all three flags, with the usual help.
  ServiceOption listFlag(String name, String entry, String form) {
    return flag(name, "Add " + entry + ": " + form).addAndRemove("Remove " + entry);
  }

  /// Leaves the flag out of `service create`.
  ServiceOption onlyForUpdate() {
    onlyForUpdate = true;
    return this;
  }

  /// Adds an older key of the service, which counts unless the file has both keys.
  ServiceOption olderKey(String name) {
    olderKey = name;
    return this;
  }

  /// Leaves the key out of an export if the field has this value.
  ServiceOption exportedUnless(Object usual) {
    defaults.add(usual);
    return this;
  }

  /// Exports false, 0 and an empty list too, because they differ from an absent key.
  ServiceOption exportsZero() {
    exportsZero = true;
    return this;
  }

  /// Shows the line with this text while the field is absent.
  ServiceOption shownIfAbsent(String text) {
    absentText = text;
    return this;
  }

  /// Returns the Compose key, or "" if the option has none.
  public String composeKey() {
    return key;
  }

  String path() {
    return part.path(field);
  }

  OptionType type() {
    return type;
  }

  List<Flag> flags(boolean update) {
    if (flag == null || (onlyForUpdate && !update)) {
      return List.of();
    }
    return update && !listFlags.isEmpty() ? listFlags : List.of(flag);
  }

  void edit(JsonObject spec, Arguments arguments) {
    if (flag != null) {
      type.editor().edit(spec, path(), arguments, flag.name());
    }
  }

  /// Writes the value that a service of a Compose file gives the option, if it gives a valid one.
  public void convert(ComposeKey service, JsonObject spec) {
    for (String each : olderKey.isEmpty() ? List.of(key) : List.of(olderKey, key)) {
      ComposeKey given = service.at(each);
      if (given.isSet()) {
        type.reader().apply(given).ifPresent(value -> Json.set(spec, path(), value));
      }
    }
  }

  /// Moves the field from a spec to its key in a service of a Compose file.
  public void export(UnreadFields spec, YamlMapping service) {
    UnreadFields message = new UnreadFields(part.in(spec.json()));
    defaults.forEach(usual -> message.without(field, usual));
    if (message.has(field)) {
      JsonElement value = YamlMapping.element(type.writer().apply(message, field));
      if (exportsZero ? !value.isJsonNull() : !YamlMapping.isEmpty(value)) {
        Json.set(service.json(), key, value);
      }
    }
  }

  void show(JsonObject spec, PrettyFields sheet) {
    JsonElement value = Json.at(spec, path());
    if (absentText != null && Json.text(spec, path()).isEmpty()) {
      sheet.inner(label, absentText);
    } else if (value != null && !label.isEmpty()) {
      type.printer().print(sheet, label, value);
    }
  }
}
