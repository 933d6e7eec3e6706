package dev.skein.worker.volume.standby;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;

/// A map from the ids of files to positive numbers. It is a hash table in a nameless file, so that
/// a volume of any size needs no memory. For one thread.
final class InodeTable implements Closeable {
  private static final int SLOT_BYTES = 2 * Long.BYTES;

  private final FileChannel file;
  private final ByteBuffer slot = ByteBuffer.allocateDirect(SLOT_BYTES);

  /// The table lies in the file's slots from this number to its double, above the smaller tables.
  private long slots = 64;

  private long used;

  InodeTable(Path path) throws IOException {
    file = FileChannel.open(path, CREATE_NEW, READ, WRITE, DELETE_ON_CLOSE);
  }

  /// Fibonacci hashing, which maps only 0 to 0.
  static long scramble(long number) {
    return number * 0x9E3779B97F4A7C15L;
  }

  /// Returns 0 for an unknown id.
  long get(long id) throws IOException {
    find(id);
    return slot.getLong(Long.BYTES);
  }

  void put(long id, long value) throws IOException {
    var number = find(id);
    used += slot.getLong(Long.BYTES) == 0 ? 1 : 0;
    RoundIndex.write(file, slot.clear().putLong(id).putLong(value).flip(), number * SLOT_BYTES);
    if (used > slots / 2) {
      var former = slots;
      slots *= 4;
      used = 0;
      for (var each = former; each < 2 * former; each++) {
        if (read(each)) {
          put(slot.getLong(0), slot.getLong(Long.BYTES));
        }
      }
    }
  }

  /// Reads the id's slot, or the free slot in which the id belongs, and returns its number.
  private long find(long id) throws IOException {
    var index = Math.unsignedMultiplyHigh(scramble(id), slots);
    while (read(slots + index) && slot.getLong(0) != id) {
      index = (index + 1) % slots;
    }
    return slots + index;
  }

  /// Returns whether the slot is used.
  private boolean read(long number) throws IOException {
    file.read(slot.clear().putLong(Long.BYTES, 0), number * SLOT_BYTES);
    return slot.getLong(Long.BYTES) != 0;
  }

  @Override
  public void close() throws IOException {
    file.close();
  }
}
