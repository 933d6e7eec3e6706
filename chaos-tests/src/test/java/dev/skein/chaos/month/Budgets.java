package dev.skein.chaos.month;

import dev.skein.chaos.month.MonthPlan.Day;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;

/// What each kind of event may cost, as the manual's table says.
public record Budgets(Map<EventKind, Budget> byKind) {

  /// The manual's page, from the top of the checkout.
  static final String PAGE = "docs/reference/failures.md";

  private static final Pattern ROW = Pattern.compile("\\| `([a-z-]+)` \\|[^|]+\\|(.*)\\|");
  private static final Pattern SECONDS = Pattern.compile("([0-9]{1,4}) s");

  /// What one kind of event may cost.
  ///
  /// @param seconds the time without an answer for each of [Check#SERVICES]
  /// @param lostSeconds the seconds of writes that may be lost if the event hits the volume's owner
  public record Budget(Map<Check, Integer> seconds, int lostSeconds) {

    int seconds(Check service) {
      return seconds.getOrDefault(service, 0);
    }

    @Override
    public String toString() {
      return "%d/%d/%d s, %s"
          .formatted(
              seconds(Check.WEB),
              seconds(Check.SLOW),
              seconds(Check.DATABASE),
              lostSeconds == 0 ? "no rows" : lostSeconds + " s of rows");
    }
  }

  public static Budgets read(Path top) throws IOException {
    return parse(Files.readAllLines(top.resolve(PAGE)));
  }

  /// Reads the rows that begin with a kind's label as code.
  ///
  /// @throws IllegalArgumentException unless each kind has exactly one well-formed row
  static Budgets parse(List<String> page) {
    var budgets = new EnumMap<EventKind, Budget>(EventKind.class);
    for (var line : page.stream().dropWhile(it -> !it.equals("## Budgets")).skip(1).toList()) {
      if (line.startsWith("## ")) {
        break;
      }
      var row = ROW.matcher(line);
      if (row.matches()
          && budgets.put(EventKind.labelled(row.group(1)), budget(row.group(2))) != null) {
        throw new IllegalArgumentException(PAGE + " has two budgets for " + row.group(1));
      }
    }
    for (var kind : EventKind.values()) {
      if (!budgets.containsKey(kind)) {
        throw new IllegalArgumentException(PAGE + " has no budget for " + kind.label());
      }
    }
    return new Budgets(budgets);
  }

  private static Budget budget(String row) {
    var cells = row.split("\\|", -1);
    if (cells.length != Check.SERVICES.size() + 1) {
      throw new IllegalArgumentException(PAGE + ": a budget has four figures, unlike: " + row);
    }
    var seconds = new EnumMap<Check, Integer>(Check.class);
    for (var service : Check.SERVICES) {
      seconds.put(service, seconds(cells[seconds.size()].strip()));
    }
    var lost = cells[cells.length - 1].strip();
    return new Budget(seconds, lost.equals("None") ? 0 : seconds(lost));
  }

  private static int seconds(String cell) {
    var figure = SECONDS.matcher(cell);
    if (!figure.matches()) {
      throw new IllegalArgumentException(PAGE + ": \"" + cell + "\" is not a time such as 6 s");
    }
    return Integer.parseInt(figure.group(1));
  }

  Budget of(EventKind kind) {
    return Objects.requireNonNull(byKind.get(kind));
  }

  /// Events that overlap may cost as much as the dearest of them.
  public Budget of(Day day) {
    var seconds = new EnumMap<Check, Integer>(Check.class);
    var lost = 0;
    for (var kind : day.kinds()) {
      of(kind).seconds().forEach((service, limit) -> seconds.merge(service, limit, Math::max));
      lost = Math.max(lost, of(kind).lostSeconds());
    }
    return new Budget(seconds, lost);
  }
}
