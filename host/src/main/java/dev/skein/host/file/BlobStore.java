package dev.skein.host.file;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.file.AtomicFile;
import dev.skein.common.file.DurableFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Files that are named by their digests, such as the manifests and layers of images. A blob
/// appears only when it is complete, verified and on the disk. The directory is made by the first
/// write, and only the daemon's user can enter it.
///
/// Thread-safe, also with several stores on one directory. A method that is given a malformed
/// digest throws [IllegalArgumentException].
public final class BlobStore {
  /// What writes leave free on the disk, for Raft's log and the tasks. A small disk keeps less; see
  /// [#reserve(Path)].
  public static final long RESERVE_BYTES = 512L << 20;

  /// The size of a blob that a client uploads, which may be the disk of a virtual machine.
  public static final long UPLOAD_BYTES_MAX = 1L << 40;

  /// The directory of a worker's store, within the worker's.
  public static final String DIRECTORY = "blobs";

  private static final String ALGORITHM = "sha256:";
  private static final Pattern DIGEST = Pattern.compile(ALGORITHM + "[0-9a-f]{64}");
  private static final String PARTIAL = ".partial";
  private static final int CHUNK_BYTES = 64 << 10;

  /// A write goes to the disk in steps of this size, so that an fsync of Raft's log never waits for
  /// a whole layer. The free space is checked as often.
  private static final int STEP_BYTES = 32 << 20;

  /// The partial files that are open in this process.
  private static final Set<Path> WRITTEN = ConcurrentHashMap.newKeySet();

  /// Keeps a blob from being marked as used between the look at its time and its removal.
  private static final Object USES = new Object();

  private final Path directory;
  private final long reserveMax;

  public BlobStore(Path directory) {
    this(directory, RESERVE_BYTES);
  }

  /// A store with a smaller reserve than [#RESERVE_BYTES].
  public BlobStore(Path directory, long reserveMax) {
    this.directory = directory.toAbsolutePath();
    this.reserveMax = reserveMax;
  }

  /// The store of the worker that has this directory.
  public static BlobStore ofWorker(Path workerDirectory) {
    return new BlobStore(workerDirectory.resolve(DIRECTORY));
  }

  /// What writes leave free on the disk of an existing path: [#RESERVE_BYTES], or a tenth of the
  /// disk if that is less.
  public static long reserve(Path path) {
    return Math.min(RESERVE_BYTES, path.toFile().getTotalSpace() / 10);
  }

  /// The bytes are not those that the digest names. Nothing of them is kept.
  public static final class WrongContent extends IOException {
    WrongContent(String expected, String actual) {
      super("the content of %s is wrong: its digest is %s".formatted(expected, actual));
    }
  }

  /// The blob does not fit on the disk.
  public static final class NoRoom extends IOException {
    NoRoom(String message) {
      super(message);
    }
  }

  /// Whether the text is `sha256:` and 64 hexadecimal digits.
  public static boolean isDigest(String text) {
    return DIGEST.matcher(text).matches();
  }

  private Path file(String digest) {
    if (!isDigest(digest)) {
      throw new IllegalArgumentException("a digest is sha256: and 64 hexadecimal digits");
    }
    return directory.resolve(digest.substring(ALGORITHM.length()));
  }

  private Path partial(String digest, int writer) {
    return Path.of(file(digest) + "." + writer + PARTIAL);
  }

  public boolean has(String digest) {
    return Files.exists(file(digest));
  }

  /// In bytes. Throws [NoSuchFileException] if the blob is not here.
  public long size(String digest) throws IOException {
    return Files.size(file(digest));
  }

  /// The bytes from `offset` on. They stay readable if the blob is removed meanwhile.
  ///
  /// @throws NoSuchFileException if the blob is not here
  public InputStream open(String digest, long offset) throws IOException {
    return open(file(digest), offset);
  }

  private static InputStream open(Path file, long offset) throws IOException {
    var channel = FileChannel.open(file, READ);
    try {
      return Channels.newInputStream(channel.position(offset));
    } catch (IOException | RuntimeException e) {
      channel.close();
      throw e;
    }
  }

