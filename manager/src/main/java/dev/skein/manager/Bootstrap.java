package dev.skein.manager;

import dev.skein.common.time.Times;
import dev.skein.manager.backup.query.RestoredTokens;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.manager.singleton.state.LeaseHolders;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.RootCa;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.security.SecureRandom;
import java.time.Instant;

/// Builds the changes that found a cluster, or restore one whose managers lost their quorum.
public final class Bootstrap {

  private static final String NAME = "default";

  private Bootstrap() {}

  /// Founds a cluster with its first node.
  ///
  /// @param settings the cluster's id and the user's settings
  public static ChangeSet create(
      Cluster settings, RootCa root, Node first, Instant now, SecureRandom random) {
    var name = settings.getSpec().getName();
    var cluster =
        settings.toBuilder()
            .setSpec(settings.getSpec().toBuilder().setName(name.isEmpty() ? NAME : name))
            .setRootCa(root)
            .setFeatureLevel(FeatureLevels.PROGRAM)
            .setJoinTokens(JoinToken.createBoth(root, random));
    return ChangeSets.of(now, ChangeSets.create(cluster.build()), ChangeSets.create(first));
  }

  /// The node that becomes the only manager. It keeps its settings, and what the cluster has
  /// recorded about it, such as the replicas that have their data there.
  ///
  /// @param self the node as a new cluster would know it
  /// @param availability unspecified keeps the node's
  public static Node survivor(ClusterState state, Node self, NodeAvailability availability) {
    var before = state.node(self.getId());
    if (before == null) {
      return self;
    }
    var node =
        before.toBuilder()
            .setDescription(self.getDescription())
            .setStatus(self.getStatus())
            .setManagerStatus(self.getManagerStatus())
            .clearManagerProblem()
            .setRole(self.getRole())
            .setCertificateExpiresAt(self.getCertificateExpiresAt())
            .clearCertificateRenewedFrom();
    node.getSpecBuilder().setRole(NodeRole.NODE_ROLE_MANAGER);
    if (availability != NodeAvailability.NODE_AVAILABILITY_UNSPECIFIED) {
      node.getSpecBuilder().setAvailability(availability);
    }
    if (node.getSpec().getAvailability() != NodeAvailability.NODE_AVAILABILITY_DRAIN) {
      node.clearDrainStartedAt().getSpecBuilder().clearMoveVolumes();
    }
    return node.build();
  }

  /// Makes `survivor` the only manager after the quorum was lost. All other managers become workers
  /// and must join again to be managers. Services and tasks stay as they are.
  ///
  /// @param spec cluster settings to change; unset fields keep their values
  /// @param survivor this node's new object; its version is taken from `state`
  /// @param isDamaged whether the end of the survivor's log was lost
  public static ChangeSet aloneAgain(
      ClusterState state, ClusterSpec spec, Node survivor, boolean isDamaged, Instant now) {
    var changes = ChangeSet.newBuilder().setProposedAt(Times.timestamp(now));
    var cluster = state.cluster();
    // A cluster's only manager has missed no commit.
    var mayLackCommits = isDamaged || state.managers().size() > 1;
    if (cluster != null) {
      var changed = mayLackCommits ? LeaseHolders.asIncomplete(cluster) : cluster;
      if (spec.getSerializedSize() > 0) {
        changed = changed.toBuilder().setSpec(merged(cluster.getSpec(), spec)).build();
      }
      if (spec.getSerializedSize() > 0 || !changed.equals(cluster)) {
        changes.addChanges(ChangeSets.update(changed));
      }
    }
    for (var node : state.nodes().values()) {
      if (node.getId().equals(survivor.getId())) {
        changes.addChanges(
            ChangeSets.update(survivor.toBuilder().setVersion(node.getVersion()).build()));
      } else if (node.hasManagerStatus()
          || node.getSpec().getRole() == NodeRole.NODE_ROLE_MANAGER) {
        var demoted = node.toBuilder().clearManagerStatus();
        demoted.getSpecBuilder().setRole(NodeRole.NODE_ROLE_WORKER);
        changes.addChanges(ChangeSets.update(demoted.build()));
      }
    }
    if (mayLackCommits) {
      changes.addAllChanges(RestoredTokens.changes(state, false));
    }
    return changes.build();
  }

  private static ClusterSpec merged(ClusterSpec before, ClusterSpec given) {
    var spec = before.toBuilder();
    var directory = given.getRouting().getAcme().getDirectory();
    if (!directory.isEmpty() && !directory.equals(before.getRouting().getAcme().getDirectory())) {
      // Another CA has other terms.
      spec.getRoutingBuilder().getAcmeBuilder().clearAgreeTerms();
    }
    if (given.getRouting().getTrustedProxiesCount() > 0) {
      spec.getRoutingBuilder().clearTrustedProxies();
    }
    if (given.getRouting().getProxyProtocolFromCount() > 0) {
      spec.getRoutingBuilder().clearProxyProtocolFrom();
    }
    if (given.getApi().getNamesCount() > 0) {
      spec.getApiBuilder().clearNames();
    }
    return spec.mergeFrom(given).build();
  }
}
