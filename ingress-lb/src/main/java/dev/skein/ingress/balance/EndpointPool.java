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
import java.util.concurrent.TimeUnit;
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
/// to a maximum. It is used earlier when no other is left. A replica that is [far slower than the
/// others][ResponseTimes] or [fails far more often][ErrorRate] is skipped likewise, but keeps the
/// clients that stick to it.
///
/// Thread-safe by its own monitor, held for short computations only. Event loops share a pool: the
/// lock is almost never contended, and a rotation for each loop would not be exact.
public final class EndpointPool {
  private static final Duration AVOID_FIRST = Duration.ofMillis(100);

  /// A preferred replica with fewer open requests is not busy.
  private static final int BUSY_MIN = 4;

  /// One with this many more than another replica is busy, even before it has answered any.
  private static final int BUSY_MAX = 128;

  private static final long BUSY_MARGIN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

  /// Under load, one request in this many takes the usual turn, which keeps the others' times
  /// known.
  private static final int SAMPLE_PERIOD = 61;

  /// A replica is ejected for errors only after the others have had this many successes meanwhile.
  /// When something that all replicas need has just failed, their earlier successes say nothing.
  private static final int SUCCESSES_MIN = 4;

  private final Backoff avoidance;
  private final Map<String, Replica> byTask = new HashMap<>();

  /// The earlier addresses of tasks that have migrated, while they have sessions.
  private final List<Replica> former = new ArrayList<>();

  private List<Replica> ready = List.of();
  private Set<InetAddress> lost = Set.of();
  private int cursor;

  /// The ready replicas on this node; null until a session asks for them.
  private @Nullable List<Replica> nearby;

  private int nearbyTurn;
  private long successes;

  /// Makes an empty pool.
  ///
  /// @param firstTurn where the rotation starts; differs between nodes, so that they don't all
  ///   start at the same replica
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
      chosen =
          client == null
              ? orNearby(choose(nowNanos, tried), session.nearby(), nowNanos, tried)
              : chooseFor(client, nowNanos, tried);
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

  /// Counts a response that is no server error, and the time that the replica took to begin it.
  public synchronized void answered(
      Replica replica, ReplicaSession session, long tookNanos, long nowNanos) {
    successes++;
    replica.successesIgnored++;
    if (!isPinned(session, replica)) {
      replica.errors.add(false, nowNanos);
    }
    if (!replica.times.add(tookNanos, nowNanos)) {
      return;
    }
    var others =
        ready.stream()
            .filter(each -> each != replica && !isSkipped(each, nowNanos))
            // A slow response is better than an error.
            .filter(each -> !each.errors.isHigh() && !each.errors.ejection.isOnTrial())
            .mapToLong(each -> each.times.meanNanos())
            .filter(mean -> mean > 0)
            .summaryStatistics();
    replica.times.judge(areEnough(others.getCount()) ? (long) others.getAverage() : 0, nowNanos);
  }

  /// Counts a server error. Its response time does not count, or a replica that fails fast would
  /// make the others look slow.
  ///
  /// @return whether this ejects a replica that was in good standing
  public synchronized boolean answeredWithError(
      Replica replica, ReplicaSession session, long nowNanos) {
    if (isPinned(session, replica)) {
      return false;
    }
    var errors = replica.errors;
    var isOnTrial = errors.ejection.isOnTrial();
    if (!isOnTrial && !errors.isHigh()) {
      replica.successesIgnored = successes;
    }
    errors.add(true, nowNanos);
    if (errors.isSuspect() && !isOnTrial) {
      // If every third request is for a broken URL, the rotation gives all of them to one of three.
      cursor = (cursor + 1) % Math.max(1, ready.size());
    }
    if (!errors.isHigh() || successes - replica.successesIgnored < SUCCESSES_MIN) {
      return false;
    }
    replica.successesIgnored = successes;
    var better =
        ready.stream()
            .filter(each -> each != replica && !isSkipped(each, nowNanos))
            .filter(each -> errors.isFarAbove(each.errors))
            .count();
    if (!areEnough(better)) {
      return false;
    }
    errors.eject(nowNanos);
    return !isOnTrial;
  }

