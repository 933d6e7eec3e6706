package dev.skein.manager.volume.service;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.FailoverRules;
import dev.skein.manager.volume.plan.StandbySuccession;
import dev.skein.manager.volume.state.OwnerOutage;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.FailoverVolumeRequest;
import dev.skein.proto.v1.Node;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.stream.Collectors;

/// Begins a user's failover. The job is the last of the changes. Pure.
record FailoverAdmission(FailoverVolumeRequest request, String id, Instant now)
    implements Mutation.WithRules {
  @Override
  public AdmissionResult decide(ClusterState state) throws Rejection {
    var failover = FailoverRules.begin(state, owner(state).getId(), request.getName(), now);
    var job = failover.job().toBuilder().setId(id).build();
    var changes = new ArrayList<Change>();
    var warnings = new ArrayList<>(MoveRules.warnings(job, request.getName()));
    var standby = state.objects(Kinds.VOLUME_JOB).get(job.getStandbyId());
    if (standby != null && !standby.getPredates().isEmpty()) {
      warnings.add(StandbySuccession.OUTDATED);
    }
    for (var other : failover.abandoned()) {
      changes.add(ChangeSets.update(Kinds.VOLUME_JOB, other));
      warnings.add("this ends " + VolumeJobs.describe(state, other));
    }
    changes.add(ChangeSets.create(Kinds.VOLUME_JOB, job));
    return new AdmissionResult(id, changes, warnings);
  }

  /// Returns the member or removed node that is meant. Of several, only a lost one can be.
  private Node owner(ClusterState state) throws Rejection {
    var name = request.getName();
    var from = request.getFrom();
    var holders = VolumeClaimHolders.of(state);
    var named = holders.stream().filter(it -> NodeNames.of(it).equalsIgnoreCase(from)).toList();
    // One node's name may also be the beginning of another's id.
    var owners =
        holders.stream()
            .filter(node -> named.isEmpty() ? node.getId().startsWith(from) : named.contains(node))
            .filter(node -> !VolumeGroup.of(state, node.getId(), name).claims().isEmpty())
            .toList();
    if (owners.isEmpty()) {
      throw Rejection.notFound(
          "no replica has a volume %s on %s", name, from.isEmpty() ? "any node" : "node " + from);
    }
    var lost = owners.stream().filter(node -> OwnerOutage.of(state, node.getId()) != null).toList();
    var meant = lost.isEmpty() ? owners : lost;
    if (meant.size() > 1) {
      throw Rejection.invalid(
          "the nodes %s each have a volume %s: choose one with --from",
          meant.stream().map(NodeNames::of).sorted().collect(Collectors.joining(", ")), name);
    }
    return meant.getFirst();
  }
}
