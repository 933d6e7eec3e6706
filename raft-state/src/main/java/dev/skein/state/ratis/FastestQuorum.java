package dev.skein.state.ratis;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// The followers that were first to store the latest entries, as many as make a majority with the
/// leader. A follower that slows down or fails loses its place as soon as another one passes it.
/// "Thrifty" replication, as in Moraru et al., *There Is More Consensus in Egalitarian
/// Parliaments*, 2013.
///
/// Only timing depends on this; Ratis counts the majority of a commit itself. Thread-safe.
///
/// @param <F> a follower
final class FastestQuorum<F> {
  /// The highest index first; among equals, the first to reach it.
  private final List<F> ranking = new ArrayList<>();

  private final Map<F, Long> indexes = new HashMap<>();

  synchronized void add(F follower) {
    ranking.add(follower);
    indexes.put(follower, -1L);
  }

  synchronized void remove(F follower) {
    ranking.remove(follower);
    indexes.remove(follower);
  }

  /// Notes the last entry that a follower has stored. Ignores unknown followers.
  synchronized void stored(F follower, long index) {
    if (index <= indexes.getOrDefault(follower, index)) {
      return;
    }
    int place = 0;
    while (indexes.getOrDefault(ranking.get(place), -1L) >= index) {
      place++;
    }
    indexes.put(follower, index);
    ranking.remove(follower);
    ranking.add(place, follower);
  }

  synchronized boolean includes(F follower) {
    return ranking.indexOf(follower) < (ranking.size() + 1) / 2;
  }
}
