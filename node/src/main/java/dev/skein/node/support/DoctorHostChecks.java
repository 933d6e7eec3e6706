package dev.skein.node.support;

import static dev.skein.node.support.Findings.failure;
import static dev.skein.node.support.Findings.ok;
import static dev.skein.node.support.Findings.skipped;
import static dev.skein.node.support.Findings.some;
import static dev.skein.node.support.Findings.warning;

import com.sun.management.UnixOperatingSystemMXBean;
import dev.skein.common.time.Wait;
import dev.skein.host.file.DiskSpace;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.node.NodePorts;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.overlay.wiring.KernelSupport;
import dev.skein.overlay.wiring.Underlay;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.NodeHost;
import dev.skein.worker.WorkerNode;
import dev.skein.worker.runtime.container.ContainerdCheck;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Checks this host's disks, its open files, and the abilities of its kernel and containerd.
final class DoctorHostChecks {
  private static final long MIB = 1 << 20;

  /// Each change of the cluster waits for the fsync of a majority.
  private static final long FSYNC_MILLIS_WARNING = 50;

  /// A vote waits for an fsync too, and elections time out in less than a second.
  private static final long FSYNC_MILLIS_FAILURE = 500;

  private static final int FSYNCS = 9;

  /// Spreads the samples over time, to meet a disk that only stalls now and then.
  private static final Duration PAUSE = Duration.ofMillis(50);

  private static final int BLOCK_BYTES = 4096;
  private static final int NAMES_MAX = 5;

  private DoctorHostChecks() {}

  static Finding space(Path root) throws IOException {
    var disk = DiskSpace.of(root);
    var bytes = disk.bytes();
    var seen =
        "%s is %d %% full, %d MiB are free"
            .formatted(root, (int) bytes.percent(), bytes.free() / MIB);
    var lacksInodes =
        disk.inodes().full() || disk.inodes().percent() >= DiskSpace.NEARLY_FULL_PERCENT;
    if (lacksInodes) {
      seen += ", but only %d inodes".formatted(disk.inodes().free());
    }
    var advice = ". Make room, but delete nothing in raft/: a manager stops when it can't write.";
    if (bytes.full() || disk.inodes().full()) {
      return failure("disk space", seen + advice);
    }
    return lacksInodes || bytes.percent() >= DiskSpace.NEARLY_FULL_PERCENT
        ? warning("disk space", seen + advice)
        : ok("disk space", seen);
  }

  static Finding imageSpace(double usedPercent) {
    var seen = "containerd's disk is " + Math.round(usedPercent) + " % full";
    return usedPercent >= DiskSpace.NEARLY_FULL_PERCENT
        ? warning(
            "image space",
            seen + ". \"skein alert ls\" shows what uses it, and how to free each part.")
        : ok("image space", seen);
  }

  /// Appends to a file as the Raft log does, and judges the median and the slowest.
  static Finding fsync(Path root, LongSupplier nanoTime) {
    var nanos = new long[FSYNCS];
    try (var file =
        FileChannel.open(
            root.resolve("doctor.tmp"),
            StandardOpenOption.CREATE,
            StandardOpenOption.WRITE,
            StandardOpenOption.DELETE_ON_CLOSE)) {
      for (var i = 0; i < FSYNCS; i++) {
        Wait.pause(PAUSE);
        var begin = nanoTime.getAsLong();
        file.write(ByteBuffer.allocate(BLOCK_BYTES));
        file.force(false);
        nanos[i] = nanoTime.getAsLong() - begin;
      }
    } catch (IOException e) {
      return failure(
          "disk fsync",
          "can't write: " + Findings.reason(e) + ". Look at \"df\", \"df -i\" and \"dmesg\".");
    }
    Arrays.sort(nanos);
    var millis = nanos[FSYNCS / 2] / 1e6;
    var slowest = nanos[FSYNCS - 1] / 1e6;
    var seen = String.format(Locale.ROOT, "takes %.1f ms, at worst %.1f ms", millis, slowest);
    var advice = ". Stop what else loads the disk of " + root + ", or use a faster one.";
    if (millis >= FSYNC_MILLIS_FAILURE) {
      return failure("disk fsync", seen + advice);
    }
    return millis >= FSYNC_MILLIS_WARNING || slowest >= 2 * FSYNC_MILLIS_WARNING
        ? warning("disk fsync", seen + advice)
        : ok("disk fsync", seen);
  }

