package dev.skein.host.process;

import java.io.FileInputStream;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Reads words and numbers from a file of `/proc` or of a cgroup, from its start onwards. Counters
/// are read all day, and the JDK's readers make 25 KB of garbage for each file. Not thread-safe.
public final class KernelText {
  private static final int BUFFER_BYTES = 4096;

  /// The last reader's buffer, unless another reader has taken it.
  private static final AtomicReference<byte @Nullable []> SPARE = new AtomicReference<>();

  private final String text;
  private int at;

  public KernelText(String text) {
    this.text = text;
  }

  /// Reads a whole file. The text is empty if the file does not exist.
  public static KernelText read(String file) throws IOException {
    return new KernelText(contents(file));
  }

  /// Works like [#read], and returns the plain text.
  public static String contents(String file) throws IOException {
    var spare = SPARE.getAndSet(null);
    var buffer = spare == null ? new byte[BUFFER_BYTES] : spare;
    try (var in = new FileInputStream(file)) {
      var length = 0;
      for (int count; (count = in.read(buffer, length, buffer.length - length)) >= 0; ) {
        length += count;
        if (length == buffer.length) {
          buffer = Arrays.copyOf(buffer, 2 * length);
        }
      }
      return new String(buffer, 0, length, StandardCharsets.ISO_8859_1);
    } catch (FileNotFoundException e) {
      // A file in a directory that this user may not search is not missing.
      if (!Files.notExists(Path.of(file))) {
        throw e;
      }
      return "";
    } finally {
      SPARE.set(buffer);
    }
  }

  /// Whether any text is left.
  public boolean hasMore() {
    return at < text.length();
  }

  /// Moves to the start of the next line, or to the end.
  public void nextLine() {
    var end = text.indexOf('\n', at);
    at = end < 0 ? text.length() : end + 1;
  }

  /// The number after a label, in the next line that begins with it.
  public OptionalLong after(String label) {
    for (; hasMore(); nextLine()) {
      if (text.startsWith(label, at)) {
        at += label.length();
        return OptionalLong.of(number(0));
      }
    }
    return OptionalLong.empty();
  }

  /// The line's next word after some others; empty at the line's end. Spaces and colons separate.
  public String word(int skipped) {
    var start = pass(skipped);
    return text.substring(start, at);
  }

  /// Works like [#word], for a number; 0 at the line's end.
  public long number(int skipped) {
    var start = pass(skipped);
    return start == at ? 0 : Long.parseLong(text, start, at, 10);
  }

  /// Moves behind a word, and returns its start.
  private int pass(int skipped) {
    var start = at;
    for (var i = 0; i <= skipped; i++) {
      while (hasMore() && isSeparator(text.charAt(at))) {
        at++;
      }
      start = at;
      while (hasMore() && !isSeparator(text.charAt(at)) && text.charAt(at) != '\n') {
        at++;
      }
    }
    return start;
  }

  private static boolean isSeparator(char letter) {
    return letter == ' ' || letter == ':';
  }
}
