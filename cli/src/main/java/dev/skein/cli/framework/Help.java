package dev.skein.cli.framework;

import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Section;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Help.Column;
import picocli.CommandLine.Help.Column.Overflow;
import picocli.CommandLine.Help.TextTable;

/// The commands' help in Docker's layout. picocli aligns and wraps it.
public final class Help {
  private static final int WIDTH = 90;
  private static final int COLUMN_MAX = 40;

  private Help() {}

  public static String usage(List<String> path, Leaf leaf) {
    return "Usage:  " + (String.join(" ", path) + " " + leaf.usage()).strip();
  }

  /// The help of a group without options, with its commands in one list.
  public static String group(List<String> path, Group group) {
    return group(path, group, List.of(new Section("Commands", group.entries())), List.of());
  }

  /// The help of a group whose commands are divided into `sections`.
  public static String group(
      List<String> path, Group group, List<Section> sections, List<Flag> flags) {
    StringBuilder out = new StringBuilder();
    out.append("Usage:  ").append(String.join(" ", path));
    out.append(flags.isEmpty() ? " COMMAND\n\n" : " [OPTIONS] COMMAND\n\n");
    out.append(group.description()).append('\n');
    int longest = 0;
    for (Entry entry : group.entries()) {
      longest = Math.max(longest, entry.name().length());
    }
    for (Section section : sections) {
      out.append('\n').append(section.heading()).append(":\n");
      List<String[]> rows = new ArrayList<>();
      for (Entry entry : section.entries()) {
        rows.add(new String[] {entry.name(), entry.summary()});
      }
      columns(rows, longest, out);
    }
    options("Options", flags, out);
    if (!flags.isEmpty()) {
      out.append(
          """

          Environment:
            SKEIN_HOST        Daemon to connect to, when --host and --context are not given
            SKEIN_CONTEXT     Context to use, when no host is given
            SKEIN_CERT_PATH   Directory with ca.pem, cert.pem and key.pem for tcp:// hosts
            SKEIN_TOKEN       API token; also supplies the manager addresses if no host is given
            SKEIN_TOKEN_FILE  File containing an API token

          Exit codes:
            0    Success
            1    The daemon rejected the request, or the operation failed
            2    Invalid command line
            124  The response was lost; the operation may have succeeded
            125  The daemon is unreachable
          """);
    }
    out.append("\nRun '").append(String.join(" ", path));
    out.append(" COMMAND --help' for more information on a command.\n");
    return out.toString();
  }

  public static String leaf(List<String> path, Leaf leaf) {
    StringBuilder out = new StringBuilder();
    out.append(usage(path, leaf)).append("\n\n");
    TextTable text = table(new Column(WIDTH, 0, Overflow.WRAP));
    text.addRowValues(leaf.description());
    out.append(text);
    List<Flag> ungrouped = new ArrayList<>(leaf.flags());
    for (FlagGroup group : leaf.flagGroups()) {
      List<Flag> flags = group.select(ungrouped);
      options(group.heading(), flags, out);
      ungrouped.removeAll(flags);
    }
    options("Options", ungrouped, out);
    if (!leaf.examples().isEmpty()) {
      out.append("\nExamples:\n");
      leaf.examples().forEach(example -> out.append("  ").append(example).append('\n'));
    }
    return out.toString();
  }

  private static void options(String heading, List<Flag> flags, StringBuilder out) {
    if (flags.isEmpty()) {
      return;
    }
    out.append('\n').append(heading).append(":\n");
    List<String[]> rows = new ArrayList<>();
    for (Flag flag : flags) {
      String label =
          (flag.shorthand() == 0 ? "    " : "") + (flag.label() + " " + flag.type()).strip();
      rows.add(new String[] {label, description(flag)});
    }
    columns(rows, rows.stream().mapToInt(row -> row[0].length()).max().orElse(0), out);
  }

  /// An option's description, with its possible values and its default.
  public static String description(Flag flag) {
    StringBuilder text = new StringBuilder(flag.description());
    if (!flag.choices().isEmpty()) {
      text.append(" (").append(String.join(", ", flag.choices())).append(')');
    }
    if (!flag.fallback().isEmpty()) {
      text.append(" (default ").append(flag.fallback()).append(')');
    }
    return text.toString();
  }

  private static void columns(List<String[]> rows, int longest, StringBuilder out) {
    int left = Math.min(COLUMN_MAX, longest) + 2;
    TextTable table =
        table(new Column(left, 2, Overflow.SPAN), new Column(WIDTH - left, 3, Overflow.WRAP));
    rows.forEach(table::addRowValues);
    out.append(table);
  }

  private static TextTable table(Column... columns) {
    TextTable table = TextTable.forColumns(CommandLine.Help.defaultColorScheme(Ansi.OFF), columns);
    table.indentWrappedLines = 0;
    return table;
  }
}
