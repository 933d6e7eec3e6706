package dev.skein.ingress.requestlog;

import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;

import dev.skein.common.file.AtomicFile;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.function.Consumer;

/// The file `access.log`, which has a copy of the lines of all routes that set `access-log`. Two
/// proxies may share it. Not thread-safe.
final class AccessLog {
  private static final int BUFFER_BYTES = 64 << 10;

  private final Path file;
  private final long bytesMax;
  private final Consumer<IOException> failures;
  private final ByteArrayOutputStream buffer = new ByteArrayOutputStream();

  /// Whether a crash or a failed write may have left an incomplete last line.
  private boolean mayBeTorn = true;

  /// @param bytesMax the size at which the file replaces its predecessor, `FILE.1`
  AccessLog(Path file, long bytesMax, Consumer<IOException> failures) {
    this.file = file;
    this.bytesMax = bytesMax;
    this.failures = failures;
  }

  /// Adds a line that has its newline.
  void add(byte[] bytes, int offset, int length) {
    if (buffer.size() + length > BUFFER_BYTES) {
      flush();
    }
    buffer.write(bytes, offset, length);
  }

  void flush() {
    if (buffer.size() == 0) {
      return;
    }
    try {
      if (file.toFile().length() >= bytesMax) {
        AtomicFile.rename(file, Path.of(file + ".1"));
      }
      try (var out = FileChannel.open(file, Set.of(CREATE, APPEND), SegmentWriter.PRIVATE_FILE)) {
        if (mayBeTorn && isTorn()) {
          out.write(ByteBuffer.wrap(new byte[] {'\n'}));
        }
        // One write unless the disk is full, so that another proxy's lines don't end up within
        // these.
        for (var lines = ByteBuffer.wrap(buffer.toByteArray()); lines.hasRemaining(); ) {
          out.write(lines);
        }
      }
      mayBeTorn = false;
    } catch (IOException e) {
      mayBeTorn = true;
      failures.accept(e);
    }
    buffer.reset();
  }

  private boolean isTorn() throws IOException {
    try (var in = Files.newByteChannel(file)) {
      var last = ByteBuffer.allocate(1);
      return in.size() > 0 && in.position(in.size() - 1).read(last) == 1 && last.get(0) != '\n';
    }
  }
}
