package dev.skein.chaos.check;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Checks, from the daemons' logs, that each term had at most one leader and that each manager's
/// terms only rise.
public final class LeaderTermsCheck {
  /// This check's name in verdicts.
  public static final String CHECK = "one-leader-per-term";

  private static final Pattern LEADS = Pattern.compile("this manager leads \\(term (\\d{1,18})\\)");

  private LeaderTermsCheck() {}

  /// The start of a manager's leadership.
  ///
  /// @param manager the manager's name
  public record Leadership(String manager, long term) {}

  /// A manager's reigns, in log order.
  public static List<Leadership> of(String manager, List<String> log) {
    return log.stream()
        .map(LEADS::matcher)
        .filter(Matcher::find)
        .map(found -> new Leadership(manager, Long.parseLong(found.group(1))))
        .toList();
  }

  /// Checks the reigns of all managers.
  ///
  /// @param reigns in log order for each manager
  public static Verdict check(List<Leadership> reigns) {
    Map<Long, Leadership> byTerm = new HashMap<>();
    Map<String, Leadership> latest = new HashMap<>();
    var wrong = new ArrayList<String>();
    for (var reign : reigns) {
      var other = byTerm.putIfAbsent(reign.term(), reign);
      if (other != null && !other.manager().equals(reign.manager())) {
        wrong.add(
            "%s and %s both led in term %d"
                .formatted(other.manager(), reign.manager(), reign.term()));
      }
      var before = latest.put(reign.manager(), reign);
      // An equal term is wrong too: the manager lost its Raft state and was elected twice.
      if (before != null && before.term() >= reign.term()) {
        wrong.add(
            "%s led in term %d after term %d"
                .formatted(reign.manager(), reign.term(), before.term()));
      }
    }
    if (!wrong.isEmpty()) {
      return new Verdict.Violated(CHECK, "a term had more than one leader", wrong);
    }
    return reigns.isEmpty()
        ? new Verdict.Undecided(CHECK, "no daemon logged that its manager leads")
        : new Verdict.Held(
            CHECK, Map.of("terms", (long) byTerm.size(), "managers", (long) latest.size()));
  }
}
