package dev.skein.chaos.fault;

import dev.skein.chaos.lab.LabDisk;
import dev.skein.chaos.lab.LabNode;
import dev.skein.common.file.AtomicFile;
import dev.skein.common.file.DurableFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/// Damaged files of a manager. The manager must refuse to start, or recover the data from the
/// others; it may never serve wrong data.
final class LogFaults {

  private static final int START_SECONDS = 40;

  /// Restores the file if the daemon refuses to start with the damaged one. If the daemon has
  /// started, the kept copy is outdated and is deleted. So is the copy of a daemon that is paused
  /// or hangs: it may have written to the file.
  private static final String RESTORE =
      """
      kept=$0 path=$1 process=$2 data=$3
      shift 3
      "$@"
      started=$?
      [ -e "$kept" ] || exit
      if [ "$started" = 0 ] || grep -qsF -e "$data" "/proc/$(cut -d ' ' -f 1 "$process")/cmdline"; then
        rm -f "$kept" "$path"
      else
        mv "$kept" "$(cat "$path")" && sync "$(cat "$path")" && rm -f "$path" && "$@"
      fi
      """;

  private LogFaults() {}

  static List<Fault> all() {
    return List.of(
        Fault.of(
                "log.torn",
                "The end of a manager's log is missing",
                "Kills the daemon and zeroes the last bytes of its Raft log, simulating a"
                    + " torn write. The manager discards incomplete entries and fetches them again"
                    + " from the other managers.",
                target -> damage(target, "log_", LogFaults::tear),
                FaultRequirement.LAB)
            .leaving(),
        Fault.of(
                "log.flip",
                "A bit of a manager's log is flipped",
                "Kills the daemon and flips one bit in its Raft log. The manager detects the"
                    + " checksum mismatch, and either refuses to start or discards the end of the"
                    + " log and fetches it again.",
                target -> damage(target, "log_", LogFaults::flip),
                FaultRequirement.LAB)
            .leaving(),
        Fault.of(
                "snapshot.flip",
                "A bit of a manager's snapshot is flipped",
                "Kills the daemon and flips one bit in its newest Raft snapshot. The"
                    + " integrity check fails, and the manager refuses to start.",
                target -> damage(target, "snapshot.", LogFaults::flip),
                FaultRequirement.LAB)
            .leaving());
  }

  /// Damages a file.
  private interface Damage {
    void to(RandomAccessFile file, long used, FaultTarget target) throws IOException;
  }

  private static Injection damage(FaultTarget target, String prefix, Damage damage)
      throws IOException {
    var node = target.node();
    if (newest(node, prefix).isEmpty()) {
      throw new NoTargetException(node.name() + " has no file " + prefix + "* yet");
    }
    var kept = node.beside("kept");
    var path = node.beside("kept.path");
    if (Files.exists(kept)) {
      throw new NoTargetException(
          "what %s had before it was damaged is in %s still, for the place that %s names"
              .formatted(node.name(), kept, path));
    }
    var restore = new ArrayList<>(List.of("sh", "-c", RESTORE, kept.toString(), path.toString()));
    restore.addAll(List.of(node.beside("daemon.pid").toString(), node.data().toString()));
    restore.addAll(target.startCommand());
    var deadman = target.arm(List.of(restore));
    node.kill();
    // Look again: the daemon may have written a newer file before it ended.
    var file = newest(node, prefix).orElseThrow();
    Files.writeString(path, file.toString());
    // Make the copy atomically: it is restored even if this process dies now.
    var half = node.beside("kept.tmp");
    Files.copy(file, half, StandardCopyOption.REPLACE_EXISTING);
    AtomicFile.rename(half, kept);
    try (var access = new RandomAccessFile(file.toFile(), "rw")) {
      damage.to(access, LabDisk.used(access), target);
    }
    node.launch();
    return () -> {
      if (!comesUp(target) && Files.exists(kept)) {
        target.lab().note(node.name() + " refused to start on a damaged " + file.getFileName());
        // The daemon takes the file to be durable, and a power cut may follow.
        DurableFile.write(file, Files.readAllBytes(kept));
        node.start();
      }
      Files.deleteIfExists(kept);
      Files.deleteIfExists(path);
      deadman.disarm();
    };
  }

  private static boolean comesUp(FaultTarget target) throws IOException {
    var node = target.node();
    var within = Duration.ofSeconds(START_SECONDS);
    target
        .lab()
        .await(node + " answers or has ended", within, () -> node.answers() || !node.isRunning());
    return node.isRunning();
  }

  private static Optional<Path> newest(LabNode node, String prefix) throws IOException {
    try (var files = Files.walk(node.data().resolve("raft"))) {
      return files
          .filter(Files::isRegularFile)
          .filter(file -> file.getFileName().toString().startsWith(prefix))
          .filter(file -> !file.getFileName().toString().endsWith(".md5"))
          .max(Comparator.comparingLong(file -> file.toFile().lastModified()));
    }
  }

  private static void tear(RandomAccessFile file, long used, FaultTarget target)
      throws IOException {
    var count = Math.min(used, 1 + target.random().nextInt(16));
    file.seek(used - count);
    file.write(new byte[(int) count]);
  }

  private static void flip(RandomAccessFile file, long used, FaultTarget target)
      throws IOException {
    if (used == 0) {
      return;
    }
    var position = target.random().nextLong(used);
    file.seek(position);
    var value = file.read();
    file.seek(position);
    file.write(value ^ (1 << target.random().nextInt(8)));
  }
}
