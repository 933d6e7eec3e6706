package dev.skein.node.swarm;

import dev.skein.api.http.ApiException;
import dev.skein.common.net.Cidr;
import dev.skein.common.time.Times;
import dev.skein.host.net.HostRoutes;
import dev.skein.host.net.Namespace;
import dev.skein.manager.Bootstrap;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.manager.tunnel.admission.TunnelRules;
import dev.skein.model.service.Defaults;
import dev.skein.node.address.DataPathRules;
import dev.skein.node.address.NodeAddresses;
import dev.skein.node.certificate.SelfIssuer;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.member.LocalManager;
import dev.skein.node.member.LocalWorkers;
import dev.skein.node.member.SurvivingNodes;
import dev.skein.node.member.SwarmMember;
import dev.skein.node.process.SystemClock;
import dev.skein.overlay.tunnel.TunnelCapability;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelSettings;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.state.ratis.storage.OfflineRaftState;
import dev.skein.state.seal.UnlockKey;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiFunction;

/// `swarm init` and `restore`: makes this node the first manager of a new swarm, or the only one of
/// an old swarm.
///
/// @param members creates a member without starting it
public record SwarmFounder(
    DaemonFiles files,
    LocalWorkers workers,
    BiFunction<NodeRecord, NodeIdentity, SwarmMember> members,
    SecureRandom random) {

  private static final String NOT_A_MANAGER =
      "This node was no swarm manager; only a manager that has the swarm's state can start a new"
          + " cluster from it.";

  /// Founds a swarm with this node as its first manager.
  ///
  /// @return the member, not yet started
  /// @throws ApiException if the request is invalid
  public SwarmMember found(InitRequest request) throws Exception {
    requireValid(request);
    var addresses = NodeAddresses.resolve(request.getListenAddr(), request.getAdvertiseAddr());
    var dataAddress = DataPathRules.address(request.getDataPathAddr());
    var settings = DataPathRules.of(request, hostNetworks());
    var description = workers.description(addresses.advertiseHost());
    var encryption =
        FirstEncryption.ofNew(request.getSpec().getTunnel(), description, TunnelCapability::isFree);
    requireUsable(addresses, encryption.phase() != TunnelPhase.TUNNEL_PHASE_OFF);
    requireValid(encryption.settings(), settings.getDataPathPort());
    var now = SystemClock.WALL.instant();
    var root = RootAuthority.create(now, random);
    if (request.getSpec().getEncryptionConfig().getAutoLockManagers()) {
      settings.setUnlockKey(UnlockKey.generate(random).text());
    }
    var cluster =
        settings
            .setId(new IdSource(random).next())
            .setSpec(request.getSpec().toBuilder().setTunnel(encryption.settings()))
            .setTunnelPhase(encryption.phase())
            .setRootCa(root)
            .build();
    var identity = firstIdentity(cluster, now);
    var record = firstRecord(cluster, identity, addresses, dataAddress);
    return establish(
        record,
        identity,
        founded -> {
          founded.manager().startFirst();
          var node = self(record, identity, request.getAvailability(), description);
          var first = Bootstrap.create(cluster, root, node, now, random);
          FirstChange.commit(
              storeOf(founded),
              state -> state.cluster() == null ? Optional.of(first) : Optional.empty());
        });
  }

  /// Makes this node the only manager of a backup's swarm.
  ///
  /// @return the member, not yet started
  /// @throws ApiException if the request is invalid, or a manager of that swarm still runs
  public SwarmMember restore(RestoreRequest asked, ClusterBackup stored) throws Exception {
    var addresses = NodeAddresses.resolve(asked.getListenAddr(), asked.getAdvertiseAddr());
    var dataAddress = DataPathRules.address(asked.getDataPathAddr());
    var now = SystemClock.WALL.instant();
    var backup = RestoredState.migrated(stored, now);
    // The old managers know only the backup's root.
    var caller = firstIdentity(Objects.requireNonNull(backup.state().cluster()), now);
    var request =
        RestoreMode.resolve(
            asked, () -> SurvivingNodes.findManager(backup.info().getManagersList(), caller));
    var description = workers.description(addresses.advertiseHost());
    var cluster =
        FirstEncryption.restored(
            RestoredState.cluster(backup, request, now, random),
            request.getDropNodes() || backup.state().nodes().size() == 1,
            description,
            TunnelCapability::isFree);
    requireUsable(addresses, cluster.getTunnelPhase() != TunnelPhase.TUNNEL_PHASE_OFF);
    var identity = firstIdentity(cluster, now);
    var record = firstRecord(cluster, identity, addresses, dataAddress);
    var state =
        RestoredState.of(
            backup,
            request,
            cluster,
            self(record, identity, request.getAvailability(), description));
    return establish(
        record,
        identity,
        restored -> {
          restored.manager().startFrom(state);
          var _ = FirstChange.awaitLeader(storeOf(restored));
        });
  }

  private static List<Cidr> hostNetworks() {
    try {
      return HostRoutes.networks(Namespace.HOST);
    } catch (IOException e) {
      // A node without `ip` has no overlay networks either.
      return List.of();
    }
  }

  private NodeIdentity firstIdentity(Cluster cluster, Instant now) {
    var subject =
        new NodeSubject(new IdSource(random).next(), NodeRole.NODE_ROLE_MANAGER, cluster.getId());
    return SelfIssuer.newIdentity(cluster, subject, now, random)
        .withUnlockKey(UnlockKey.of(cluster.getUnlockKey()));
  }

  private NodeRecord firstRecord(
      Cluster cluster, NodeIdentity identity, NodeAddresses addresses, String dataAddress) {
    return addresses.record().toBuilder()
        .setDataPathAddr(dataAddress)
        .setNodeId(identity.subject().nodeId())
        .setClusterId(cluster.getId())
        .setRole(NodeRole.NODE_ROLE_MANAGER)
        .setRaftId(LocalManager.newRaftId(random))
        .setRestoreIndex(cluster.getRestoration().getIndex())
        .addManagers(addresses.rpc())
        .build();
  }

  /// Starts a swarm's only manager with its first state.
  private interface FirstStart {
    void of(SwarmMember member) throws Exception;
  }

  /// All or nothing: after a crash, the next daemon deletes what an incomplete record has beside
  /// it.
  private SwarmMember establish(NodeRecord record, NodeIdentity identity, FirstStart start)
      throws Exception {
    var founded = members.apply(record, identity);
    try {
      files.forget();
      files.writeRecord(record.toBuilder().setIncomplete(true).build());
      files.identityStore().save(identity);
      start.of(founded);
      files.writeRecord(record);
    } catch (Exception e) {
      founded.close();
      files.forget();
      throw e;
    }
    return founded;
  }

  private static void requireUsable(NodeAddresses addresses, boolean tunnel) {
    var problem = addresses.problem(tunnel);
    if (!problem.isEmpty()) {
      throw new ApiException(400, problem);
    }
  }

  private static void requireValid(TunnelSettings tunnel, int dataPathPort) {
    try {
      TunnelRules.check(tunnel, dataPathPort);
    } catch (Rejection e) {
      throw new ApiException(400, String.valueOf(e.getMessage()));
    }
  }

  private Node self(
      NodeRecord record,
      NodeIdentity identity,
      NodeAvailability availability,
      NodeDescription description) {
    var addresses = NodeAddresses.of(record);
    return Node.newBuilder()
        .setId(record.getNodeId())
        .setRole(NodeRole.NODE_ROLE_MANAGER)
        .setSpec(
            NodeSpec.newBuilder()
                .setRole(NodeRole.NODE_ROLE_MANAGER)
                .setAvailability(
                    availability == NodeAvailability.NODE_AVAILABILITY_UNSPECIFIED
                        ? NodeAvailability.NODE_AVAILABILITY_ACTIVE
                        : availability))
        .setDescription(description)
        .setStatus(
            NodeStatus.newBuilder()
                .setState(NodeState.NODE_STATE_UNKNOWN)
                .setAddr(record.getAdvertiseHost())
                .setSince(Times.timestamp(SystemClock.WALL.instant())))
        .setManagerStatus(
            ManagerStatus.newBuilder()
                .setAddr(addresses.rpc())
                .setRaftAddr(addresses.raft())
                .setRaftId(record.getRaftId()))
        .setCertificateExpiresAt(Times.timestamp(identity.certificate().getNotAfter().toInstant()))
        .build();
  }

  private static ClusterStore storeOf(SwarmMember founded) {
    var manager = founded.manager().running();
    if (manager == null) {
      throw new IllegalStateException("the manager was not started");
    }
    return manager.store();
  }

  /// A recovered cluster keeps its networks.
  private static void requireUnchanged(InitRequest request) {
    if (request.getDefaultAddrPoolCount() > 0
        || (request.getSubnetSize() != 0 && request.getSubnetSize() != Defaults.SUBNET_SIZE)
        || request.getDataPathPort() != 0) {
      throw new ApiException(
          400,
          "DefaultAddrPool, SubnetSize and DataPathPort are those of the swarm that goes on: leave"
              + " them out");
    }
    if (request.getSpec().hasTunnel()) {
      throw new ApiException(
          400,
          "the swarm keeps its encryption; change it afterwards: skein swarm update --encrypt");
    }
    if (request.getSpec().hasTaskFirewall()) {
      throw new ApiException(
          400,
          "the swarm keeps its task firewall setting; change it afterwards: skein swarm update"
              + " --task-firewall");
    }
    if (request.getSpec().hasImageRetention()) {
      throw new ApiException(
          400,
          "the swarm keeps its image retention; change it afterwards: skein swarm update"
              + " --image-retention COUNT");
    }
    requireValid(request);
  }

  private static void requireValid(InitRequest request) {
    try {
      Admission.requireValid(request.getSpec());
    } catch (Rejection e) {
      throw new ApiException(400, String.valueOf(e.getMessage()));
    }
  }

  /// Recovers from a lost quorum: this manager becomes the only one and keeps its state. The others
  /// must not come back with their old state.
  ///
  /// @param isDamaged whether the end of this manager's log is lost
  /// @param stop stops the running node; called once the request and the node's record are checked
  /// @return the member, not yet started
  public SwarmMember foundAgain(InitRequest request, boolean isDamaged, Runnable stop)
      throws Exception {
    var record = files.readRecord().orElseThrow(() -> new ApiException(503, NOT_A_MANAGER));
    if (record.getRaftId().isEmpty()) {
      throw new ApiException(503, NOT_A_MANAGER);
    }
    var identity =
        files
            .identityStore()
            .load()
            .orElseThrow(() -> new IOException(files.identity() + " is missing"));
    var addresses =
        NodeAddresses.of(record).changed(request.getListenAddr(), request.getAdvertiseAddr());
    requireUnchanged(request);
    var dataAddress = DataPathRules.address(request.getDataPathAddr());
    if (request.getSpec().getEncryptionConfig().getAutoLockManagers()
        && identity.unlockKey() == null) {
      throw new ApiException(400, "turn autolock on afterwards: skein swarm update --autolock");
    }
    stop.run();
    requireUsable(addresses, RaftDialer.usesRpcPorts());
    var changed =
        record.toBuilder()
            .mergeFrom(addresses.record())
            .setDataPathAddr(dataAddress.isEmpty() ? record.getDataPathAddr() : dataAddress)
            .setRole(NodeRole.NODE_ROLE_MANAGER)
            .clearManagers()
            .addManagers(addresses.rpc())
            .build();
    var alone = members.apply(changed, identity);
    try {
      OfflineRaftState.forceNewCluster(
          files.raft(), alone.manager().raftMember(), files.readKeyring(random));
      alone.manager().startAgain();
      var self =
          self(
              changed,
              identity,
              request.getAvailability(),
              workers.description(addresses.advertiseHost()));
      FirstChange.commit(
          storeOf(alone),
          state -> {
            var survivor = Bootstrap.survivor(state, self, request.getAvailability());
            var now = SystemClock.WALL.instant();
            return Optional.of(
                Bootstrap.aloneAgain(state, request.getSpec(), survivor, isDamaged, now));
          });
      files.writeRecord(changed);
    } catch (Exception e) {
      alone.close();
      throw e;
    }
    return alone;
  }
}
