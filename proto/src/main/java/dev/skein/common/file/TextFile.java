package dev.skein.common.file;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_32BE;
import static java.nio.charset.StandardCharsets.UTF_32LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/// Reads the files that people write, as their editors and shells save them: in UTF-8, or in the
/// Unicode encoding that a byte order mark names, and with any line ends.
///
/// Every failure is an [IOException] that names the file and never quotes its content.
public final class TextFile {
  /// Maximum size of a file whose reader names no other limit.
  public static final int BYTES_MAX = 1 << 20;

  private static final String MARK = "\uFEFF";

  /// The mark of UTF-32LE begins with that of UTF-16LE, so it comes first.
  private static final List<Charset> MARKED =
      List.of(UTF_8, UTF_32LE, UTF_32BE, UTF_16LE, UTF_16BE);

  private TextFile() {}

  /// The text of a file of at most [#BYTES_MAX], without a byte order mark. Lines end in `\n`.
  public static String read(Path file) throws IOException {
    return read(file, BYTES_MAX);
  }

  /// As [#read(Path)], with another limit.
  public static String read(Path file, int bytesMax) throws IOException {
    return decoded(bytes(file, bytesMax), file.toString());
  }

  /// As [#read(Path)], for a stream such as standard input, which errors call `name`.
  public static String read(InputStream in, String name) throws IOException {
    return decoded(limited(in.readNBytes(BYTES_MAX + 1), name, BYTES_MAX), name);
  }

  private static String decoded(byte[] unmarked, String file) throws IOException {
    var bytes = ByteBuffer.wrap(unmarked);
    var chars = CharBuffer.allocate(bytes.remaining());
    var result = UTF_8.newDecoder().decode(bytes, chars, true);
    var text = chars.flip().toString().replace("\r\n", "\n").replace('\r', '\n');
    if (text.indexOf(0) >= 0) {
      throw new IOException(file + " has null characters: save it as UTF-8");
    }
    if (result.isError()) {
      throw new IOException(
          "%s: line %d is not UTF-8: save it as UTF-8"
              .formatted(file, (text + "?").lines().count()));
    }
    // Files that were joined with `cat` have a mark where each of them began.
    return text.replace("\n" + MARK, "\n");
  }

  /// The [unmarked][#unmarked] content of a file that may also be binary, such as a certificate.
  public static byte[] bytes(Path file, int bytesMax) throws IOException {
    return limited(firstBytes(file, bytesMax + 1), file.toString(), bytesMax);
  }

  private static byte[] limited(byte[] bytes, String file, int bytesMax) throws IOException {
    if (bytes.length > bytesMax) {
      throw new IOException("%s is longer than %d bytes".formatted(file, bytesMax));
    }
    return unmarked(bytes);
  }

  /// A file's first bytes, unchanged. The file may be a pipe, or a device without end.
  public static byte[] firstBytes(Path file, int count) throws IOException {
    try (var in = Files.newInputStream(file)) {
      return in.readNBytes(count);
    } catch (FileSystemException e) {
      throw e;
    } catch (IOException e) {
      throw new IOException(file + ": " + e.getMessage(), e);
    }
  }

  /// Text that begins with a byte order mark, as UTF-8 without the mark. Other bytes stay as they
  /// are, also if they only happen to begin like a mark.
  public static byte[] unmarked(byte[] bytes) {
    for (var charset : MARKED) {
      var mark = MARK.getBytes(charset);
      if (bytes.length >= mark.length
          && Arrays.equals(bytes, 0, mark.length, mark, 0, mark.length)) {
        if (charset.equals(UTF_8)) {
          return Arrays.copyOfRange(bytes, mark.length, bytes.length);
        }
        try {
          var rest = ByteBuffer.wrap(bytes, mark.length, bytes.length - mark.length);
          return charset.newDecoder().decode(rest).toString().getBytes(UTF_8);
        } catch (CharacterCodingException e) {
          return bytes;
        }
      }
    }
    return bytes;
  }
}
