package dev.skein.host.process;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// Reads `/proc`. A process may end between any two reads, so results may be empty.
public final class ProcFs {

  /// Clock ticks in a second as `/proc` counts them: `USER_HZ`, 100 on every Linux since 2.6.
  public static final long TICKS_PER_SECOND = 100;

  private static final Path PROC = Path.of("/proc");
  private static final Pattern TASK_LINK = Pattern.compile("(eth|gw)[0-9]+");

  private ProcFs() {}

  /// The id of the machine's current boot.
  public static String bootId() throws IOException {
    return Files.readString(PROC.resolve("sys/kernel/random/boot_id")).strip();
  }

  /// The time since the machine started, in the ticks of [ProcessStat#startTicks].
  public static long uptimeTicks() throws IOException {
    var seconds = Files.readString(PROC.resolve("uptime")).split(" ", 2)[0];
    return (long) (Double.parseDouble(seconds) * TICKS_PER_SECOND);
  }

  /// The time since the machine started, with the times in which it was suspended. Setting the
  /// clock does not change it.
  public static long uptimeMillis() throws IOException {
    return uptimeTicks() * (1000 / TICKS_PER_SECOND);
  }

  /// The process with this number, dead or alive, if there is one.
  public static Optional<ProcessStat> stat(long pid) {
    return stat("/proc/" + pid);
  }

  /// The [ProcessStat#state] of each of a process's threads.
  static String threadStates(long pid) {
    try (var threads = Files.list(PROC.resolve(pid + "/task"))) {
      return threads
          .flatMap(thread -> stat(thread.toString()).stream())
          .map(thread -> String.valueOf(thread.state()))
          .collect(Collectors.joining());
    } catch (IOException | UncheckedIOException ended) {
      return "";
    }
  }

  private static Optional<ProcessStat> stat(String directory) {
    try {
      var line = KernelText.contents(directory + "/stat");
      return line.isEmpty() ? Optional.empty() : Optional.of(ProcessStat.parse(line));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  /// The `name: value` lines of a process's file, such as `status` or `io`; none when the process
  /// has ended or this process may not read the file.
  public static Map<String, String> fields(long pid, String file) {
    var fields = new HashMap<String, String>();
    for (var line : table(pid + "/" + file)) {
      var parts = line.split(":", 2);
      if (parts.length == 2) {
        fields.putIfAbsent(parts[0], parts[1].strip());
      }
    }
    return fields;
  }

  /// The lines of a kernel table, for example `net/dev`; empty when it does not exist.
  public static List<String> table(String name) {
    try {
      return Files.readAllLines(PROC.resolve(name));
    } catch (IOException e) {
      return List.of();
    }
  }

  /// Works like [#table], for counters that are read often.
  public static KernelText text(String name) {
    try {
      return KernelText.read("/proc/" + name);
    } catch (IOException e) {
      return new KernelText("");
    }
  }

  /// Whether exactly this process runs.
  public static boolean alive(ProcessId id) {
    return stat(id.pid())
        .filter(stat -> stat.alive() && stat.startTicks() == id.startTicks())
        .isPresent();
  }

  /// All processes that are visible to this one.
  public static List<ProcessStat> processes() throws IOException {
    var found = new ArrayList<ProcessStat>();
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(PROC, "[0-9]*")) {
      for (var entry : entries) {
        stat(Long.parseLong(entry.getFileName().toString())).ifPresent(found::add);
      }
    }
    return found;
  }

  /// Whether the process was started with this `NAME=value` in its environment. False when this
  /// process may not read it.
  public static boolean hasEnvironment(long pid, String assignment) {
    return ProcessStrings.read(pid, "environ").contains(assignment);
  }

  /// A variable's value in the environment that the process was started with; empty when this
  /// process may not read it.
  public static Optional<String> variable(long pid, String name) {
    var assignment = name + "=";
    return ProcessStrings.read(pid, "environ").stream()
        .filter(entry -> entry.startsWith(assignment))
        .map(entry -> entry.substring(assignment.length()))
        .findFirst();
  }

  /// The process's arguments; empty when it has ended.
  public static List<String> arguments(long pid) {
    return ProcessStrings.read(pid, "cmdline");
  }

  /// The bytes that one network link has carried.
  public record LinkTraffic(String name, long receivedBytes, long sentBytes) {}

  /// The traffic of a task's links to its networks and to its node; empty if it has ended.
  public static List<LinkTraffic> linkTraffic(long pid) {
    var links = linkTraffic(text(pid + "/net/dev"));
    links.removeIf(link -> !TASK_LINK.matcher(link.name()).matches());
    return links;
  }

  /// The traffic of all links in a table `net/dev`.
  public static List<LinkTraffic> linkTraffic(KernelText table) {
    var links = new ArrayList<LinkTraffic>();
    // Two lines of headings come first.
    table.nextLine();
    for (table.nextLine(); table.hasMore(); table.nextLine()) {
      // The columns: the link's name, eight for receiving, eight for sending. Bytes come first.
      links.add(new LinkTraffic(table.word(0), table.number(0), table.number(7)));
    }
    return links;
  }

  /// Whether a process lives in another network namespace than this one; false if that is unknown.
  public static boolean hasOwnNetwork(long pid) {
    try {
      return !Files.isSameFile(Path.of("/proc/" + pid + "/ns/net"), Path.of("/proc/self/ns/net"));
    } catch (IOException ended) {
      return false;
    }
  }
}
