package dev.skein.system.docs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// A command of a manual's page, with the output that the page shows for it.
///
/// @param line the command's line in the page, from 1
/// @param machine the name in its prompt `NAME#`, or `$`
/// @param shown the output's lines, where `…` stands for any text
public record Transcript(int line, String machine, String command, List<String> shown) {

  private static final Pattern PROMPT = Pattern.compile("(\\w+#|\\$) (.+)");
  private static final String FENCE = "```";

  /// The commands of a page. All its code blocks must be of the kind `console`, so that no command
  /// is overlooked. A command goes on after a backslash, and to the end of a here-document `EOF`.
  public static List<Transcript> read(Path page) throws IOException {
    return of(Files.readAllLines(page));
  }

  static List<Transcript> of(List<String> page) {
    var found = new ArrayList<Transcript>();
    for (var i = 0; i < page.size(); i++) {
      var text = page.get(i);
      if (text.equals(FENCE + "console")) {
        var end = i + page.subList(i, page.size()).indexOf(FENCE);
        if (end < i) {
          throw new IllegalArgumentException("line %d: the block has no end".formatted(i + 1));
        }
        found.addAll(block(page, i + 1, end));
        i = end;
      } else if (text.matches("( {4}|\t|\\s*(```|~~~)).*")) {
        throw new IllegalArgumentException(
            "line %d: code outside a ```console block would not be run".formatted(i + 1));
      }
    }
    return found;
  }

  private static List<Transcript> block(List<String> page, int from, int to) {
    var found = new ArrayList<Transcript>();
    var next = from;
    while (next < to) {
      var line = next + 1;
      var prompt = PROMPT.matcher(page.get(next++));
      if (!prompt.matches()) {
        throw new IllegalArgumentException("line %d: a prompt is missing".formatted(line));
      }
      var command = prompt.group(2);
      while (next < to && isUnfinished(command)) {
        command += "\n" + page.get(next++);
      }
      var output = next;
      while (next < to && !PROMPT.matcher(page.get(next)).matches()) {
        next++;
      }
      var machine = prompt.group(1).replace("#", "");
      found.add(new Transcript(line, machine, command, page.subList(output, next)));
    }
    return found;
  }

  private static boolean isUnfinished(String command) {
    return command.endsWith("\\") || (command.contains("<<'EOF'") && !command.endsWith("\nEOF"));
  }

  /// Whether the page shows this output. Blank lines and the width of blanks don't count. A line
  /// that is only `…` stands for any number of lines, but not for a warning.
  public boolean shows(String output) {
    var pattern = new StringBuilder();
    for (var each : tidy(String.join("\n", shown)).lines().toList()) {
      pattern.append(
          each.equals("…")
              ? "(?:(?!(?i:warning)).*\n)*"
              : Arrays.stream(each.split("…", -1))
                  .map(Pattern::quote)
                  .collect(Collectors.joining(".*", "", "\n")));
    }
    return tidy(output).matches(pattern.toString());
  }

  private static String tidy(String text) {
    return text.lines()
        .filter(each -> !each.isBlank())
        .map(each -> each.strip().replaceAll("\\s+", " ") + "\n")
        .collect(Collectors.joining());
  }

  @Override
  public String toString() {
    return "line %d: %s %s".formatted(line, machine.equals("$") ? "$" : machine + "#", command);
  }
}
