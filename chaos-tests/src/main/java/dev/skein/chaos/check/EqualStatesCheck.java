package dev.skein.chaos.check;

import dev.skein.chaos.history.StateCopy;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/// Checks that managers at the same Raft index had the same state, by the digests of their own
/// copies.
public final class EqualStatesCheck {
  /// This check's name in verdicts.
  public static final String CHECK = "equal-states";

  private EqualStatesCheck() {}

  /// Checks copies taken at any time.
  ///
  /// @param managers must all have been seen at one common index; otherwise the verdict is
  ///   undecided
  public static Verdict check(List<StateCopy> copies, Set<String> managers) {
    Map<Long, Map<String, String>> digests = new HashMap<>();
    var wrong = new ArrayList<String>();
    for (var copy : copies) {
      var there = digests.computeIfAbsent(copy.index(), _ -> new HashMap<>());
      var other =
          there.values().stream().filter(digest -> !digest.equals(copy.digest())).findFirst();
      if (other.isPresent()) {
        var seen = new TreeSet<>(there.keySet());
        wrong.add(
            "at index %d %s has %s, %s has %s"
                .formatted(copy.index(), copy.manager(), copy.digest(), seen, other.get()));
      }
      there.put(copy.manager(), copy.digest());
    }
    if (!wrong.isEmpty()) {
      return new Verdict.Violated(CHECK, "managers have different states at one index", wrong);
    }
    var common =
        digests.values().stream().filter(there -> there.keySet().containsAll(managers)).count();
    return managers.isEmpty() || common == 0
        ? new Verdict.Undecided(CHECK, "at no index was a copy seen of each of " + managers)
        : new Verdict.Held(
            CHECK, Map.of("managers", (long) managers.size(), "common-indexes", common));
  }
}
