package dev.skein.worker.volume.job;

import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;

/// The leases that keep two copies of a volume from serving at once. Each call can be repeated, and
/// what it has done outlasts the daemon. Thread-safe; calls block.
public interface StandbyLeases {
  /// On the owner: from now on, tasks run with the standby's volumes only while the standby's node
  /// or the leader renews the lease. Only the answer to a renewal ends that.
  void hold(VolumeOrder standby) throws IOException, InterruptedException;

  /// On the standby's node: renews the lease of the owner at the order's address from now on,
  /// unless [#refuse] is in force.
  void promise(VolumeOrder standby) throws IOException;

  /// On the standby's node: grants no renewal after this call has returned.
  ///
  /// @return for how long the owner's tasks may still run
  Duration refuse(VolumeOrder failover) throws IOException;

  /// On the standby's node: ends [#refuse], after a failover that has failed.
  void resume(String standbyId) throws IOException;

  /// On the standby's node: releases an owner that still has the volumes, grants no more renewals,
  /// and deletes its records of the standby. Waits for the owner for at most the time of a lease.
  void forget(VolumeJob ended) throws IOException, InterruptedException;

  /// On the standby's node: withdraws the promises for all other standbys, which a restored swarm
  /// does not know. Blocks only if there are some.
  default void retain(Set<String> orderedIds) {}

  /// On a former owner: kills the tasks with the failover's volumes, without letting them run
  /// again.
  void depose(VolumeJob failover) throws IOException, InterruptedException;
}
