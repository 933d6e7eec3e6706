package dev.skein.cli.daemon;

import dev.skein.cli.command.Arguments;
import dev.skein.cli.command.FailureException;
import dev.skein.cli.command.Flag;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.constructor.ConstructYamlNull;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.Tag;
import org.snakeyaml.engine.v2.schema.FailsafeSchema;

/// The daemon's configuration: a YAML map from the names of its flags to their values.
final class ConfigFile {
  /// The flag that names the file.
  static final String FLAG = "config-file";

  private static final Set<String> ONE_START_ONLY = Set.of(FLAG, "force-new-cluster");

  private ConfigFile() {}

  /// Adds the file's settings to the arguments. The command line wins.
  ///
  /// @throws FailureException naming the file and the setting, if one is unknown or invalid
  static void read(Path file, List<Flag> flags, Arguments arguments) throws IOException {
    // The failsafe schema keeps every value as text, for the flag to parse.
    var yaml =
        new Load(
            LoadSettings.builder()
                .setSchema(new FailsafeSchema())
                .setTagConstructors(Map.of(Tag.NULL, new ConstructYamlNull()))
                .build());
    try (var in = Files.newInputStream(file)) {
      switch (yaml.loadFromInputStream(in)) {
        case null -> {}
        case Map<?, ?> settings ->
            settings.forEach(
                (name, value) -> set(flag(flags, String.valueOf(name)), value, arguments));
        default -> throw new IllegalArgumentException("expected lines like 'hostname: web-1'");
      }
    } catch (YamlEngineException | IllegalArgumentException e) {
      throw new FailureException(file + ": " + e.getMessage());
    }
  }

  private static Flag flag(List<Flag> flags, String name) {
    if (ONE_START_ONLY.contains(name)) {
      throw new IllegalArgumentException(name + " is allowed only on the command line");
    }
    return flags.stream()
        .filter(flag -> flag.name().equals(name))
        .findFirst()
        .orElseThrow(
            () ->
                new IllegalArgumentException(
                    "unknown setting '" + name + "': see 'skein daemon --help'"));
  }

  private static void set(Flag flag, @Nullable Object value, Arguments arguments) {
    if (arguments.has(flag.name())) {
      return;
    }
    if (flag.repeatable() && value instanceof List<?> list) {
      list.forEach(each -> arguments.option(flag, parse(flag, each)));
    } else {
      arguments.option(flag, parse(flag, value));
    }
  }

  private static Object parse(Flag flag, @Nullable Object value) {
    if (!(value instanceof String text) || text.isEmpty()) {
      throw new IllegalArgumentException(
          flag.name()
              + (flag.repeatable() ? " needs a list of " + flag.type() : " needs one value"));
    }
    try {
      return flag.reader().apply(text);
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(flag.name() + " " + e.getMessage(), e);
    }
  }
}
