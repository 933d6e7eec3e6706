package dev.skein.worker.check;

import dev.skein.host.file.DiskSpace;
import dev.skein.model.node.NodeConditions;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeCondition;
import dev.skein.proto.v1.NodePart;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Tries the disk of the node's data with a real write, on a thread that may hang. One thread at a
/// time calls [#check].
public final class DiskCheck {
  /// Longer than a busy disk's worst write.
  static final Duration HANG = Duration.ofSeconds(20);

  /// Most writes reach only the page cache, which a frozen or read-only file system refuses too. A
  /// device that hangs shows only in a sync.
  private static final Duration SYNC_PERIOD = Duration.ofSeconds(30);

  private final Path file;
  private final LongSupplier nanoTime;
  private final Runnable changed;
  private volatile boolean isUnderWay;
  private volatile @Nullable NodeCondition found;
  private long begunNanos;
  private long syncedNanos;

  /// @param file is created, and overwritten again and again
  /// @param changed runs when [#condition] has changed
  public DiskCheck(Path file, LongSupplier nanoTime, Runnable changed) {
    this.file = file;
    this.nanoTime = nanoTime;
    this.changed = changed;
    syncedNanos = nanoTime.getAsLong();
  }

  /// What is wrong with the disk. Thread-safe.
  public Optional<NodeCondition> condition() {
    return Optional.ofNullable(found);
  }

  /// Begins a write, unless the last one is still under way. Does not block.
  public void check() {
    var now = nanoTime.getAsLong();
    if (isUnderWay) {
      noteHang(now);
      return;
    }
    var syncs = found != null || now - syncedNanos >= SYNC_PERIOD.toNanos();
    syncedNanos = syncs ? now : syncedNanos;
    begunNanos = now;
    isUnderWay = true;
    Thread.ofVirtual().name("disk-check").start(() -> ended(write(syncs)));
  }

  /// Whether a write of its own fails. Blocks for a second at most. Thread-safe.
  public boolean failsNow() {
    return found != null
        || CompletableFuture.supplyAsync(() -> write(false) != null, Thread::startVirtualThread)
            .completeOnTimeout(false, 1, TimeUnit.SECONDS)
            .join();
  }

  private synchronized void noteHang(long now) {
    if (isUnderWay && now - begunNanos >= HANG.toNanos()) {
      var message = "its disk has not completed a write in %d s".formatted(HANG.toSeconds());
      note(condition(NodeAilment.NODE_AILMENT_HANGS, message));
    }
  }

  private synchronized void ended(@Nullable NodeCondition outcome) {
    isUnderWay = false;
    note(outcome);
  }

  private void note(@Nullable NodeCondition outcome) {
    if (!Objects.equals(found, outcome)) {
      found = outcome;
      changed.run();
    }
  }

  private @Nullable NodeCondition write(boolean syncs) {
    try {
      var space = DiskSpace.of(Objects.requireNonNull(file.getParent()));
      if (space.bytes().full() || space.inodes().full()) {
        return condition(NodeAilment.NODE_AILMENT_FULL, "its disk is full");
      }
      try (var channel =
          FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
        channel.write(ByteBuffer.allocate(1));
        if (syncs) {
          channel.force(false);
        }
      }
      return null;
    } catch (IOException e) {
      var reason = e instanceof FileSystemException named ? named.getReason() : e.getMessage();
      // A daemon that has no descriptor left can't judge its disk.
      return String.valueOf(reason).contains("Too many open files")
          ? found
          : condition(
              NodeAilment.NODE_AILMENT_FAILS,
              "its disk refuses writes (%s)"
                  .formatted(Objects.requireNonNullElse(reason, e.getClass().getSimpleName())));
    }
  }

  private static NodeCondition condition(NodeAilment ailment, String message) {
    return NodeConditions.of(NodePart.NODE_PART_DISK, ailment, message);
  }
}
