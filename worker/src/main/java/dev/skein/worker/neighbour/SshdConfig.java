package dev.skein.worker.neighbour;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.NodePort;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Reads at which ports systemd starts sshd. A file that is missing or unreadable counts as empty.
///
/// @param root the directory that has `etc`
record SshdConfig(Path root) {
  /// Debian's name and Red Hat's.
  private static final List<String> UNITS = List.of("ssh", "sshd");

  /// In the order of their precedence. Ubuntu generates its socket's ports from `sshd_config`.
  private static final List<String> UNIT_DIRECTORIES =
      List.of(
          "etc/systemd/system",
          "run/systemd/system",
          "run/systemd/generator",
          "usr/lib/systemd/system",
          "lib/systemd/system");

  private static final Pattern HOST_PORT = Pattern.compile("(?:\\[(.*)]|([^:]*)):([0-9]{1,5})");
  private static final String DEFAULT_PORT = "22";
  private static final int INCLUDE_DEPTH_MAX = 4;

  /// The ports of the enabled socket unit.
  List<NodePort> ofSocket() {
    var ports = new ArrayList<NodePort>();
    for (var unit : enabled(".socket").toList()) {
      for (var line : unitLines(unit)) {
        var setting = line.split("\\s*=\\s*", 2);
        if (setting.length == 2 && setting[0].equals("ListenStream")) {
          if (setting[1].isEmpty()) {
            ports.clear();
          }
          withPort(setting[1]).or(() -> port("", setting[1])).ifPresent(ports::add);
        }
      }
    }
    return ports;
  }

  /// The ports in `sshd_config`, if sshd's service is enabled and gets no socket from systemd.
  List<NodePort> ofService() {
    if (enabled(".service").findAny().isEmpty() || enabled(".socket").findAny().isPresent()) {
      return List.of();
    }
    var numbers = new ArrayList<String>();
    var addresses = new ArrayList<String>();
    for (var words : settings(root.resolve("etc/ssh/sshd_config"), 0)) {
      switch (LetterCase.lower(words.getFirst())) {
        case "port" -> numbers.add(words.get(1));
        case "listenaddress" -> addresses.add(words.get(1));
        default -> {}
      }
    }
    var ports = new ArrayList<NodePort>();
    for (var address : addresses.isEmpty() ? List.of("") : addresses) {
      for (var number : numbers.isEmpty() ? List.of(DEFAULT_PORT) : numbers) {
        withPort(address).or(() -> port(address, number)).ifPresent(ports::add);
      }
    }
    return ports;
  }

  /// The words of each line that has a value, with the included files in their places.
  private List<List<String>> settings(Path file, int depth) {
    var settings = new ArrayList<List<String>>();
    for (var line : lines(file)) {
      var words = List.of(line.replace("\"", "").split("[\\s=]+"));
      if (words.size() > 1 && !words.getFirst().equalsIgnoreCase("include")) {
        settings.add(words);
      } else if (words.size() > 1 && depth < INCLUDE_DEPTH_MAX) {
        words.stream()
            .skip(1)
            .flatMap(pattern -> included(pattern).stream())
            .forEach(included -> settings.addAll(settings(included, depth + 1)));
      }
    }
    return settings;
  }

  private List<Path> included(String pattern) {
    var whole = pattern.startsWith("/") ? pattern : "/etc/ssh/" + pattern;
    var slash = whole.lastIndexOf('/');
    return files(root + whole.substring(0, slash), whole.substring(slash + 1));
  }

  private Stream<String> enabled(String type) {
    var wants = type.equals(".socket") ? "sockets.target.wants" : "multi-user.target.wants";
    var system = root.resolve(UNIT_DIRECTORIES.getFirst());
    return UNITS.stream()
        .map(name -> name + type)
        .filter(
            unit -> Files.exists(system.resolve(wants).resolve(unit), LinkOption.NOFOLLOW_LINKS))
        // A masked unit is a link to /dev/null, and a removed package leaves its links behind.
        .filter(unit -> unitFile(unit).filter(Files::isRegularFile).isPresent());
  }

  private Optional<Path> unitFile(String unit) {
    return UNIT_DIRECTORIES.stream()
        .map(directory -> root.resolve(directory).resolve(unit))
        .filter(Files::exists)
        .findFirst();
  }

  private List<String> unitLines(String unit) {
    var dropIns = new TreeMap<Path, Path>();
    for (var directory : UNIT_DIRECTORIES) {
      files(root.resolve(directory).resolve(unit + ".d").toString(), "*.conf")
          .forEach(file -> dropIns.putIfAbsent(file.getFileName(), file));
    }
    return Stream.concat(unitFile(unit).stream(), dropIns.values().stream())
        .flatMap(file -> lines(file).stream())
        .toList();
  }

  private static Optional<NodePort> withPort(String text) {
    var parts = HOST_PORT.matcher(text);
    return parts.matches()
        ? port(parts.group(1) != null ? parts.group(1) : parts.group(2), parts.group(3))
        : Optional.empty();
  }

  /// A host's name stands for all addresses.
  private static Optional<NodePort> port(String host, String number) {
    if (!number.matches("[0-9]{1,5}") || !NodePorts.isPort(Integer.parseInt(number))) {
      return Optional.empty();
    }
    var address = NumericAddress.parse(host).or(() -> NumericAddress.parse("::"));
    return address.map(at -> NodePorts.of(NodePorts.TCP, at, Integer.parseInt(number)));
  }

  private static List<Path> files(String directory, String glob) {
    var files = new ArrayList<Path>();
    try (var listing = Files.newDirectoryStream(Path.of(directory), glob)) {
      listing.forEach(files::add);
    } catch (IOException | DirectoryIteratorException | IllegalArgumentException e) {
      return List.of();
    }
    return files;
  }

  private static List<String> lines(Path file) {
    try {
      return Files.isRegularFile(file)
          ? Files.readAllLines(file, ISO_8859_1).stream().map(String::strip).toList()
          : List.of();
    } catch (IOException e) {
      return List.of();
    }
  }
}
