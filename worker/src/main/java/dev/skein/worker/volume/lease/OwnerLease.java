package dev.skein.worker.volume.lease;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.VolumeJob;
import java.time.Duration;
import java.util.List;

/// The owner's lease for one standby: turns ticks and answers into effects. It has no thread, clock
/// or I/O. Not thread-safe.
///
/// Times are milliseconds of a clock that includes suspension. A request is known by the time at
/// which it was sent, and may be answered late, out of order or never.
public final class OwnerLease {
  /// The most time between two calls of [#tick].
  public static final Duration TICK = Duration.ofMillis(250);

  static final Duration PERIOD = Duration.ofSeconds(2);

  /// How long the standby's node has for a grant before the leader is asked too.
  static final Duration PATIENCE = Duration.ofMillis(500);

  /// An action that the lease requests.
  public sealed interface Effect {}

  /// The answer goes to [#standbyAnswered]. Without a link to that node, it is WAIT.
  public record AskStandby(long sentAt) implements Effect {}

  /// The answer, if there is one, goes to [#leaderAnswered].
  public record AskLeader(long sentAt) implements Effect {}

  /// The tasks may run before this time, which may have passed. It only grows.
  public record Extend(long deadline) implements Effect {}

  /// The tasks must end without running again.
  public record Kill() implements Effect {}

  /// The tasks no longer need this lease. It is the last effect.
  public record Release() implements Effect {}

  private long deadline;
  private long nextRenewal = Long.MIN_VALUE;
  private long askedAt = Long.MIN_VALUE;

  /// Whether the latest request is without a grant, and the leader has not been asked.
  private boolean open;

  private boolean deposed;
  private boolean released;

  /// @param deadline 0 for a lease that a new daemon finds on its disk; else see [#first]
  public OwnerLease(long deadline) {
    this.deadline = deadline;
  }

  /// Returns the deadline of a lease that the node had no record of. A failover needs a round, and
  /// the owner serves none before it has the record. So that lease needs no grant to begin.
  public static long first(VolumeJob standby, long now) {
    return standby.hasRound() ? 0 : now + StandbySettings.LEASE.toMillis();
  }

  /// Tasks may start before this time. It is 0 for a deposed owner.
  public long deadline() {
    return deadline;
  }

  public List<Effect> tick(long now) {
    if (released) {
      return List.of();
    }
    if (open && now - askedAt >= PATIENCE.toMillis()) {
      return askLeader(now);
    }
    return now < nextRenewal ? List.of() : renew(now);
  }

  /// Asks at once, for example because the link to the standby's node has come or gone.
  public List<Effect> renew(long now) {
    if (released) {
      return List.of();
    }
    nextRenewal = now + PERIOD.toMillis();
    if (deposed) {
      return askLeader(now);
    }
    askedAt = now;
    open = true;
    return List.of(new AskStandby(now));
  }

  private List<Effect> askLeader(long now) {
    open = false;
    return List.of(new AskLeader(now));
  }

  /// The standby's node can't depose the owner. An answer to a request that was never sent is
  /// ignored.
  public List<Effect> standbyAnswered(long sentAt, LeaseVerdict verdict, long now) {
    if (released || sentAt > askedAt) {
      return List.of();
    }
    if (verdict == LeaseVerdict.LEASE_VERDICT_GRANTED) {
      return granted(sentAt);
    } else if (verdict == LeaseVerdict.LEASE_VERDICT_RELEASED && !deposed) {
      return release();
    }
    return open && sentAt == askedAt ? askLeader(now) : List.of();
  }

  public List<Effect> leaderAnswered(long sentAt, LeaseVerdict verdict) {
    if (released) {
      return List.of();
    }
    return switch (verdict) {
      case LEASE_VERDICT_GRANTED -> granted(sentAt);
      case LEASE_VERDICT_DEPOSED -> depose();
      case LEASE_VERDICT_RELEASED -> release();
      case LEASE_VERDICT_WAIT, LEASE_VERDICT_UNSPECIFIED, UNRECOGNIZED -> List.of();
    };
  }

  private List<Effect> release() {
    released = true;
    return List.of(new Release());
  }

  /// Ends the lease for good. The owner then asks only for its release.
  public List<Effect> depose() {
    deposed = true;
    deadline = 0;
    return released ? List.of() : List.of(new Kill());
  }

  private List<Effect> granted(long sentAt) {
    open &= sentAt < askedAt;
    var end = sentAt + StandbySettings.LEASE.toMillis();
    if (deposed || end <= deadline) {
      return List.of();
    }
    deadline = end;
    return List.of(new Extend(end));
  }
}
