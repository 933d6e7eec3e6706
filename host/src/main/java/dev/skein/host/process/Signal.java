package dev.skein.host.process;

import dev.skein.common.text.LetterCase;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A signal by its Linux number on x86-64 and arm64.
///
/// @param number 1 to 64
public record Signal(int number) {

  /// In the order of their numbers, from 1.
  private static final List<String> NAMES =
      List.of(
          "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2",
          "PIPE", "ALRM", "TERM", "STKFLT", "CHLD", "CONT", "STOP", "TSTP", "TTIN", "TTOU", "URG",
          "XCPU", "XFSZ", "VTALRM", "PROF", "WINCH", "IO", "PWR", "SYS");

  private static final int MAX_NUMBER = 64;

  /// The first real-time signal for programs (signal(7)); the C library reserves the ones before.
  private static final int RTMIN = 34;

  /// `RTMIN+3`, which stops containers with systemd, or `RTMAX-1`.
  private static final Pattern REAL_TIME =
      Pattern.compile("RT(?:MIN(?:\\+([1-9]|[12][0-9]|30))?|(MAX)(?:-([1-9]|[12][0-9]|30))?)");

  /// Asks a program to end.
  public static final Signal TERM = new Signal(15);

  /// Ends a process at once.
  public static final Signal KILL = new Signal(9);

  /// Suspends a process until [#CONT].
  public static final Signal STOP = new Signal(19);

  /// Resumes a suspended process.
  public static final Signal CONT = new Signal(18);

  /// Checks the range.
  public Signal {
    if (number < 1 || number > MAX_NUMBER) {
      throw new IllegalArgumentException(
          "signal number " + number + " is not between 1 and " + MAX_NUMBER);
    }
  }

  /// Parses `SIGTERM`, `term`, `SIGRTMIN+3` or `15`. Throws [IllegalArgumentException] for other
  /// text.
  public static Signal parse(String text) {
    var name = LetterCase.upper(text.strip());
    var bare = name.startsWith("SIG") ? name.substring(3) : name;
    if (NAMES.contains(bare)) {
      return new Signal(NAMES.indexOf(bare) + 1);
    }
    var realTime = REAL_TIME.matcher(bare);
    if (realTime.matches()) {
      return new Signal(
          realTime.group(2) == null
              ? RTMIN + offset(realTime.group(1))
              : MAX_NUMBER - offset(realTime.group(3)));
    }
    if (name.matches("[0-9]{1,2}")) {
      return new Signal(Integer.parseInt(name));
    }
    throw new IllegalArgumentException(
        "unknown signal \"" + text + "\": use a name such as SIGTERM or a number from 1 to 64");
  }

  private static int offset(@Nullable String digits) {
    return digits == null ? 0 : Integer.parseInt(digits);
  }

  /// The name, for example `SIGTERM`, or `SIG33` for a signal without a name.
  public String name() {
    if (number >= RTMIN) {
      return number == RTMIN ? "SIGRTMIN" : "SIGRTMIN+" + (number - RTMIN);
    }
    return "SIG" + (number <= NAMES.size() ? NAMES.get(number - 1) : Integer.toString(number));
  }
}
