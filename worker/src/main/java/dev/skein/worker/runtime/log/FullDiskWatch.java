package dev.skein.worker.runtime.log;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Notes a full disk in the logs that tasks write themselves. Only the task sees that a write
/// failed, so the free space is the best evidence. Only [#resume] is thread-safe.
final class FullDiskWatch {

  private static final Logger LOG = LoggerFactory.getLogger(FullDiskWatch.class);
  private static final Duration PERIOD = Duration.ofSeconds(1);

  /// Some file systems refuse writes while they still report a few free blocks.
  private static final long FREE_BYTES_MIN = 256 << 10;

  /// The logs that were open while the disk was full.
  private final Set<TaskLog> affected = ConcurrentHashMap.newKeySet();

  private Instant checkedAt = Instant.EPOCH;

  /// Takes over what an earlier daemon saw: a full disk stops a manager.
  void resume(TaskLog log) {
    if (Files.exists(pending(log))) {
      affected.add(log);
    }
  }

  /// Empty, because most full disks still take an empty file.
  private static Path pending(TaskLog log) {
    return log.lossFile().resolveSibling("full");
  }

  /// @param running all on one disk
  void check(Set<TaskLog> running, Instant now) {
    if (Duration.between(checkedAt, now).abs().compareTo(PERIOD) < 0) {
      return;
    }
    checkedAt = now;
    affected.removeIf(TaskLog::ended);
    var direct = running.stream().filter(log -> !log.isRelayed()).toList();
    if (direct.isEmpty()) {
      return;
    }
    var disk = direct.getFirst().directory().toFile();
    // Both are 0 for a directory that was just removed.
    if (disk.getUsableSpace() >= FREE_BYTES_MIN) {
      affected.removeIf(FullDiskWatch::noteLoss);
    } else if (disk.getTotalSpace() > 0) {
      direct.stream().filter(affected::add).forEach(FullDiskWatch::remember);
    }
  }

  private static void remember(TaskLog log) {
    try {
      // Also for a task that dies of its failed write.
      Files.write(log.lossFile(), new byte[0]);
      Files.write(pending(log), new byte[0]);
    } catch (IOException e) {
      LOG.debug("only this daemon knows of the loss in {}", log.directory(), e);
    }
  }

  private static boolean noteLoss(TaskLog log) {
    try {
      Files.write(log.lossFile(), new byte[0]);
      log.say("output may be missing above: the node's disk was full");
      Files.deleteIfExists(pending(log));
      return true;
    } catch (IOException e) {
      LOG.debug("the loss in {} is noted later", log.directory(), e);
      return false;
    }
  }
}
