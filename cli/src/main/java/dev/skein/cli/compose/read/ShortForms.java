package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.put;
import static dev.skein.cli.compose.read.ValueAccess.text;
import static dev.skein.cli.compose.read.ValueAccess.texts;

import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.compose.model.ComposeValue.Mapping;
import dev.skein.cli.compose.model.ComposeValue.Scalar;
import dev.skein.cli.compose.model.ComposeValue.Sequence;
import dev.skein.cli.compose.model.SourceLocation;
import dev.skein.cli.compose.read.SchemaType.Kind;
import dev.skein.cli.value.PublishedPort;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Turns the short forms of the specification into long forms. Errors only say what to write.
public final class ShortForms {
  private static final String PORT_ADVICE =
      "write [[ADDRESS:]PUBLISHED:]TARGET[/tcp|udp|sctp] with ports up to 65535, such as 8080:80";
  private static final Pattern RANGE = Pattern.compile("([0-9]{1,5})(?:-([0-9]{1,5}))?");

  /// Marks a mount with an option that is not known, until that has been reported.
  static final String UNKNOWN_OPTION = "#unknown";

  private ShortForms() {}

  /// Whether a map may be written as a list of `NAME` or `NAME=value`.
  static boolean isListed(SchemaType type) {
    return switch (type.name()) {
      case "pairs", "variables", "ssh", "contexts", "dependencies", "attachments", "uses" -> true;
      default -> false;
    };
  }

  /// Whether a list of one item may be written as that item.
  static boolean isSingle(SchemaType type) {
    return List.of("texts", "paths", "env_files").contains(type.name());
  }

  /// The key of a record that a single text stands for; null if there is none.
  static @Nullable String mainKey(SchemaType type) {
    return switch (type.name()) {
      case "build" -> "context";
      case "grant" -> "source";
      case "extends" -> "service";
      case "schedule" -> "cron";
      case "env_file", "include" -> "path";
      default -> null;
    };
  }

  /// The long form of a text; null if the type has no syntax of its own. For a port, a list.
  ///
  /// @throws IllegalArgumentException if the text is malformed
  static @Nullable ComposeValue expanded(SchemaType type, String text, SourceLocation place) {
    return switch (type.name()) {
      case "command" -> texts(place, words(text));
      case "test" -> texts(place, List.of("CMD-SHELL", text));
      case "port" -> ports(text.strip(), place);
      case "mount" -> mount(text, place);
      case "device" -> device(text, place);
      case "ulimit" -> new Scalar(place, ScalarRules.checked(type.child("soft"), text));
      case "external" -> new Scalar(place, ScalarRules.checked(SchemaType.of(Kind.BOOLEAN), text));
      case "gpus" ->
          text.equals("all")
              ? new Sequence(place, List.of(ValueAccess.mapping(place, "count", "-1")))
              : null;
      default -> null;
    };
  }

