package dev.skein.cli.daemon;

import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.yaml.YamlDocument;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.nodes.SequenceNode;

/// The daemon's configuration: a YAML map from the names of its flags to their values.
final class ConfigFile {
  /// The flag that names the file.
  static final String FLAG = "config-file";

  private static final Set<String> ONE_START_ONLY = Set.of(FLAG, "force-new-cluster", "purge");

  private ConfigFile() {}

  /// Adds the file's settings to the arguments. The command line wins.
  ///
  /// @throws FailureException naming the file and the setting, if one is unknown or invalid
  static void read(Path file, List<Flag> flags, Arguments arguments) throws IOException {
    try {
      var root = YamlDocument.parse(TextFile.read(file));
      if (root instanceof MappingNode settings) {
        read(file, settings, flags, arguments);
      } else if (root != null) {
        throw failure(file, YamlDocument.line(root), "expected lines like 'hostname: web-1'");
      }
    } catch (YamlDocument.InvalidException e) {
      throw failure(file, e.line(), e.getMessage());
    }
  }

  private static void read(Path file, MappingNode settings, List<Flag> flags, Arguments arguments)
      throws FailureException {
    var seen = new HashSet<String>();
    for (var setting : settings.getValue()) {
      try {
        if (!(setting.getKeyNode() instanceof ScalarNode name)) {
          throw new IllegalArgumentException("expected lines like 'hostname: web-1'");
        }
        if (!seen.add(name.getValue())) {
          throw new IllegalArgumentException("duplicate key " + name.getValue());
        }
        set(flag(flags, name.getValue()), setting.getValueNode(), arguments);
      } catch (IllegalArgumentException e) {
        throw failure(file, YamlDocument.line(setting.getKeyNode()), e.getMessage());
      }
    }
  }

  private static FailureException failure(Path file, int line, @Nullable String problem) {
    return new FailureException(
        UserText.oneLine(
            "%s: line %d: %s"
                .formatted(file, line, UserText.shortened(String.valueOf(problem), 300))));
  }

  private static Flag flag(List<Flag> flags, String name) {
    if (ONE_START_ONLY.contains(name)) {
      throw new IllegalArgumentException(name + " is allowed only on the command line");
    }
    return flags.stream()
        .filter(flag -> flag.name().equals(name))
        .findFirst()
        .orElseThrow(() ->
            new IllegalArgumentException(
                "unknown setting '" + name + "': see 'skein daemon --help'"));
  }

  private static void set(Flag flag, Node value, Arguments arguments) {
    if (arguments.has(flag.name())) {
      return;
    }
    if (flag.repeatable() && value instanceof SequenceNode list) {
      list.getValue().forEach(each -> arguments.option(flag, parse(flag, each)));
    } else {
      arguments.option(flag, parse(flag, value));
    }
  }

  private static Object parse(Flag flag, Node value) {
    if (!(value instanceof ScalarNode text) || text.getValue().isEmpty()) {
      throw new IllegalArgumentException(
          flag.name()
              + (flag.repeatable() ? " needs a list of " + flag.type() : " needs one value"));
    }
    try {
      return flag.reader().apply(text.getValue());
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException(flag.name() + " " + e.getMessage(), e);
    }
  }
}
