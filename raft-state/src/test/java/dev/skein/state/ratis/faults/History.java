package dev.skein.state.ratis.faults;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// Judges a run by what clients and state machines saw, without asking Raft.
///
/// The state is a list that only grows. So operations are linearizable if all agree on the list,
/// and each sees at least as much of it as any that had completed when it began. Thread-safe.
final class History {
  /// The end of the list that some client has seen.
  ///
  /// @param length 0 if nothing was seen
  record Seen(int length, int lastWrite) {}

  private record Entry(String member, List<Integer> writes) {}

  private final long startNanos = System.nanoTime();
  private final List<String> events = new ArrayList<>();
  private final Map<Long, Entry> entries = new HashMap<>();
  private final Set<Integer> acknowledged = new HashSet<>();
  private final Set<Integer> refused = new HashSet<>();
  // The first violation of each kind.
  private final Map<String, String> violations = new TreeMap<>();
  private Seen seen = new Seen(0, 0);
  private int reads;

  synchronized void note(String event) {
    events.add("%6d ms  %s".formatted((System.nanoTime() - startNanos) / 1_000_000, event));
  }

  synchronized void violation(String kind, String details) {
    if (violations.putIfAbsent(kind, details) == null) {
      note("VIOLATION " + kind + ": " + details);
    }
  }

  synchronized void applied(String member, long index, List<Integer> writes) {
    Entry first = entries.putIfAbsent(index, new Entry(member, writes));
    if (first != null && !first.writes().equals(writes)) {
      violation(
          "members applied different entries",
          "at %d, %s has %s and %s has %s"
              .formatted(index, first.member(), first.writes(), member, writes));
    }
  }

  /// What an operation that begins now must see.
  synchronized Seen begin() {
    return seen;
  }

  synchronized void acknowledged(Seen before, int write, int position) {
    acknowledged.add(write);
    if (position < before.length()) {
      violation("a write is not linearizable", write + " at " + position + " after " + before);
    }
    see(new Seen(position + 1, write));
  }

  /// The client was told that this write will never take effect.
  synchronized void refused(int write) {
    refused.add(write);
  }

  synchronized void read(Seen before, String member, List<Integer> writes) {
    reads++;
    if (writes.size() < before.length()
        || (before.length() > 0 && writes.get(before.length() - 1) != before.lastWrite())) {
      violation("a read is not linearizable", member + " returned a list without " + before);
    }
    if (!writes.isEmpty()) {
      see(new Seen(writes.size(), writes.getLast()));
    }
  }

  private void see(Seen now) {
    seen = now.length() > seen.length() ? now : seen;
  }

  /// Checks the list of a member that has caught up, after all operations have ended.
  synchronized void checkFinal(String member, List<Integer> writes) {
    Set<Integer> present = new HashSet<>(writes);
    List<Integer> lost = acknowledged.stream().filter(each -> !present.contains(each)).toList();
    if (!lost.isEmpty()) {
      violation("acknowledged writes are lost", member + " lacks " + lost);
    }
    if (present.size() != writes.size()) {
      violation("a write was applied twice", "on " + member);
    }
    List<Integer> ghosts = refused.stream().filter(present::contains).toList();
    if (!ghosts.isEmpty()) {
      violation("refused writes were applied", member + " has " + ghosts);
    }
  }

  synchronized Map<String, String> violations() {
    return new TreeMap<>(violations);
  }

  synchronized String timeline() {
    return String.join("\n", events);
  }

  synchronized String summary() {
    return "%d writes, %d reads, %d entries".formatted(acknowledged.size(), reads, entries.size());
  }
}