  /// Returns the tasks that are ejected for errors again and again, also during their trials.
  public synchronized List<String> ejectedTasks(int max, long nowNanos) {
    return ready.stream()
        .filter(each -> each.errors.isPersistent(nowNanos))
        .limit(max)
        .map(each -> each.taskId)
        .toList();
  }

  /// Whether the client chose the replica. Its errors then allow no comparison, because the other
  /// replicas never get its requests.
  private static boolean isPinned(ReplicaSession session, Replica replica) {
    var preferred = session.preferred();
    return session.affinity() != null || (preferred != null && preferred.test(replica.taskId));
  }

  /// At least half of the replicas stay, or they would be the next to be overloaded.
  private boolean areEnough(long staying) {
    return 2 * staying >= ready.size();
  }

  private static boolean isSkipped(Replica replica, long nowNanos) {
    return replica.avoided(nowNanos)
        || replica.times.isAside(nowNanos)
        || replica.errors.ejection.isActive(nowNanos);
  }

  /// Returns the least loaded replica on the node instead of `usual`, unless that one is busy: it
  /// has several requests, and has become much slower than `usual`. One with many errors gets only
  /// its usual turn, which shows whether the others do better.
  private @Nullable Replica orNearby(
      @Nullable Replica usual,
      @Nullable InetAddress node,
      long nowNanos,
      Collection<Replica> tried) {
    if (usual == null || node == null) {
      return usual;
    }
    if (nearby == null) {
      nearby = ready.stream().filter(each -> each.address.getAddress().equals(node)).toList();
    }
    Replica best = null;
    for (int i = 0; i < nearby.size(); i++) {
      var each = nearby.get(Math.floorMod(nearbyTurn + i, nearby.size()));
      if (!isSkipped(each, nowNanos)
          && !each.errors.isHigh()
          && !tried.contains(each)
          && (best == null || each.sessions.size() < best.sessions.size())) {
        best = each;
      }
    }
    nearbyTurn++;
    if (best == null || best.sessions.size() < BUSY_MIN) {
      return best == null ? usual : best;
    }
    var isSlower = best.times.meanNanos() > 2 * usual.times.meanNanos() + BUSY_MARGIN_NANOS;
    var isOverfull = best.sessions.size() >= usual.sessions.size() + BUSY_MAX;
    return isSlower || isOverfull || nearbyTurn % SAMPLE_PERIOD == 0 ? usual : best;
  }

  /// Replaces the endpoints and evicts the sessions of removed replicas. An endpoint with a new
  /// address is a new replica; the sessions at its old address stay until the task is removed.
  public void update(List<Endpoint> endpoints, Function<String, TaskConnections> loads) {
    var gone = new ArrayList<Replica>();
    var moved = new ArrayList<Replica>();
    var down = new ArrayList<Replica>();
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
        if (endpoint.state() == Endpoint.State.LOST && !endpoint.equals(replica.endpoint)) {
          down.add(replica);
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
      nearby = null;
    }
    moved.forEach(replica -> sessionsOf(replica).forEach(session -> session.moved(replica)));
    down.forEach(replica -> sessionsOf(replica).forEach(session -> session.lost(replica)));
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
      if (isSkipped(candidate, nowNanos)) {
        if (soonest == null || isBetterLastResort(candidate, soonest, nowNanos)) {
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

  /// A slow replica is better than one that may not answer at all.
  private static boolean isBetterLastResort(Replica one, Replica other, long nowNanos) {
    return one.avoided(nowNanos) == other.avoided(nowNanos)
        ? one.avoidUntilNanos - other.avoidUntilNanos < 0
        : other.avoided(nowNanos);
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
