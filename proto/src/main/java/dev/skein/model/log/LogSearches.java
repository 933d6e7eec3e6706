package dev.skein.model.log;

import static java.util.Objects.requireNonNull;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.LogOrigin;
import dev.skein.proto.v1.LogPattern;
import dev.skein.proto.v1.LogSearch;

/// The rules of a search in logs, on which the leader and the nodes agree.
public final class LogSearches {

  /// The most characters of a pattern.
  static final int PATTERN_CHARS_MAX = 1_000;

  /// The most instructions of a compiled pattern; a match may run all of them for each character.
  private static final int INSTRUCTIONS_MAX = 2_000;

  /// The most instructions that a pattern may seem to have before it is compiled.
  private static final double ESTIMATE_MAX = 500_000;

  /// Commands print this much of a task's id.
  private static final int TASK_PREFIX_MIN = 12;

  /// A counted repetition, with the end of a group or a quotation before it if there is one.
  private static final Pattern REPETITION = Pattern.compile("(\\)|\\\\E)?\\{(?:\\d+,)?(\\d+),?\\}");

  /// RE2/J never returns if it must fold the case of one of these old Cyrillic letters.
  private static final int UNFOLDABLE_MIN = 0x1C80;

  private static final int UNFOLDABLE_MAX = 0x1C88;
  private static final Pattern CASE_FLAG = Pattern.compile("\\(\\?[a-zA-Z]*i");

  /// One character of a pattern: by its number, or as it is, or escaped.
  private static final Pattern CHARACTER =
      Pattern.compile("(?s)\\\\x\\{0*([0-9A-Fa-f]{1,6})\\}|\\\\?(.)");

  private LogSearches() {}

  /// Compiles a pattern, whose matches take linear time.
  ///
  /// @throws IllegalArgumentException for an invalid pattern, or one beyond the limits
  public static Pattern compile(LogPattern asked) {
    var text = asked.getText();
    if (text.length() > PATTERN_CHARS_MAX) {
      throw new IllegalArgumentException(
          "the pattern has %d characters; the limit is %d"
              .formatted(text.length(), PATTERN_CHARS_MAX));
    }
    if ((asked.getIgnoreCase() || CASE_FLAG.matcher(text).find()) && hasUnfoldable(text)) {
      throw new IllegalArgumentException(
          "the pattern can't ignore case, because it includes one of U+1C80 to U+1C88");
    }
    try {
      if (estimatedSize(text) <= ESTIMATE_MAX) {
        var pattern = Pattern.compile(text, asked.getIgnoreCase() ? Pattern.CASE_INSENSITIVE : 0);
        if (pattern.programSize() <= INSTRUCTIONS_MAX) {
          return pattern;
        }
      }
    } catch (PatternSyntaxException e) {
      throw new IllegalArgumentException(
          "the pattern \"%s\" is no RE2 expression: %s"
              .formatted(UserText.oneLine(text), e.getDescription()),
          e);
    }
    throw new IllegalArgumentException(
        "the pattern repeats too much: use * or + in place of large counts");
  }

  /// Whether a pattern names an unfoldable letter, or may have a range around one.
  private static boolean hasUnfoldable(String text) {
    var afterBracket = false;
    var last = 0;
    var beforeLast = 0;
    for (var each = CHARACTER.matcher(text); each.find(); ) {
      var number = each.group(1);
      var high =
          number == null
              ? requireNonNull(each.group(2)).codePointAt(0)
              : Integer.parseInt(number, 16);
      var low = afterBracket && last == '-' ? Math.min(beforeLast, high) : high;
      if (low <= UNFOLDABLE_MAX && high >= UNFOLDABLE_MIN) {
        return true;
      }
      afterBracket |= high == '[';
      beforeLast = last;
      last = high;
    }
    return false;
  }

  /// RE2/J expands nested repetitions without a limit, so `((a{999}){999}){999}` would use up the
  /// memory. This bound assumes that all repeated groups are nested.
  private static double estimatedSize(String text) {
    var groups = 1.0;
    var others = 1.0;
    for (var repetition = REPETITION.matcher(text); repetition.find(); ) {
      var count = Math.max(1, Double.parseDouble(repetition.group(2)));
      if (repetition.group(1) == null) {
        others = Math.max(others, count);
      } else {
        groups *= count;
      }
    }
    return groups * others * text.length();
  }

  /// Whether a search selects the log of a task.
  public static boolean selects(LogSearch search, LogOrigin origin) {
    var stack = search.getStack();
    return (stack.isEmpty() || stack.equals(origin.getStack()))
        && (search.getSourcesCount() == 0
            || search.getSourcesList().stream().anyMatch(source -> names(source, stack, origin)));
  }

  /// Whether one source of a search names a task or its service.
  ///
  /// @param stack the search's, or ""
  public static boolean names(String source, String stack, LogOrigin origin) {
    return source.equals(origin.getServiceId())
        || source.equals(origin.getServiceName())
        || (!stack.isEmpty() && origin.getServiceName().equals(stack + "_" + source))
        || source.equals(origin.getTaskId())
        || (source.length() >= TASK_PREFIX_MIN && origin.getTaskId().startsWith(source));
  }

  /// The service's name with the slot, or with the node's id for a task without a slot.
  public static String taskName(String service, int slot, String nodeId) {
    return service + "." + (slot == 0 ? nodeId : Integer.toUnsignedString(slot));
  }
}
