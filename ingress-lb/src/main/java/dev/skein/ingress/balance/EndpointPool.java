package dev.skein.ingress.balance;

import dev.skein.common.time.Backoff;
import dev.skein.ingress.Endpoint;
import java.net.InetAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The replicas behind one port, and the choice among them.
///
/// Replicas take turns, but the next one yields to its successor when that has strictly fewer open
/// connections here. On equal load that is exact round robin, so N clients reach N replicas. Under
/// unequal load it moves work away like the power of two choices (Mitzenmacher, 1996), without its
/// randomness. Plain least-connections would send every client to a replica that has just started,
/// or to one that accepts and fails fast; here neither gets more than two turns in N.
///
/// A replica that could not be reached is skipped for 100 ms, doubled with each further failure up
/// to a maximum. It is used earlier when no other is left.
///
/// Thread-safe by its own monitor, held for short computations only. Event loops share a pool: the
/// lock is almost never contended, and a rotation for each loop would not be exact.
public final class EndpointPool {
  private static final Duration AVOID_FIRST = Duration.ofMillis(100);

  private final Backoff avoidance;
  private final Map<String, Replica> byTask = new HashMap<>();

  /// The earlier addresses of tasks that have migrated, while they have sessions.
  private final List<Replica> former = new ArrayList<>();

  private List<Replica> ready = List.of();
  private Set<InetAddress> lost = Set.of();
  private int cursor;

  /// Makes an empty pool.
  ///
  /// @param firstTurn where the rotation starts; differs between nodes, so that they don't all
  ///     start at the same replica
  public EndpointPool(long avoidMaxNanos, int firstTurn) {
    this.avoidance = new Backoff(AVOID_FIRST, Duration.ofNanos(avoidMaxNanos));
    this.cursor = firstTurn & Integer.MAX_VALUE;
  }

  /// Chooses a ready replica that is not in `tried` and counts `session` as open on it. Null when
  /// there is none.
  public synchronized @Nullable Replica acquire(
      ReplicaSession session, long nowNanos, Collection<Replica> tried) {
    var client = session.affinity();
    var chosen = preferredBy(session, nowNanos, tried);
    if (chosen == null) {
      chosen = client == null ? choose(nowNanos, tried) : chooseFor(client, nowNanos, tried);
    }
    if (chosen != null) {
      chosen.sessions.add(session);
      chosen.load.opened();
    }
    return chosen;
  }

  /// Ends the session that [#acquire] counted.
  public void release(Replica replica, ReplicaSession session) {
    boolean removed;
    synchronized (this) {
      removed = replica.sessions.remove(session);
    }
    if (removed) {
      replica.load.closed();
    }
  }

  /// Skips the replica for a while.
  public synchronized void failed(Replica replica, long nowNanos) {
    replica.avoidUntilNanos = nowNanos + avoidance.delay(replica.failures++).toNanos();
  }

  /// Resets the replica's failures after an answer.
  public synchronized void succeeded(Replica replica) {
    replica.failures = 0;
  }

  /// Replaces the endpoints and evicts the sessions of removed replicas. An endpoint with a new
  /// address is a new replica; the sessions at its old address stay until the task is removed.
  public void update(List<Endpoint> endpoints, Function<String, TaskConnections> loads) {
    var gone = new ArrayList<Replica>();
    var moved = new ArrayList<Replica>();
    synchronized (this) {
      var kept = new HashMap<String, Replica>();
      var nowReady = new ArrayList<Replica>();
      for (var endpoint : endpoints) {
        var replica = byTask.remove(endpoint.taskId());
        if (replica != null && !replica.address.equals(endpoint.address())) {
          moved.add(replica);
          replica = null;
        }
        if (replica == null) {
          replica = new Replica(endpoint, loads.apply(endpoint.taskId()));
        }
        replica.endpoint = endpoint;
        replica.lost = lost.contains(replica.address.getAddress());
        kept.put(endpoint.taskId(), replica);
        if (replica.ready()) {
          nowReady.add(replica);
        }
      }
      gone.addAll(byTask.values());
      former.addAll(moved);
      for (var each : former) {
        var now = kept.get(each.taskId);
        if (now == null) {
          gone.add(each);
        } else {
          each.endpoint = now.endpoint;
        }
      }
      former.removeIf(each -> each.sessions.isEmpty() || !kept.containsKey(each.taskId));
      byTask.clear();
      byTask.putAll(kept);
      ready = List.copyOf(nowReady);
    }
    moved.forEach(replica -> sessionsOf(replica).forEach(session -> session.moved(replica)));
    for (var replica : gone) {
      for (var session : sessionsOf(replica)) {
        session.evict(replica);
      }
    }
  }

  /// Skips the replicas on these nodes while others are left, and tells their sessions.
  public void avoid(Set<InetAddress> nodes) {
    List<Replica> suspects;
    synchronized (this) {
      lost = nodes;
      byTask.values().forEach(each -> each.lost = nodes.contains(each.address.getAddress()));
      if (ready.stream().allMatch(each -> each.lost)) {
        return;
      }
      suspects = byTask.values().stream().filter(each -> each.lost).toList();
    }
    suspects.forEach(replica -> sessionsOf(replica).forEach(session -> session.suspect(replica)));
  }

  /// Whether no replica takes new connections.
  public synchronized boolean isEmpty() {
    return ready.isEmpty();
  }

  /// Whether the replica gets no new connections.
  public synchronized boolean draining(Replica replica) {
    return !replica.ready();
  }

  private synchronized List<ReplicaSession> sessionsOf(Replica replica) {
    return List.copyOf(replica.sessions);
  }

  private @Nullable Replica preferredBy(
      ReplicaSession session, long nowNanos, Collection<Replica> tried) {
    var preferred = session.preferred();
    if (preferred != null) {
      for (var each : ready) {
        if (preferred.test(each.taskId) && !each.avoided(nowNanos) && !tried.contains(each)) {
          return each;
        }
      }
    }
    return null;
  }

  private @Nullable Replica choose(long nowNanos, Collection<Replica> tried) {
    int size = ready.size();
    if (size == 0) {
      return null;
    }
    int start = cursor % size;
    cursor = start + 1;
    Replica first = null;
    Replica soonest = null;
    for (int i = 0; i < size; i++) {
      var candidate = ready.get((start + i) % size);
      if (tried.contains(candidate)) {
        continue;
      }
      if (candidate.avoided(nowNanos)) {
        if (soonest == null || candidate.avoidUntilNanos - soonest.avoidUntilNanos < 0) {
          soonest = candidate;
        }
        continue;
      }
      if (first == null) {
        // Moves the turn past skipped replicas; otherwise their neighbour would get their share.
        first = candidate;
        cursor = (start + i) % size + 1;
      } else {
        return candidate.sessions.size() < first.sessions.size() ? candidate : first;
      }
    }
    return first != null ? first : soonest;
  }

  private @Nullable Replica chooseFor(
      InetAddress client, long nowNanos, Collection<Replica> tried) {
    return ready.stream()
        .filter(each -> !tried.contains(each))
        .max(
            Comparator.comparing((Replica each) -> !each.avoided(nowNanos))
                .thenComparing(
                    each -> each.endpoint, SourceIpAffinity.order(SourceIpAffinity.bucket(client))))
        .orElse(null);
  }
}
