package dev.skein.cli.option;

import com.google.gson.JsonObject;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import java.util.ArrayList;
import java.util.List;

/// Rows of [ServiceOptions] that a command applies together, and that appear under one heading.
public record OptionGroup(List<ServiceOption> options) {
  OptionGroup(ServiceOption... options) {
    this(List.of(options));
  }

  /// Returns the flags that `service update` or `service create` has for these options.
  public List<Flag> flags(boolean update) {
    List<Flag> flags = new ArrayList<>();
    for (ServiceOption option : options) {
      flags.addAll(option.flags(update));
    }
    return flags;
  }

  /// Returns the names of the group's flags that a command line has.
  public List<String> given(Arguments arguments) {
    List<Flag> flags = flags(false);
    flags.addAll(flags(true));
    return flags.stream().map(Flag::name).filter(arguments::has).distinct().toList();
  }

  /// Applies the given flags to a spec. All other fields stay as they are.
  public void edit(JsonObject spec, Arguments arguments) {
    options.forEach(option -> option.edit(spec, arguments));
  }

  /// Adds the options' lines to the output of `service inspect --pretty`.
  public void show(JsonObject spec, PrettyFields sheet) {
    options.forEach(option -> option.show(spec, sheet));
  }

  /// The same below a heading, which is left out if no line follows.
  public void show(String heading, JsonObject spec, PrettyFields sheet) {
    sheet.section(heading);
    show(spec, sheet);
  }
}
