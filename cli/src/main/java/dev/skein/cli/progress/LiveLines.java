package dev.skein.cli.progress;

import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.TerminalOutput;
import dev.skein.common.text.UserText;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Lines of progress: on a terminal they are redrawn in place, and elsewhere each change is a new
/// line.
public final class LiveLines {
  private final CommandContext context;
  private final Map<String, String> shown = new HashMap<>();
  private int drawn;

  public LiveLines(CommandContext context) {
    this.context = context;
  }

  /// Shows the present lines, given in order by their subjects.
  public void show(Map<String, String> lines) {
    if (context.terminal()) {
      redraw(fitting(List.copyOf(lines.values())));
    } else {
      lines.forEach((subject, line) -> {
        if (!line.equals(shown.put(subject, line))) {
          context.printOneLine(line);
        }
      });
    }
    context.out().flush();
  }

  /// Whether so many lines can all be shown.
  public boolean fit(int count) {
    return !context.terminal() || count < context.rows();
  }

  /// The cursor can't return to a line that has left the screen.
  private List<String> fitting(List<String> lines) {
    if (fit(lines.size())) {
      return lines;
    }
    var first = new ArrayList<>(lines.subList(0, context.rows() - 2));
    first.add("and " + (lines.size() - first.size()) + " more");
    return first;
  }

  private void redraw(Collection<String> lines) {
    StringBuilder text = new StringBuilder();
    if (drawn > 0) {
      text.append("\u001b[").append(drawn).append('A');
    }
    for (String line : lines) {
      String fitting = UserText.shortened(UserText.oneLine(line), context.columns());
      text.append("\r\u001b[K").append(fitting).append('\n');
    }
    // Clear the lines left from a longer view.
    text.append("\u001b[J");
    drawn = lines.size();
    TerminalOutput.draw(context.out(), text.toString());
  }
}
