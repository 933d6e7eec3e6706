package dev.skein.worker.volume.lease;

import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.Peer;
import dev.skein.proto.v1.PromisedLease;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;

/// What a standby's node has on its disk about the owner's lease, and its answer to the owner.
/// Pure.
public record StandbyPromise(PromisedLease record) {
  /// Before a promise or a refusal, and after the standby's end.
  public static final StandbyPromise NONE = new StandbyPromise(PromisedLease.getDefaultInstance());

  /// A refusal stays in force.
  public StandbyPromise promised(VolumeOrder standby) {
    var owner =
        Peer.newBuilder()
            .setNodeId(standby.getJob().getSourceNodeId())
            .setName(standby.getSourceName())
            .setAddr(standby.getSourceAddr())
            .setPort(standby.getSourcePort());
    return new StandbyPromise(record.toBuilder().setOwner(owner).build());
  }

  public StandbyPromise refused() {
    return new StandbyPromise(record.toBuilder().setRefused(true).build());
  }

  public StandbyPromise resumed() {
    return new StandbyPromise(record.toBuilder().clearRefused().build());
  }

  /// Whether this node may release the owner after the standby's end. A refusal shows a failover to
  /// this node. A copy that never expires shows that the owner was lost, and may have a successor.
  public boolean releases(VolumeJob ended) {
    return verdict() == LeaseVerdict.LEASE_VERDICT_GRANTED && ended.hasKeepOld();
  }

  /// The answer to a request that has arrived.
  public LeaseVerdict verdict() {
    return record.hasOwner() && !record.getRefused()
        ? LeaseVerdict.LEASE_VERDICT_GRANTED
        : LeaseVerdict.LEASE_VERDICT_WAIT;
  }
}
