package dev.skein.cli.daemon;

import dev.skein.common.text.UserText;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.ZoneId;
import java.util.logging.Formatter;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/// The format of the daemon's log. Each event is one line, whatever its message quotes, and only
/// the indented lines of a stack trace follow it.
final class LogFormatter extends Formatter {
  /// Makes this the format of the process's log.
  static void install() {
    for (var handler : Logger.getLogger("").getHandlers()) {
      handler.setFormatter(new LogFormatter());
    }
  }

  @Override
  public String format(LogRecord event) {
    var line =
        "%1$tFT%1$tT.%1$tL%1$tz %2$s %3$s\n"
            .formatted(
                event.getInstant().atZone(ZoneId.systemDefault()),
                event.getLevel().getName(),
                UserText.oneLine(String.valueOf(formatMessage(event))));
    if (event.getThrown() == null) {
      return line;
    }
    var trace = new StringWriter();
    event.getThrown().printStackTrace(new PrintWriter(trace));
    return line + UserText.lines(trace.toString()).indent(2);
  }
}