  /// As [#open], but also of a blob that is being written, whose end then moves on. Null if there
  /// is neither.
  public @Nullable InputStream openGrowing(String digest, long offset) throws IOException {
    // The partial file first, as it may become the blob at any time.
    for (var path :
        has(digest) ? List.of(file(digest)) : List.of(partial(digest, 0), file(digest))) {
      try {
        return open(path, offset);
      } catch (NoSuchFileException _) {
        // The other one may exist.
      }
    }
    return null;
  }

  /// Whether anything was ever written.
  public boolean exists() {
    return Files.isDirectory(directory);
  }

  /// Marks a blob as used, which keeps it from the collection for a while. Returns whether it is
  /// here.
  public boolean touch(String digest, Instant now) throws IOException {
    try {
      synchronized (USES) {
        Files.setLastModifiedTime(file(digest), FileTime.from(now));
      }
      return true;
    } catch (NoSuchFileException _) {
      return false;
    }
  }

  /// Reads a blob and removes it if it is damaged. Returns whether it is here and sound.
  public boolean verify(String digest) throws IOException {
    var hash = Sha256.create();
    try (var channel = FileChannel.open(file(digest), READ)) {
      hashAll(channel, hash);
    } catch (NoSuchFileException _) {
      return false;
    }
    var sound = digest.equals(text(hash));
    if (!sound) {
      Files.deleteIfExists(file(digest));
    }
    return sound;
  }

  /// Stores all that a stream has, and returns how many bytes that were. Keeps nothing if it fails.
  ///
  /// @param size for an early [NoRoom]; negative if it is not known
  /// @throws WrongContent if the bytes have another digest
  public long write(String digest, long size, InputStream content) throws IOException {
    try (var partial = resume(digest, size)) {
      try {
        partial.restart();
        partial.append(content);
        partial.commit();
        return partial.offset();
      } catch (IOException | RuntimeException e) {
        Files.deleteIfExists(partial.path);
        throw e;
      }
    }
  }

  /// Begins a blob, or goes on with what an earlier writer has left of it. Writers of one blob at
  /// the same time don't wait for each other: each has a file of its own.
  ///
  /// @param size for an early [NoRoom]; negative if it is not known
  public Partial resume(String digest, long size) throws IOException {
    create();
    for (var writer = 0; ; writer++) {
      var path = partial(digest, writer);
      if (WRITTEN.add(path)) {
        try {
          requireRoom(digest, size - (Files.exists(path) ? Files.size(path) : 0));
          return new Partial(digest, path);
        } catch (IOException | RuntimeException e) {
          WRITTEN.remove(path);
          throw e;
        }
      }
    }
  }

