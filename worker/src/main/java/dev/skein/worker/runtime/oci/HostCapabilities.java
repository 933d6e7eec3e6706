package dev.skein.worker.runtime.oci;

import dev.skein.common.time.RealTime;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.model.container.ContainerSettingRules;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// The capabilities, limits and programs that this host can give to a container.
@RealTime
public final class HostCapabilities {

  /// The daemon's bounding set.
  static final List<String> CAPABILITIES = capabilities();

  /// In a user namespace, such as an unprivileged LXC container, the capability does not suffice.
  static final boolean RAISES_LIMITS =
      CAPABILITIES.contains("CAP_SYS_RESOURCE")
          && ProcFs.table("self/uid_map").stream().allMatch(line -> line.endsWith(" 4294967295"));

  /// These files tell a container about the load that others cause (GHSA-6fw5-f8r9-fgfm).
  static final List<String> THERMAL_COUNTERS = thermalCounters(Path.of("/sys/devices/system/cpu"));

  private static final Pattern NUMBER = Pattern.compile("[0-9]{1,9}");

  private static final RootProcesses CONTAINERD = new RootProcesses("containerd");

  private HostCapabilities() {}

  private static List<String> capabilities() {
    var bits = Long.parseUnsignedLong(words("self/status", "CapBnd:").get(1), 16);
    var all = ContainerSettingRules.CAPABILITIES;
    return IntStream.range(0, all.size())
        .filter(bit -> ((bits >> bit) & 1) == 1)
        .mapToObj(all::get)
        .toList();
  }

  /// The `thermal_throttle` directories of the processors that have one.
  static List<String> thermalCounters(Path processors) {
    return Stream.ofNullable(processors.toFile().list())
        .flatMap(Arrays::stream)
        .map(name -> processors.resolve(name, "thermal_throttle"))
        .filter(Files::exists)
        .map(Path::toString)
        .toList();
  }

  /// The highest limit of open files that can be set. The daemon's own limit stands in if
  /// [#knownOpenFilesMax] is empty.
  static long openFilesMax() {
    return knownOpenFilesMax().orElseGet(() -> hardOpenFiles("self").orElseThrow());
  }

  /// Empty if the maximum is containerd's hard limit, and the daemon can't see that process. It is
  /// read each time, because containerd may have restarted with another limit.
  static Optional<Long> knownOpenFilesMax() {
    return RAISES_LIMITS
        ? Optional.of(Long.valueOf(words("sys/fs/nr_open", "").getFirst()))
        : openFilesOf(CONTAINERD.find(System.nanoTime()));
  }

  /// The lowest hard limit among these processes.
  static Optional<Long> openFilesOf(List<ProcessId> processes) {
    return processes.stream()
        .flatMap(process -> hardOpenFiles(Long.toString(process.pid())).stream())
        .min(Long::compare);
  }

  private static Optional<Long> hardOpenFiles(String process) {
    return ProcFs.table(process + "/limits").stream()
        .filter(line -> line.startsWith("Max open files"))
        .map(line -> Long.valueOf(line.split("\\s+", -1)[4]))
        .findFirst();
  }

  /// The highest limit of locked memory that can be set, in bytes; -1 is unlimited.
  static long lockedMemoryMax() {
    var own = words("self/limits", "Max locked memory").get(4);
    return RAISES_LIMITS || own.equals("unlimited") ? -1 : Long.parseLong(own);
  }

  private static List<String> words(String table, String beginning) {
    var line = ProcFs.table(table).stream().filter(each -> each.startsWith(beginning)).findFirst();
    return List.of(line.orElseThrow().split("\\s+", -1));
  }

  /// Whether the kernel has at least this version, such as `5.12`.
  public static boolean hasKernel(String version) {
    return Arrays.compare(numbers(System.getProperty("os.version", "")), numbers(version)) >= 0;
  }

  private static int[] numbers(String version) {
    return NUMBER
        .matcher(version)
        .results()
        .mapToInt(found -> Integer.parseInt(found.group()))
        .toArray();
  }

  /// A statically linked init, which runs in any image: Docker's, Debian's or Podman's.
  static Optional<Path> init() {
    return Stream.of(
            "/usr/bin", "/usr/local/bin", "/sbin", "/usr/libexec/docker", "/usr/libexec/podman")
        .flatMap(directory ->
            Stream.of("docker-init", "tini-static", "catatonit")
                .map(name -> Path.of(directory, name)))
        .filter(Files::isExecutable)
        .findFirst();
  }
}
