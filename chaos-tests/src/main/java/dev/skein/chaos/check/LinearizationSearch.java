package dev.skein.chaos.check;

import dev.skein.chaos.history.OperationKind;
import dev.skein.chaos.history.RecordedOperation;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Searches for an order of one object's operations that respects real time and [RegisterModel].
/// Uses Wing and Gong's search with Lowe's cache of visited configurations (the placed operations
/// and the resulting state) and Porcupine's linked list of calls and returns.
///
/// An operation of unknown outcome may be placed anywhere after its call, or nowhere. The search
/// tries one only if no known operation fits, and only if it enables another operation. This misses
/// no solution: in an order with the fewest such operations, each as late as possible, every one
/// enables another. Of several with the same effect, the first called is used. Many unknown
/// outcomes therefore cost little more than none.
///
/// An instance runs one search, on one thread.
final class LinearizationSearch {
  /// The result of a search.
  enum Result {
    LINEARIZABLE,
    NOT_LINEARIZABLE,
    /// The step limit was reached.
    UNDECIDED
  }

  private static final int NONE = -1;

  // Operations of known outcome, then those of unknown outcome; each sorted by call time.
  private final RecordedOperation[] known;
  private final RecordedOperation[] unknown;
  private final long stepsMax;

  // The stamps that some operation depends on. All others are interchangeable.
  private final Set<Long> named;
  // For each unknown operation, the previous one with the same effect.
  private final int[] twin;

  // List entries: 0 is the head, 1 + i the call of known[i], 1 + n + i its return.
  private final int[] next;
  private final int[] previous;

  private final long[] placed;
  private final long[] placedUnknown;
  private final Set<Tried> tried = new HashSet<>();
  private final ArrayList<Frame> frames = new ArrayList<>();
  private long steps;
  private int left;
  private int lowest;
  private int highest = NONE;

  /// Prepares a search.
  ///
  /// @param operations operations of one object; reads without an answer and operations known to
  ///   have had no effect are ignored
  LinearizationSearch(List<RecordedOperation> operations, long stepsMax) {
    var byCall = Comparator.comparingLong(RecordedOperation::invokedNanos);
    this.known =
        operations.stream()
            .filter(LinearizationSearch::isKnown)
            .sorted(byCall)
            .toArray(RecordedOperation[]::new);
    this.unknown =
        operations.stream()
            .filter(RecordedOperation::isPossibleChange)
            .sorted(byCall)
            .toArray(RecordedOperation[]::new);
    this.stepsMax = stepsMax;
    this.named = named();
    this.twin = new int[unknown.length];
    Map<Effect, Integer> latest = new HashMap<>();
    for (var u = 0; u < unknown.length; u++) {
      var before = latest.put(Effect.of(unknown[u], named), u);
      twin[u] = before == null ? NONE : before;
    }
    this.next = new int[2 * known.length + 1];
    this.previous = new int[2 * known.length + 1];
    this.placed = new long[(known.length >> 6) + 1];
    this.placedUnknown = new long[(unknown.length >> 6) + 1];
    this.left = known.length;
    link();
  }

  private Set<Long> named() {
    Set<Long> stamps = new HashSet<>();
    for (var operation : known) {
      stamps.add(operation.expected());
      if (!operation.kind().mutates()) {
        stamps.add(operation.stamp());
      }
    }
    for (var operation : unknown) {
      stamps.add(operation.expected());
    }
    return stamps;
  }

  /// The effect of an unknown operation, if it happened.
  private record Effect(OperationKind kind, long expected, long stamp) {
    static Effect of(RecordedOperation operation, Set<Long> named) {
      var stamp = operation.stamp();
      return new Effect(
          operation.kind() == OperationKind.SCALE
              ? OperationKind.COMPARE_AND_SET
              : operation.kind(),
          operation.expected(),
          stamp > 0 && !named.contains(stamp) ? RegisterModel.OTHER : stamp);
    }
  }

  static boolean isKnown(RecordedOperation operation) {
    return switch (operation.outcome()) {
      case DONE, REFUSED -> true;
      case NOT_DONE, UNKNOWN -> false;
    };
  }

  /// A placed operation and the search's position before it.
  ///
  /// @param operation index of a known operation, or `-1 - index` of an unknown one
  /// @param at list entry to resume from after backtracking
  private record Frame(int operation, int at, long state, int highest) {}

  /// A visited configuration: the state, and the placed operations relative to `lowest`.
  @SuppressWarnings("ArrayRecordComponent") // Compared by the words' values.
  private record Tried(long[] words) {
    @Override
    public boolean equals(Object other) {
      return other instanceof Tried that && Arrays.equals(words, that.words);
    }

    @Override
    public int hashCode() {
      return Arrays.hashCode(words);
    }
  }

  /// Sorts calls and returns by time. At equal times calls come first: the operations are
  /// concurrent.
  private void link() {
    var count = known.length;
    var entries = new Integer[2 * count];
    Arrays.setAll(entries, i -> i + 1);
    Arrays.sort(
        entries,
        Comparator.<Integer>comparingLong(this::time)
            .thenComparingInt(entry -> isCall(entry) ? 0 : 1)
            .thenComparingInt(entry -> entry));
    var last = 0;
    for (var entry : entries) {
      next[last] = entry;
      previous[entry] = last;
      last = entry;
    }
    next[last] = NONE;
  }

  private boolean isCall(int entry) {
    return entry <= known.length;
  }

