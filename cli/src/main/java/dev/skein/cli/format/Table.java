package dev.skein.cli.format;

import java.util.ArrayList;
import java.util.List;

/// Aligns tab-separated cells in columns, as in Docker's tables: each column but the last is at
/// least ten characters wide, and three wider than its longest cell.
public final class Table {
  private static final int WIDTH_MIN = 10;
  private static final int PADDING = 3;

  private Table() {}

  /// The lines with spaces instead of tabs, each ending in a newline.
  public static String align(List<String> lines) {
    List<String[]> rows = new ArrayList<>(lines.size());
    int columns = 0;
    for (String line : lines) {
      String[] cells = line.split("\t", -1);
      rows.add(cells);
      columns = Math.max(columns, cells.length);
    }
    int[] widths = new int[columns];
    for (String[] cells : rows) {
      for (int i = 0; i < cells.length - 1; i++) {
        widths[i] = Math.max(widths[i], Math.max(WIDTH_MIN, width(cells[i]) + PADDING));
      }
    }
    StringBuilder out = new StringBuilder();
    for (String[] cells : rows) {
      for (int i = 0; i < cells.length; i++) {
        out.append(cells[i]);
        if (i < cells.length - 1) {
          out.repeat(' ', widths[i] - width(cells[i]));
        }
      }
      out.append('\n');
    }
    return out.toString();
  }

  private static int width(String cell) {
    return cell.codePointCount(0, cell.length());
  }
}
