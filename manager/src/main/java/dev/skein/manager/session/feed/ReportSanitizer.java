package dev.skein.manager.session.feed;

import com.google.errorprone.annotations.FormatMethod;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Timestamp;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Validates and limits the values in nodes' reports.
///
/// Texts are truncated, numbers clamped, and malformed or surplus list items dropped, so that one
/// bad value hides nothing else. Only fields known to this version are copied: every manager must
/// be able to read the log. [#remarks] lists the changes. Use a new instance per message; not
/// thread-safe.
public final class ReportSanitizer {
  /// Maximum characters of a host name or an address: the longest DNS name.
  public static final int HOSTNAME_CHARS = 253;

  /// Maximum characters of a short word, for example an architecture, a version or an id.
  public static final int WORD_CHARS = 256;

  /// Maximum characters of a text for people.
  public static final int TEXT_CHARS = 4_096;

  /// Maximum items of a list, for example of generic resources.
  public static final int ITEMS = 1_024;

  /// Maximum serialized bytes of a list.
  public static final int LIST_BYTES = 64 << 10;

  /// Maximum bytes, nanoseconds or connections in one value. The sum over all nodes fits into 63
  /// bits.
  public static final long AMOUNT = 1L << 49;

  private static final int REMARKS = 8;
  private static final int PORT = 65_535;

  /// Nodes reach their tasks by link-local addresses.
  private static final Pattern TASK_ADDR = Pattern.compile("169\\.254(\\.[0-9]{1,3}){2}");

  // Protobuf timestamps cover the years 1 to 9999.
  private static final long SECONDS_MIN = -62_135_596_800L;
  private static final long SECONDS_MAX = 253_402_300_799L;
  private static final int NANOS = 1_000_000_000;

  private final List<String> remarks = new ArrayList<>();

  /// Describes for the log everything that was truncated, changed or dropped. May be empty.
  public String remarks() {
    return String.join("; ", remarks);
  }

  /// Records a change for [#remarks].
  @FormatMethod
  public void remark(String format, Object... values) {
    if (remarks.size() < REMARKS) {
      remarks.add(format.formatted(values));
    }
  }

  // ---- Ports and times

  /// Returns the valid, distinct ports.
  public List<PortConfig> ports(List<PortConfig> told) {
    return some("ports", told, ReportSanitizer::port, port -> port);
  }

  private static @Nullable PortConfig port(PortConfig told) {
    return isPort(told.getTargetPort())
            && isPort(told.getPublishedPort())
            && (told.getName().isEmpty() || isWord(told.getName()))
            && told.getProtocol() != Protocol.UNRECOGNIZED
            && told.getPublishMode() != PublishMode.UNRECOGNIZED
        ? PortConfig.newBuilder()
            .setName(told.getName())
            .setProtocol(told.getProtocol())
            .setTargetPort(told.getTargetPort())
            .setPublishedPort(told.getPublishedPort())
            .setPublishMode(told.getPublishMode())
            .setTaskAddr(TASK_ADDR.matcher(told.getTaskAddr()).matches() ? told.getTaskAddr() : "")
            .setHostAddr(Ports.address(told).isPresent() ? told.getHostAddr() : "")
            .build()
        : null;
  }

  private static boolean isPort(int number) {
    return number >= 0 && number <= PORT;
  }

  /// Whether Java can represent the time.
  public static boolean isTime(Timestamp told) {
    return told.getSeconds() >= SECONDS_MIN
        && told.getSeconds() <= SECONDS_MAX
        && told.getNanos() >= 0
        && told.getNanos() < NANOS;
  }

  // ---- Values

  /// Returns the value, clamped to the range from 0 to [#AMOUNT].
  public long amount(String what, long told) {
    if (told >= 0 && told <= AMOUNT) {
      return told;
    }
    remark("%s: %d", what, told);
    return Math.clamp(told, 0, AMOUNT);
  }

  /// The valid items with distinct keys, up to the limits of a list.
  ///
  /// @param take returns the item as copied, or null to drop it
  public <T extends MessageLite> List<T> some(
      String what, List<T> told, Function<T, @Nullable T> take, Function<T, Object> key) {
    var taken = new ArrayList<T>(Math.min(told.size(), ITEMS));
    var keys = new HashSet<Object>();
    var bytes = 0;
    for (var each : told) {
      if (taken.size() == ITEMS) {
        break;
      }
      var item = take.apply(each);
      var size = item == null ? 0 : item.getSerializedSize();
      if (item != null && bytes + size <= LIST_BYTES && keys.add(key.apply(item))) {
        taken.add(item);
        bytes += size;
      }
    }
    remarkLeft(what, told.size() - taken.size(), told.size());
    return taken;
  }

  /// Records that items of a list were dropped, if any were.
  public void remarkLeft(String what, int left, int of) {
    if (left > 0) {
      remark("%d of %d %s left out", left, of, what);
    }
  }

  /// Whether the text is non-empty, short enough and printable.
  public static boolean isWord(String told) {
    return !told.isEmpty() && told.length() <= WORD_CHARS && isPrintable(told, false);
  }

  /// A single-line text, truncated at the limit.
  public String line(String what, String told, int charsMax) {
    return printable(what, cut(what, told, charsMax), false);
  }

  /// A text that may have several lines, truncated at the limit.
  public String text(String what, String told, int charsMax) {
    return printable(what, cut(what, told, charsMax), true);
  }

  private String cut(String what, String told, int charsMax) {
    if (told.length() <= charsMax) {
      return told;
    }
    remark("%s of %d characters, cut off at %d", what, told.length(), charsMax);
    // Half a surrogate pair can't be encoded: the log would never match the wanted text.
    var end = Character.isHighSurrogate(told.charAt(charsMax - 1)) ? charsMax - 1 : charsMax;
    return told.substring(0, end);
  }

  private String printable(String what, String told, boolean lines) {
    if (isPrintable(told, lines)) {
      return told;
    }
    remark("%s with control characters", what);
    var clean = new StringBuilder(told);
    for (var i = 0; i < clean.length(); i++) {
      if (isControlChar(clean.charAt(i), lines)) {
        clean.setCharAt(i, '\uFFFD');
      }
    }
    return clean.toString();
  }

  /// Returns whether the text has no control characters.
  ///
  /// @param lines whether line breaks and tabs are allowed
  public static boolean isPrintable(String text, boolean lines) {
    for (var i = 0; i < text.length(); i++) {
      if (isControlChar(text.charAt(i), lines)) {
        return false;
      }
    }
    return true;
  }

  /// Whether a terminal would interpret the character or reorder the text after it.
  private static boolean isControlChar(char c, boolean lines) {
    return (Character.isISOControl(c) && !(lines && (c == '\n' || c == '\t')))
        || (c >= '\u2028' && c <= '\u202E')
        || (c >= '\u2066' && c <= '\u2069');
  }
}
