package dev.skein.worker.volume.standby;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.text.UserText;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.RoundEntry;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads a file that has the entries of all volumes, in the order of their paths. For one thread.
final class Listing implements Closeable {
  static final String SEPARATOR = "\0";

  private final RecordReader in;
  private @Nullable RoundEntry ahead;
  private boolean hasEnded;

  Listing(Path file) throws IOException {
    in = new RecordReader(file);
  }

  static PathHandle.Type type(RoundEntry entry) {
    return PathHandle.Type.of(entry.getMode());
  }

  static boolean isRegular(RoundEntry entry) {
    return type(entry) == PathHandle.Type.REGULAR;
  }

  static List<String> names(String path) {
    return List.of(path.split(SEPARATOR, -1));
  }

  /// Returns an entry's path for a message.
  static String text(String path) {
    return UserText.oneLine(new String(path.replace(SEPARATOR, "/").getBytes(ISO_8859_1), UTF_8));
  }

  /// Takes the next entry; null at the end.
  @Nullable RoundEntry next() throws IOException {
    var next = peek();
    ahead = null;
    return next;
  }

  /// Takes the next entry if it comes before the path.
  @Nullable RoundEntry nextBefore(String path) throws IOException {
    var next = peek();
    return next != null && next.getPath().compareTo(path) < 0 ? next() : null;
  }

  /// Takes the entry with the path if there is one, and skips all entries before it.
  @Nullable RoundEntry find(String path) throws IOException {
    while (nextBefore(path) != null) {
      // The condition skips an entry.
    }
    var next = peek();
    return next != null && next.getPath().equals(path) ? next() : null;
  }

  private @Nullable RoundEntry peek() throws IOException {
    if (ahead == null && !hasEnded) {
      var record = in.next();
      hasEnded = record.hasEnd();
      ahead = hasEnded ? null : record.getEntry();
    }
    return ahead;
  }

  @Override
  public void close() throws IOException {
    in.close();
  }
}
