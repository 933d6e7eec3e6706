package dev.skein.system.parser;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A complete message that the mesh has sent. The texts have one character for each byte.
///
/// @param head the first line and the headers
record HttpMessage(String head, String body, String trailers) {
  private static final String TOKEN = "[-!#$%&'*+.^_`|~0-9A-Za-z]+";
  private static final Pattern FIRST_LINE =
      Pattern.compile(TOKEN + " [!-~]+ HTTP/1\\.\\d|HTTP/1\\.\\d \\d{3} [^\r\n]*");
  private static final Pattern HEADER = Pattern.compile(TOKEN + ": [^\r\n\0]*");
  private static final Pattern WITHOUT_BODY = Pattern.compile("HTTP/1\\.\\d (1\\d\\d|204|304) ");

  /// Reads messages by RFC 9112, without Netty and without tolerance: it fails for every message
  /// whose end two programs could see at different places.
  static final class Reader {
    private final StringBuilder input;
    private int at;

    /// @param input the bytes that have arrived; complete messages are removed from it
    Reader(StringBuilder input) {
      this.input = input;
    }

    /// The next message, or null if it is not complete.
    @Nullable HttpMessage next() {
      at = 0;
      try {
        var message = message();
        input.delete(0, at);
        return message;
      } catch (Incomplete _) {
        return null;
      }
    }

    private HttpMessage message() throws Incomplete {
      var first = line();
      assertThat(first).matches(FIRST_LINE);
      var headers = headers();
      var head = first + "\r\n" + headers;
      if (WITHOUT_BODY.matcher(first).lookingAt()) {
        return new HttpMessage(head, "", "");
      }
      var lengths = values(headers, "content-length: ");
      var codings = values(headers, "transfer-encoding: ");
      assertThat(lengths.size() + codings.size()).as("lengths in %s", head).isLessThan(2);
      if (codings.isEmpty()) {
        lengths.forEach(length -> assertThat(length).containsOnlyDigits());
        return new HttpMessage(
            head, bytes(lengths.isEmpty() ? 0 : Long.parseLong(lengths.getFirst())), "");
      }
      assertThat(codings).containsExactly("chunked");
      assertThat(first).contains("HTTP/1.1");
      var body = new StringBuilder();
      for (int size = chunkSize(); size > 0; size = chunkSize()) {
        body.append(bytes(size));
        assertThat(line()).isEmpty();
      }
      return new HttpMessage(head, body.toString(), headers());
    }

    private int chunkSize() throws Incomplete {
      return Integer.parseUnsignedInt(line(), 16);
    }

    private String headers() throws Incomplete {
      var headers = new StringBuilder();
      for (var line = line(); !line.isEmpty(); line = line()) {
        assertThat(line).matches(HEADER);
        headers.append(line).append("\r\n");
      }
      return headers.toString();
    }

    private static List<String> values(String headers, String name) {
      return headers
          .toLowerCase(Locale.ROOT)
          .lines()
          .filter(line -> line.startsWith(name))
          .map(line -> line.substring(name.length()))
          .toList();
    }

    private String line() throws Incomplete {
      var line = bytes(input.indexOf("\r\n", at) - (long) at);
      at += 2;
      return line;
    }

    private String bytes(long count) throws Incomplete {
      if (count < 0 || count > input.length() - at) {
        throw new Incomplete();
      }
      at += (int) count;
      return input.substring(at - (int) count, at);
    }
  }

  private static final class Incomplete extends Exception {
    Incomplete() {
      super(null, null, false, false);
    }
  }
}