  static Finding openFiles() {
    var system = (UnixOperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
    var open = system.getOpenFileDescriptorCount();
    var limit = system.getMaxFileDescriptorCount();
    var seen = open + " of " + limit;
    // The mesh refuses clients at three quarters.
    return open > limit / 3 * 2
        ? warning("open files", seen + ". Raise LimitNOFILE= in the daemon's unit, and restart it.")
        : ok("open files", seen);
  }

  /// @param warnings each with the names of the tasks that have it
  static List<Finding> tasks(Map<String, List<String>> warnings) {
    if (warnings.isEmpty()) {
      return List.of(ok("tasks", "none has lost output, a killed process or a cut ulimit"));
    }
    return warnings.entrySet().stream()
        .map(each -> warning("tasks", some(each.getValue(), NAMES_MAX) + ": " + each.getKey()))
        .toList();
  }

  static List<Finding> reservedPorts(NodeHost host) {
    var ports = host.getReservedPortsList().stream().map(NodePorts::text).distinct().toList();
    return ports.isEmpty()
        ? List.of()
        : List.of(ok("reserved ports", "left to other programs: " + some(ports, NAMES_MAX)));
  }

  static List<Finding> seals(List<String> stray) {
    return stray.stream().limit(NAMES_MAX).map(text -> warning("volumes", text)).toList();
  }

  /// Judges the worker's capabilities; without a worker, those that one would have.
  static List<Finding> capabilities(@Nullable WorkerNode worker, String error) {
    if (worker == null) {
      var any = InetAddress.ofLiteral("0.0.0.0");
      var kernel =
          KernelSupport.of(
              Underlay.of("doctor", any, any, false),
              System.getenv().getOrDefault("SKEIN_WIREGUARD", ""));
      return Stream.concat(Stream.of(ContainerdCheck.capability()), kernel.capabilities().stream())
          .map(each -> capability(each, false))
          .toList();
    }
    var hasContainers =
        worker.tasks().values().stream()
            .anyMatch(task -> Defaults.runtime(task.spec()).equals(RuntimeKind.CONTAINER.id()));
    return worker.description().getCapabilitiesList().stream()
        // A lost address makes the runtimes unavailable, and is reported once, as the node's error.
        .filter(each -> error.isEmpty() || !each.getReason().equals(error))
        .map(each -> capability(each, hasContainers))
        .toList();
  }

  private static boolean isForMachines(String capability) {
    return capability.split(":", 2)[0].equals(RuntimeKind.VM.id());
  }

  private static Finding capability(Capability capability, boolean hasContainers) {
    var isContainerd = capability.getName().equals(RuntimeKind.CONTAINER.id());
    var check = isContainerd ? "containerd" : capability.getName();
    var reason = capability.getReason();
    if (capability.getAvailable()) {
      return ok(check, reason.isEmpty() ? "available" : reason);
    }
    if (List.of("rsync", "restic", Tunnels.CAPABILITY).contains(check) || isForMachines(check)) {
      // The node may never need them. A backup or a task that lacks them is a finding of its own.
      return skipped(check, reason);
    }
    if (isContainerd && hasContainers && !reason.equals(ContainerSettingRules.APPARMOR_MISSING)) {
      return failure(
          check, reason + ". Run \"systemctl restart containerd\"; containers keep running.");
    }
    return check.startsWith("published port")
        ? failure(check, reason + ". \"ss -tulpn\" shows which program has the port.")
        : warning(check, reason);
  }
}
