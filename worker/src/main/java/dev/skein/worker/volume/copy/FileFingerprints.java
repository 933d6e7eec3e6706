package dev.skein.worker.volume.copy;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.crypto.Sha256;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;

/// The fingerprints of the previous list of files, and those of the next. They are a hash table in
/// a file, so that a volume of any size needs no memory. A fingerprint that is lost costs only
/// time.
final class FileFingerprints implements Closeable {
  private final Path list;
  private final FileChannel table;
  private final DataOutputStream next;
  private final MessageDigest digest = Sha256.create();
  private final ByteBuffer slot = ByteBuffer.allocate(Long.BYTES);
  private long slots;
  private long added;

  /// @param directory is made if it is missing
  FileFingerprints(Path directory) throws IOException {
    list = Files.createDirectories(directory).resolve("list");
    next = new DataOutputStream(new BufferedOutputStream(Files.newOutputStream(list)));
    table =
        FileChannel.open(
            directory.resolve("table"),
            StandardOpenOption.CREATE,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE);
    slots = table.size() / Long.BYTES;
  }

  /// Returns a fingerprint. It is never 0, because 0 marks a free slot.
  long of(String text) {
    return ByteBuffer.wrap(digest.digest(text.getBytes(UTF_8))).getLong() | Long.MIN_VALUE;
  }

  boolean had(long fingerprint) throws IOException {
    return slots > 0 && read(place(fingerprint)) == fingerprint;
  }

  void add(long fingerprint) throws IOException {
    next.writeLong(fingerprint);
    added++;
  }

  /// Makes the added fingerprints the previous ones of the next pass.
  void commit() throws IOException {
    next.close();
    slots = 2 * added + 1;
    table.truncate(0).write(ByteBuffer.allocate(Long.BYTES), (slots - 1) * Long.BYTES);
    try (var in = new DataInputStream(new BufferedInputStream(Files.newInputStream(list)))) {
      for (var i = 0L; i < added; i++) {
        var fingerprint = in.readLong();
        var place = place(fingerprint);
        table.write(slot.clear().putLong(0, fingerprint), place);
      }
    }
  }

  /// The offset of the fingerprint, or of the free slot in which it belongs.
  private long place(long fingerprint) throws IOException {
    for (var i = Math.floorMod(fingerprint, slots); ; i = (i + 1) % slots) {
      var found = read(i * Long.BYTES);
      if (found == 0 || found == fingerprint) {
        return i * Long.BYTES;
      }
    }
  }

  private long read(long offset) throws IOException {
    table.read(slot.clear().putLong(0, 0), offset);
    return slot.getLong(0);
  }

  @Override
  public void close() throws IOException {
    try (table) {
      next.close();
    }
  }
}
