package dev.skein.ingress.requestlog;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.time.Instant;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Encodes a request as a line of [RequestLogFormat]. An event loop reuses one instance, so that a
/// line allocates nothing. The time stays a number until the line is written. Not thread-safe.
public final class RequestLine {
  /// Longer values are truncated. Even if each character is escaped, the values that a client
  /// chooses fit into [RequestLogFormat#LINE_BYTES_MAX].
  static final int VALUE_LENGTH_MAX = 1024;

  private static final int ESCAPE_BYTES = 6;
  private static final int NUMBER_BYTES_MAX = 24;
  private static final byte[] HEX = ascii("0123456789abcdef");
  private static final byte[] NULL = ascii("null");
  private static final byte[] ELLIPSIS = ascii("...");
  private static final byte[] END = ascii("}\n");

  /// The fields after `time`, in the order of a line.
  public enum Field {
    CLIENT("client"),
    SCHEME("scheme"),
    METHOD("method"),
    HOST("host"),
    PATH("path"),
    STATUS("status"),
    BYTES("bytes"),
    DURATION("duration_ms"),
    ROUTE("route"),
    SERVICE("service"),
    STACK("stack"),
    TASK("task"),
    CAUSE("cause"),
    DETAIL("detail"),
    USER_AGENT("user_agent"),
    REQUEST_ID("request_id"),
    COMMIT("commit");

    /// With its punctuation.
    @SuppressWarnings("ImmutableEnumChecker") // It is only copied.
    private final byte[] key;

    Field(String name) {
      key = (",\"" + name + "\":").getBytes(US_ASCII);
    }
  }

  LogDestination destination = new LogDestination("", false);
  long micros;

  /// The line from the quote that ends its time.
  byte[] bytes = new byte[2048];

  int length;

  /// Discards the previous line.
  public void begin(LogDestination to, Instant time) {
    destination = to;
    micros = RequestLogFormat.micros(time);
    bytes[0] = '"';
    length = 1;
  }

  /// Adds a string, or JSON's null.
  public void text(Field field, @Nullable String value) {
    append(field.key);
    if (value == null) {
      append(NULL);
      return;
    }
    int count = Math.min(value.length(), VALUE_LENGTH_MAX);
    reserve(count * ESCAPE_BYTES + ELLIPSIS.length + 2);
    var out = bytes;
    int at = length;
    out[at++] = '"';
    for (int i = 0; i < count; i++) {
      char c = value.charAt(i);
      if (c >= ' ' && c <= '~' && c != '"' && c != '\\') {
        out[at++] = (byte) c;
      } else {
        at = escape(c, at);
      }
    }
    length = at;
    if (count < value.length()) {
      append(ELLIPSIS);
    }
    bytes[length++] = '"';
  }

  private int escape(char c, int from) {
    int at = from;
    bytes[at++] = '\\';
    if (c == '"' || c == '\\') {
      bytes[at++] = (byte) c;
      return at;
    }
    bytes[at++] = 'u';
    for (int shift = 12; shift >= 0; shift -= 4) {
      bytes[at++] = HEX[(c >> shift) & 0xF];
    }
    return at;
  }

  /// Adds a number that is not negative.
  public void number(Field field, long value) {
    append(field.key);
    reserve(NUMBER_BYTES_MAX);
    int digits = 1;
    for (long rest = value; rest >= 10; rest /= 10) {
      digits++;
    }
    length = writeDigits(value, digits, bytes, length);
  }

  /// Adds a duration in milliseconds, with three decimals.
  public void millis(Field field, long nanos) {
    long rounded = Math.max(0, (nanos + 500) / 1_000);
    number(field, rounded / 1_000);
    bytes[length++] = '.';
    length = writeDigits(rounded % 1_000, 3, bytes, length);
  }

  /// Completes the line.
  public void end() {
    append(END);
  }

  /// The line without its newline.
  @Override
  public String toString() {
    return RequestLogFormat.TIME_PREFIX
        + RequestLogFormat.time(RequestLogFormat.instant(micros))
        + new String(bytes, 0, length, US_ASCII).stripTrailing();
  }

  /// Writes a number with leading zeros, and returns the offset after it.
  static int writeDigits(long value, int digits, byte[] out, int offset) {
    long rest = value;
    for (int i = offset + digits - 1; i >= offset; i--, rest /= 10) {
      out[i] = (byte) ('0' + rest % 10);
    }
    return offset + digits;
  }

  private void append(byte[] text) {
    reserve(text.length);
    System.arraycopy(text, 0, bytes, length, text.length);
    length += text.length;
  }

  private void reserve(int more) {
    if (length + more > bytes.length) {
      bytes = Arrays.copyOf(bytes, Math.max(2 * bytes.length, length + more));
    }
  }

  private static byte[] ascii(String text) {
    return text.getBytes(US_ASCII);
  }
}
