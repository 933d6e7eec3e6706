package dev.skein.bench;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/// Prints benchmark figures, one per line, and the machine's load.
public final class Figures {
  private Figures() {}

  /// The middle value; of an even number of them the lower middle one.
  public static double median(List<Double> values) {
    return percentile(values, 50);
  }

  /// The smallest value that `percent` of the values do not exceed.
  public static double percentile(List<Double> values, double percent) {
    var sorted = values.stream().mapToDouble(Double::doubleValue).sorted().toArray();
    var rank = (int) Math.ceil(percent / 100 * sorted.length);
    return sorted[Math.clamp(rank - 1, 0, sorted.length - 1)];
  }

  /// The greatest value.
  public static double max(List<Double> values) {
    return percentile(values, 100);
  }

  /// Prints the machine and its load: figures of a busy machine are worth less.
  public static void printHost() throws IOException {
    var model =
        Files.readAllLines(Path.of("/proc/cpuinfo")).stream()
            .filter(line -> line.startsWith("model name"))
            .map(line -> line.substring(line.indexOf(':') + 1).strip())
            .findFirst()
            .orElse("unknown processor");
    print(
        "machine",
        "%d x %s, Java %s, load %s"
            .formatted(
                Runtime.getRuntime().availableProcessors(),
                model,
                System.getProperty("java.version"),
                load()));
  }

  /// The machine's load averages.
  public static String load() throws IOException {
    var words = Files.readString(Path.of("/proc/loadavg")).split(" ");
    return String.join(" ", Arrays.copyOf(words, 3));
  }

  /// The machine's processor time so far: the sum of user, nice, system, irq and softirq.
  public static double busyMicros() throws IOException {
    var fields = Files.readAllLines(Path.of("/proc/stat")).getFirst().split(" +", -1);
    var ticks = IntStream.of(1, 2, 3, 6, 7).mapToLong(i -> Long.parseLong(fields[i])).sum();
    return ticks * 1e6 / ProcFs.TICKS_PER_SECOND;
  }

  /// The heap of a JVM after a full collection.
  public static long liveHeapBytes(long pid) throws IOException {
    var jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
    var histogram = Programs.output(List.of(jcmd, "" + pid, "GC.class_histogram")).strip();
    return Long.parseLong(histogram.substring(histogram.lastIndexOf(' ') + 1));
  }

  /// Prints a figure.
  public static void print(String what, String figure) {
    IO.println("%-48s %s".formatted(what, figure));
  }

  /// Prints median, 90th percentile and maximum of times in milliseconds; nothing if there are
  /// none.
  public static void printTimes(String what, List<Double> millis) {
    if (millis.isEmpty()) {
      return;
    }
    print(
        what,
        "median %.0f ms, p90 %.0f ms, max %.0f ms of %d"
            .formatted(median(millis), percentile(millis, 90), max(millis), millis.size()));
  }
}
