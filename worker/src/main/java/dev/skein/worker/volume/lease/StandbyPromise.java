package dev.skein.worker.volume.lease;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.LeaseTerm;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.Peer;
import dev.skein.proto.v1.PromisedLease;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import java.time.Duration;

/// What a standby's node has on its disk about the owner's lease, and its answer to the owner.
/// Times are milliseconds of a steady clock. Pure.
///
/// @param extendedAt the latest time at which the owner can have asked for its long lease
public record StandbyPromise(PromisedLease record, long extendedAt) {
  /// Before a promise or a refusal, and after the standby's end.
  public static final StandbyPromise NONE =
      new StandbyPromise(PromisedLease.getDefaultInstance(), 0);

  private StandbyPromise with(PromisedLease.Builder next) {
    return new StandbyPromise(next.build(), extendedAt);
  }

  /// A refusal stays in force.
  public StandbyPromise promised(VolumeOrder standby) {
    var owner =
        Peer.newBuilder()
            .setNodeId(standby.getJob().getSourceNodeId())
            .setName(standby.getSourceName())
            .setAddr(standby.getSourceAddr())
            .setPort(standby.getSourcePort());
    return with(record.toBuilder().setOwner(owner));
  }

  /// Gives an order the owner's last port, if it has none. A new leader knows the port only from
  /// the owner's report, and the owner may be unable to reach it.
  VolumeOrder withPort(VolumeOrder standby) {
    return standby.getSourcePort() == 0 && record.hasOwner()
        ? standby.toBuilder().setSourcePort(record.getOwner().getPort()).build()
        : standby;
  }

  /// Takes the long leases into account that leaders have granted. If there is a new one, requests
  /// that were sent before must no longer reach [#asked].
  public StandbyPromise told(VolumeOrder order, long now) {
    var count = order.getLeaseExtensions();
    return count == record.getLeaseExtensions()
        ? this
        : new StandbyPromise(
            record.toBuilder().setLeaseExtensions(count).setExtended(true).build(), now);
  }

  public StandbyPromise refused() {
    return with(record.toBuilder().setRefused(true));
  }

  public StandbyPromise resumed() {
    return with(record.toBuilder().clearRefused());
  }

  /// Returns the promise that must be on the disk before a request gets its [#verdict].
  ///
  /// @param stopping whether this node's daemon is about to stop
  public StandbyPromise asked(LeaseTerm term, boolean stopping, long now) {
    if (verdict(term, stopping) == LeaseVerdict.LEASE_VERDICT_EXTENDED) {
      return new StandbyPromise(record.toBuilder().setExtended(true).build(), now);
    }
    return term == LeaseTerm.LEASE_TERM_SHORT ? with(record.toBuilder().clearExtended()) : this;
  }

  /// The answer to a request that has arrived.
  public LeaseVerdict verdict(LeaseTerm term, boolean stopping) {
    if (!grants()) {
      return LeaseVerdict.LEASE_VERDICT_WAIT;
    }
    return term == LeaseTerm.LEASE_TERM_WANTS_LONG || stopping
        ? LeaseVerdict.LEASE_VERDICT_EXTENDED
        : LeaseVerdict.LEASE_VERDICT_GRANTED;
  }

  private boolean grants() {
    return record.hasOwner() && !record.getRefused();
  }

  /// Returns for how long the owner's tasks may still run, if nobody grants anything from now on.
  public Duration left(long now) {
    var ofLong = StandbySettings.LONG_LEASE.minusMillis(now - extendedAt);
    return record.getExtended() && ofLong.compareTo(StandbySettings.LEASE) > 0
        ? ofLong
        : StandbySettings.LEASE;
  }

  /// Whether this node may release the owner after the standby's end. A refusal shows a failover to
  /// this node. A copy that never expires shows that the owner was lost, and may have a successor.
  public boolean releases(VolumeJob ended) {
    return grants() && ended.hasKeepOld();
  }
}
