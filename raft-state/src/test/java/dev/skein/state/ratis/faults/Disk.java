package dev.skein.state.ratis.faults;

import dev.skein.common.time.Wait;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileAttribute;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/// A real directory whose fsyncs can be slow or stall, and which remembers how much of each log
/// segment they have covered. Needs [WithFaultyDisks].
public final class Disk implements AutoCloseable {
  private static final int SECTOR_BYTES = 512;
  private static final Duration STALL_MAX = Duration.ofMinutes(2);
  private static final Set<Disk> DISKS = ConcurrentHashMap.newKeySet();
  private static final Map<FileChannel, OpenFile> CHANNELS =
      Collections.synchronizedMap(new WeakHashMap<>());

  private record OpenFile(Disk disk, Object inode, boolean isSegment) {}

  final Path root;

  /// The time of each fsync.
  volatile Duration delay = Duration.ZERO;

  /// While this is set, no fsync ends.
  volatile boolean stalled;

  /// The same for the log alone, so that terms and votes are still stored.
  volatile boolean logStalled;

  /// While this is set, no log segment can be opened.
  volatile boolean logFails;

  private final AtomicInteger fsyncs = new AtomicInteger();

  // Guarded by this.
  private final Map<Object, Long> syncedBytes = new HashMap<>();

  Disk(Path root) throws IOException {
    this.root = Files.createDirectories(root);
    DISKS.add(this);
  }

  /// Replaces [FileChannel#open(Path, OpenOption...)].
  public static FileChannel open(Path file, OpenOption... options) throws IOException {
    return open(file, new HashSet<>(List.of(options)));
  }

  /// Replaces [FileChannel#open(Path, Set, FileAttribute...)].
  public static FileChannel open(
      Path file, Set<? extends OpenOption> options, FileAttribute<?>... attributes)
      throws IOException {
    FileChannel channel = FileChannel.open(file, options, attributes);
    for (Disk disk : DISKS) {
      if (file.startsWith(disk.root)) {
        if (disk.logFails && isSegment(file)) {
          channel.close();
          throw new IOException("Input/output error");
        }
        Object inode = isSegment(file) ? inode(file) : file;
        // The file may be new, with the inode of a deleted one.
        disk.limitSynced(inode, file.toFile().length());
        CHANNELS.put(channel, new OpenFile(disk, inode, isSegment(file)));
      }
    }
    return channel;
  }

  /// Replaces [FileChannel#force].
  public static void force(FileChannel channel, boolean metadata) throws IOException {
    OpenFile file = CHANNELS.get(channel);
    if (file == null) {
      channel.force(metadata);
      return;
    }
    // Ratis appends into preallocated space. Others open a file only to sync all of it.
    long written = channel.position() > 0 ? channel.position() : channel.size();
    Disk disk = file.disk();
    disk.fsyncs.incrementAndGet();
    Wait.pauseUninterruptibly(disk.delay);
    Wait.upTo(STALL_MAX)
        .every(Duration.ofMillis(10))
        .uninterruptibly()
        .require("a stalled disk", () -> !disk.stalled && !(disk.logStalled && file.isSegment()));
    disk.fsyncs.decrementAndGet();
    if (Thread.currentThread().isInterrupted()) { // As a real channel does, after the system call.
      channel.close();
      throw new ClosedByInterruptException();
    }
    disk.markSynced(file.inode(), written);
  }

  /// Whether an fsync is under way.
  boolean isWaiting() {
    return fsyncs.get() > 0;
  }

  private synchronized void limitSynced(Object inode, long size) {
    syncedBytes.merge(inode, size, Math::min);
  }

  private synchronized void markSynced(Object inode, long bytes) {
    syncedBytes.put(inode, bytes);
  }

  /// Copies the files to a new disk, as a restarted member finds them. No fsync ends meanwhile. The
  /// caller must ignore all that the old member does afterwards.
  ///
  /// @param powerCut whether the log loses unsynced bytes; otherwise they stay in the page cache
  synchronized Disk crash(Path target, boolean powerCut, RandomGenerator random)
      throws IOException {
    Map<Path, Image> images =
        Wait.upTo(Duration.ofSeconds(30))
            .retry(
                this::readUnchanged,
                e -> e instanceof NoSuchFileException || e instanceof UncheckedIOException);
    var next = new Disk(target);
    for (var each : images.entrySet()) {
      Path file = target.resolve(root.relativize(each.getKey()));
      Image image = each.getValue();
      if (image.content() == null) {
        Files.createDirectories(file);
        continue;
      }
      byte[] bytes = image.content().array();
      int synced = Math.clamp(syncedBytes.getOrDefault(image.inode(), 0L), 0, bytes.length);
      if (powerCut && isSegment(file)) {
        int sectors = random.nextBoolean() ? 0 : synced / SECTOR_BYTES + random.nextInt(4);
        synced = Math.clamp((long) sectors * SECTOR_BYTES, synced, bytes.length);
        Arrays.fill(bytes, synced, bytes.length, (byte) 0);
      }
      Files.write(file, bytes);
      next.markSynced(inode(file), synced);
    }
    return next;
  }

  /// @param content null for a directory
  private record Image(Object inode, ByteBuffer content) {}

  /// The member's threads still rename and delete files, until each reaches its next fsync.
  private Map<Path, Image> readUnchanged() throws IOException {
    Map<Path, String> before = list();
    Map<Path, Image> images = new TreeMap<>();
    for (Path file : before.keySet()) {
      var content = Files.isDirectory(file) ? null : ByteBuffer.wrap(Files.readAllBytes(file));
      images.put(file, new Image(inode(file), content));
    }
    if (!before.equals(list())) {
      throw new NoSuchFileException(root + " has changed");
    }
    return images;
  }

  private Map<Path, String> list() throws IOException {
    Map<Path, String> versions = new TreeMap<>();
    try (Stream<Path> files = Files.walk(root)) {
      for (Path file : files.toList()) {
        var attributes = Files.readAttributes(file, BasicFileAttributes.class);
        versions.put(
            file, attributes.fileKey() + " " + attributes.size() + attributes.lastModifiedTime());
      }
    }
    return versions;
  }

  private static boolean isSegment(Path file) {
    return file.getFileName().toString().startsWith("log_");
  }

  private static Object inode(Path file) throws IOException {
    return Files.readAttributes(file, BasicFileAttributes.class).fileKey();
  }

  /// Ends the faults.
  @Override
  public void close() {
    stalled = false;
    logStalled = false;
    delay = Duration.ZERO;
    DISKS.remove(this);
  }
}
