package dev.skein.system.docs;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Stream;

/// Updates the rows of a page's tables that begin with a name in backticks. The code gives each row
/// its first cells. The page keeps the other cells, and the order of the rows.
final class TableRows {
  /// Fills the cells of a new row that somebody must write.
  static final String UNWRITTEN = "UNWRITTEN";

  private TableRows() {}

  /// Removes the rows that `rows` lacks, and adds each new row after its predecessor in `rows`.
  static String update(String page, List<List<String>> rows) {
    var names = rows.stream().map(List::getFirst).toList();
    var lines = new ArrayList<>(page.lines().toList());
    lines.removeIf(line -> line.startsWith("| `") && !names.contains(cells(line).getFirst()));
    var at = indexOf(lines, "|---");
    for (var row : rows) {
      var found = indexOf(lines, "| " + row.getFirst() + " |");
      if (found < 0) {
        found = at + 1;
        lines.add(found, line(Collections.nCopies(cells(lines.get(at)).size(), UNWRITTEN)));
      }
      at = found;
      var kept = cells(lines.get(at)).stream().skip(row.size());
      lines.set(at, line(Stream.concat(row.stream(), kept).toList()));
    }
    return String.join("\n", lines) + "\n";
  }

  static String line(List<String> cells) {
    var line = new StringBuilder("|");
    cells.forEach(
        cell -> line.append(cell.isEmpty() ? " |" : " " + cell.replace("|", "\\|") + " |"));
    return line.toString();
  }

  private static List<String> cells(String line) {
    return Stream.of(line.substring(1, line.lastIndexOf('|')).split("(?<!\\\\)\\|", -1))
        .map(cell -> cell.strip().replace("\\|", "|"))
        .toList();
  }

  private static int indexOf(List<String> lines, String beginning) {
    return lines.stream().map(line -> line.startsWith(beginning)).toList().indexOf(true);
  }
}