  /// Splits a command as Docker's programs do, so that all clients give the same spec. Unlike in a
  /// shell, a backslash between double quotes escapes every character, and `\n` is a newline.
  public static List<String> words(String text) {
    var words = new ArrayList<String>();
    var at = 0;
    while (at < text.length()) {
      if (text.charAt(at) == '#') {
        at = text.indexOf('\n', at) < 0 ? text.length() : text.indexOf('\n', at);
      } else if (isBlank(text.charAt(at))) {
        at++;
      } else {
        var word = new StringBuilder();
        var quote = '\0';
        for (; at < text.length() && (quote != 0 || !isBlank(text.charAt(at))); at++) {
          var c = text.charAt(at);
          if (c == '\\' && quote != '\'' && at + 1 < text.length()) {
            var escaped = text.charAt(++at);
            word.append(escaped == 'n' ? '\n' : escaped == 't' ? '\t' : escaped);
          } else if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
            quote = quote == 0 ? c : 0;
          } else {
            word.append(c);
          }
        }
        if (quote != 0) {
          throw new IllegalArgumentException("close the quote " + quote + ", or write a list");
        }
        words.add(word.toString());
      }
    }
    return words;
  }

  private static boolean isBlank(char c) {
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
  }

  private static Sequence ports(String text, SourceLocation place) {
    var slash = text.split("/", -1);
    var protocol = slash.length == 1 ? "tcp" : LetterCase.lower(slash[1]);
    if (slash.length > 2 || !List.of("tcp", "udp", "sctp").contains(protocol)) {
      throw new IllegalArgumentException(PORT_ADVICE);
    }
    var last = slash[0].lastIndexOf(':');
    var outside = slash[0].substring(0, Math.max(last, 0));
    var colon = outside.lastIndexOf(':');
    var address = colon <= 0 ? "" : address(outside.substring(0, colon));
    var published = outside.substring(colon + 1);
    var targets = range(slash[0].substring(last + 1));
    var count = targets[1] - targets[0] + 1;
    var from = published.isEmpty() ? targets : range(published);
    if (count > 1 && from[1] - from[0] + 1 != count) {
      throw new IllegalArgumentException("write two ranges of the same length");
    }
    if (count > PublishedPort.RANGE_MAX) {
      throw new IllegalArgumentException("write at most " + PublishedPort.RANGE_MAX + " ports");
    }
    var ports = new ArrayList<ComposeValue>();
    for (var i = 0; i < count; i++) {
      var port =
          ValueAccess.mapping(place, "mode", "ingress", "host_ip", address, "protocol", protocol);
      put(port, "target", Integer.toString(targets[0] + i));
      if (!published.isEmpty()) {
        var choice = count == 1 && from[1] > from[0] ? "-" + from[1] : "";
        put(port, "published", (from[0] + i) + choice);
      }
      ports.add(port);
    }
    return new Sequence(place, ports);
  }

  /// The first and the last port of `80` or `80-89`.
  private static int[] range(String text) {
    var range = RANGE.matcher(text);
    if (range.matches()) {
      var first = Integer.parseInt(range.group(1));
      var last = range.group(2) == null ? first : Integer.parseInt(range.group(2));
      if (first <= last && last <= 65535) {
        return new int[] {first, last};
      }
    }
    throw new IllegalArgumentException(PORT_ADVICE);
  }

  /// A numeric address without brackets.
  static String address(String text) {
    if (NumericAddress.parse(text).isEmpty()) {
      throw new IllegalArgumentException("write a numeric address, such as 127.0.0.1 or [::1]");
    }
    return withoutBrackets(text);
  }

  private static String withoutBrackets(String text) {
    return text.startsWith("[") && text.endsWith("]") ? text.substring(1, text.length() - 1) : text;
  }

  /// The entries `HOST=ADDRESS` for `HOST:ADDRESS` or `HOST=ADDRESS,ADDRESS`.
  static Sequence hosts(String text, SourceLocation place) {
    var parts = text.split(text.contains("=") ? "=" : ":", 2);
    if (parts.length < 2 || parts[0].isEmpty() || parts[0].length() > 253) {
      throw new IllegalArgumentException("write HOST=ADDRESS");
    }
    var hosts = new ArrayList<String>();
    for (var address : parts[1].split(",", 64)) {
      hosts.add(parts[0] + "=" + withoutBrackets(address));
    }
    return texts(place, hosts);
  }

  private static Mapping mount(String text, SourceLocation place) {
    var parts = new ArrayList<>(List.of(text.split(":", -1)));
    if (parts.size() > 2 && parts.getFirst().length() == 1 && parts.get(2).startsWith("/")) {
      // A drive of Windows, as in C:\data:/data
      parts.set(0, parts.getFirst() + ":" + parts.remove(1));
    }
    if (parts.size() > 3 || parts.contains("")) {
      throw new IllegalArgumentException("write [SOURCE:]TARGET[:ro], such as ./site:/srv:ro");
    }
    var source = parts.size() == 1 ? "" : parts.removeFirst();
    var isBind = source.startsWith(".") || source.startsWith("~") || ScalarRules.isAbsolute(source);
    var type = isBind ? "bind" : "volume";
    var mount =
        ValueAccess.mapping(place, "type", type, "source", source, "target", parts.getFirst());
    var bind = ValueAccess.mapping(place);
    var volume = ValueAccess.mapping(place);
    for (var option : parts.size() == 1 ? List.<String>of() : List.of(parts.get(1).split(","))) {
      switch (option.strip()) {
        case "ro" -> put(mount, "read_only", "true");
        case "rw", "cached", "delegated", "consistent" -> {}
        case "nocopy" -> put(volume, "nocopy", "true");
        case "z", "Z" -> put(bind, "selinux", option.strip());
        case "private", "rprivate", "shared", "rshared", "slave", "rslave" ->
            put(bind, "propagation", option.strip());
        default -> put(mount, UNKNOWN_OPTION, "true");
      }
    }
    if (isBind || !bind.entries().isEmpty()) {
      mount.entries().put("bind", bind);
    }
    if (!isBind || !volume.entries().isEmpty()) {
      mount.entries().put("volume", volume);
    }
    return mount;
  }

  private static Mapping device(String text, SourceLocation place) {
    var parts = List.of(text.split(":", -1));
    if (parts.size() > 3 || parts.getFirst().isEmpty()) {
      throw new IllegalArgumentException("write SOURCE[:TARGET[:PERMISSIONS]]");
    }
    var target = parts.size() == 1 || parts.get(1).isEmpty() ? parts.getFirst() : parts.get(1);
    var permissions = parts.size() == 3 ? parts.getLast() : "rwm";
    return ValueAccess.mapping(
        place, "source", parts.getFirst(), "target", target, "permissions", permissions);
  }
}