  private long time(int entry) {
    return isCall(entry)
        ? known[entry - 1].invokedNanos()
        : known[entry - 1 - known.length].returnedNanos();
  }

  /// Searches from an initial state.
  Result from(long initial) {
    var state = initial;
    var entry = next[0];
    var unknownFrom = 0;
    while (left > 0) {
      if (++steps > stepsMax) {
        return Result.UNDECIDED;
      }
      if (isCall(entry)) {
        var after = RegisterModel.step(state, known[entry - 1]);
        var highestBefore = highest;
        if (after != RegisterModel.IMPOSSIBLE && place(entry - 1, after)) {
          frames.add(new Frame(entry - 1, entry, state, highestBefore));
          state = after;
          entry = next[0];
        } else {
          entry = next[entry];
        }
        continue;
      }
      // The operation that returned here must come earlier, but no known operation can be placed.
      // An unknown one must have taken effect.
      var found = useful(state, entry, unknownFrom);
      if (found != NONE) {
        frames.add(new Frame(-1 - found, entry, state, highest));
        state = effect(state, found);
        entry = next[0];
        unknownFrom = 0;
        continue;
      }
      if (frames.isEmpty()) {
        return Result.NOT_LINEARIZABLE;
      }
      var frame = frames.removeLast();
      state = frame.state;
      highest = frame.highest;
      if (frame.operation >= 0) {
        takeBack(frame.operation);
        entry = next[frame.at];
        unknownFrom = 0;
      } else {
        var taken = -1 - frame.operation;
        placedUnknown[taken >> 6] &= ~(1L << taken);
        entry = frame.at;
        unknownFrom = taken + 1;
      }
    }
    return Result.LINEARIZABLE;
  }

  /// Places a known operation unless that leads to a visited configuration.
  private boolean place(int operation, long after) {
    var highestBefore = highest;
    var lowestBefore = lowest;
    placed[operation >> 6] |= 1L << operation;
    highest = Math.max(highest, operation);
    while (lowest < known.length && isPlaced(lowest)) {
      lowest++;
    }
    if (!tried.add(tried(after))) {
      placed[operation >> 6] &= ~(1L << operation);
      highest = highestBefore;
      lowest = lowestBefore;
      return false;
    }
    var call = operation + 1;
    unlink(call);
    unlink(call + known.length);
    left--;
    return true;
  }

  private void takeBack(int operation) {
    placed[operation >> 6] &= ~(1L << operation);
    lowest = Math.min(lowest, operation);
    var call = operation + 1;
    relink(call + known.length);
    relink(call);
    left++;
  }

  private void unlink(int entry) {
    next[previous[entry]] = next[entry];
    if (next[entry] != NONE) {
      previous[next[entry]] = previous[entry];
    }
  }

  private void relink(int entry) {
    next[previous[entry]] = entry;
    if (next[entry] != NONE) {
      previous[next[entry]] = entry;
    }
  }

  private boolean isPlaced(int operation) {
    return (placed[operation >> 6] >> operation & 1) != 0;
  }

  private Tried tried(long state) {
    var from = lowest >> 6;
    var to = highest < lowest ? from : (highest >> 6) + 1;
    var words = new long[to - from + placedUnknown.length + 2];
    words[0] = state;
    words[1] = lowest;
    System.arraycopy(placed, from, words, 2, to - from);
    System.arraycopy(placedUnknown, 0, words, 2 + to - from, placedUnknown.length);
    return new Tried(words);
  }

  /// Places the next unknown operation, from `first` on, that was called before the return at
  /// `entry`, enables another operation and leads to no visited configuration. Returns [#NONE] if
  /// there is none.
  private int useful(long state, int entry, int first) {
    var until = time(entry);
    for (var u = first; u < unknown.length && unknown[u].invokedNanos() <= until; u++) {
      if (isPlacedUnknown(u) || hasTwinBefore(u)) {
        continue;
      }
      steps++;
      var after = effect(state, u);
      if (after == RegisterModel.IMPOSSIBLE || !enables(state, after, u, until)) {
        continue;
      }
      placedUnknown[u >> 6] |= 1L << u;
      if (tried.add(tried(after))) {
        return u;
      }
      placedUnknown[u >> 6] &= ~(1L << u);
    }
    return NONE;
  }

  /// The state after an unknown operation took effect.
  private long effect(long state, int u) {
    var after = RegisterModel.step(state, unknown[u]);
    return after > 0 && !named.contains(after) ? RegisterModel.OTHER : after;
  }

  /// Whether an earlier call with the same effect is still unplaced. That one is used first: it
  /// leaves more possibilities.
  private boolean hasTwinBefore(int u) {
    return twin[u] != NONE && !isPlacedUnknown(twin[u]);
  }

  private boolean isPlacedUnknown(int u) {
    return (placedUnknown[u >> 6] >> u & 1) != 0;
  }

  private boolean enables(long before, long after, int except, long until) {
    for (var entry = next[0]; isCall(entry); entry = next[entry]) {
      if (isEnabled(before, after, known[entry - 1])) {
        return true;
      }
    }
    for (var u = 0; u < unknown.length && unknown[u].invokedNanos() <= until; u++) {
      if (u != except && !isPlacedUnknown(u) && isEnabled(before, after, unknown[u])) {
        return true;
      }
    }
    return false;
  }

  private static boolean isEnabled(long before, long after, RecordedOperation operation) {
    return RegisterModel.step(after, operation) != RegisterModel.IMPOSSIBLE
        && RegisterModel.step(before, operation) == RegisterModel.IMPOSSIBLE;
  }
}
