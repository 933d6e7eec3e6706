package dev.skein.worker.volume.standby;

import dev.skein.host.file.OpenFile;
import dev.skein.host.libc.XxHash;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.Arrays;

/// Reads files in chunks, and computes the checksums of their pages. A file's last page is filled
/// with zeros, and a page of zeros has the checksum 0. For one thread at a time.
final class PageReader {
  static final int PAGE_BYTES = 8 << 10;
  static final int CHUNK_BYTES = 256 << 10;

  private final XxHash hash;
  private final MemorySegment buffer;
  private final long seed;
  private final long zeros;

  PageReader(Arena arena, long seed) throws IOException {
    hash = XxHash.load();
    this.seed = seed;
    buffer = arena.allocate(CHUNK_BYTES, PAGE_BYTES);
    zeros = hash.of(buffer.asSlice(0, PAGE_BYTES), seed);
  }

  static long pages(long bytes) {
    return Math.ceilDiv(bytes, PAGE_BYTES);
  }

  static boolean isZeros(long[] sums) {
    return Arrays.equals(sums, new long[sums.length]);
  }

  static ByteBuffer bytes(long[] sums) {
    var bytes = ByteBuffer.allocate(sums.length * Long.BYTES);
    bytes.asLongBuffer().put(sums);
    return bytes;
  }

  /// Reads the chunk at an offset, and returns its checksums.
  ///
  /// @param size the file is taken to have this size, whatever has happened to it since
  long[] read(OpenFile file, long offset, long size) throws IOException {
    var length = Math.min(CHUNK_BYTES, size - offset);
    var sums = new long[(int) pages(length)];
    if (length <= PAGE_BYTES || !file.isHole(offset, length)) {
      file.read(buffer.asSlice(0, length), offset);
      buffer.asSlice(length, (long) sums.length * PAGE_BYTES - length).fill((byte) 0);
      for (var i = 0; i < sums.length; i++) {
        sums[i] = hash.of(buffer.asSlice((long) i * PAGE_BYTES, PAGE_BYTES), seed) ^ zeros;
      }
    }
    return sums;
  }

  /// Returns a part of the latest chunk, whose pages must have other checksums than 0.
  MemorySegment part(long start, long length) {
    return buffer.asSlice(start, length);
  }
}