  private void create() throws IOException {
    if (!exists()) {
      Files.createDirectories(
          directory,
          PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      DurableFile.sync(directory.resolve(".."));
    }
  }

  private void requireRoom(String digest, long bytes) throws IOException {
    var reserve = Math.min(reserveMax, reserve(directory));
    var free = DiskCaches.makeRoom(directory, reserve + Math.max(0, bytes));
    if (free - reserve < Math.max(0, bytes)) {
      throw new NoRoom(
          "no room for %s: the disk of %s has %d MiB free, and %d MiB must stay free"
              .formatted(digest, directory, free >> 20, reserve >> 20));
    }
  }

  /// A blob that is being written. Closing it without a commit keeps its bytes for [#resume]. Not
  /// thread-safe.
  public final class Partial implements AutoCloseable {
    private final String digest;
    private final Path path;
    private final FileChannel channel;
    private final MessageDigest hash = Sha256.create();
    private long offset;

    private Partial(String digest, Path path) throws IOException {
      this.digest = digest;
      this.path = path;
      channel = FileChannel.open(path, CREATE, READ, WRITE);
      try {
        offset = hashAll(channel, hash);
      } catch (IOException e) {
        channel.close();
        throw e;
      }
    }

    /// How many bytes it has.
    public long offset() {
      return offset;
    }

    /// Forgets its bytes.
    public void restart() throws IOException {
      channel.truncate(0);
      hash.reset();
      offset = 0;
    }

    /// Adds all that a stream has. If the stream fails, what came before is kept.
    public void append(InputStream content) throws IOException {
      var chunk = new byte[CHUNK_BYTES];
      for (int length; (length = content.read(chunk)) >= 0; ) {
        append(chunk, 0, length);
      }
    }

    /// Adds `length` bytes, which begin at `from`.
    public void append(byte[] bytes, int from, int length) throws IOException {
      if ((offset + length) / STEP_BYTES > offset / STEP_BYTES) {
        channel.force(false);
        requireRoom(digest, length);
      }
      var buffer = ByteBuffer.wrap(bytes, from, length);
      while (buffer.hasRemaining()) {
        channel.write(buffer, offset + buffer.position() - from);
      }
      hash.update(bytes, from, length);
      offset += length;
    }

    /// Makes the bytes a blob of the store, in place of one that may be there.
    ///
    /// @throws WrongContent if they have another digest; the partial blob is empty then
    public void commit() throws IOException {
      var actual = text(hash);
      if (!actual.equals(digest)) {
        restart();
        throw new WrongContent(digest, actual);
      }
      channel.truncate(offset).force(true);
      synchronized (USES) {
        AtomicFile.rename(path, file(digest));
      }
      DurableFile.sync(directory);
    }

    @Override
    public void close() throws IOException {
      try (channel) {
        if (offset == 0) {
          Files.deleteIfExists(path);
        }
      } finally {
        WRITTEN.remove(path);
      }
    }
  }

  /// Adds another store's blob as a hard link, which takes no disk space. Returns false if the
  /// other store lacks the blob, has a damaged one, or is on another file system.
  public boolean link(BlobStore other, String digest) throws IOException {
    if (!other.verify(digest)) {
      return false;
    }
    create();
    try {
      Files.createLink(file(digest), other.file(digest));
    } catch (FileAlreadyExistsException _) {
      return true;
    } catch (FileSystemException _) {
      return false;
    }
    DurableFile.sync(directory);
    return true;
  }

  /// The bytes that removing a blob would free: none if another store has a [#link] to it.
  public long unsharedSize(String digest) throws IOException {
    return Files.getAttribute(file(digest), "unix:nlink").equals(1) ? size(digest) : 0;
  }

  /// Takes over the blobs of a directory on the same disk, if it exists, and removes it.
  public void takeOver(Path other) throws IOException {
    if (Files.exists(other)) {
      FileTree.syncFileSystem(other);
      create();
      var source = new BlobStore(other);
      for (var digest : source.list()) {
        AtomicFile.rename(source.file(digest), file(digest));
      }
      DurableFile.sync(directory);
      FileTree.delete(other);
    }
  }

  /// The digests of the complete blobs.
  public List<String> list() throws IOException {
    return FileTree.list(directory).stream()
        .map(file -> ALGORITHM + file.getFileName())
        .filter(BlobStore::isDigest)
        .toList();
  }

  /// Removes a blob, unless it was written or [#touch]ed at or after a time.
  public void removeUnused(String digest, Instant since) throws IOException {
    synchronized (USES) {
      try {
        if (Files.getLastModifiedTime(file(digest)).toInstant().isBefore(since)) {
          Files.delete(file(digest));
        }
      } catch (NoSuchFileException _) {
        // Removed meanwhile.
      }
    }
  }

  /// Removes the partial blobs that nobody writes, and that have not grown since a time.
  public void removePartial(Instant before) throws IOException {
    for (var file : FileTree.list(directory)) {
      if (file.toString().endsWith(PARTIAL) && WRITTEN.add(file)) {
        try {
          if (file.toFile().lastModified() < before.toEpochMilli()) {
            Files.deleteIfExists(file);
          }
        } finally {
          WRITTEN.remove(file);
        }
      }
    }
  }

  private static long hashAll(FileChannel channel, MessageDigest hash) throws IOException {
    var chunk = ByteBuffer.allocate((int) Math.min(CHUNK_BYTES, channel.size() + 1));
    while (channel.read(chunk.clear()) >= 0) {
      hash.update(chunk.flip());
    }
    return channel.position();
  }

  private static String text(MessageDigest hash) {
    return ALGORITHM + HexFormat.of().formatHex(hash.digest());
  }
}
