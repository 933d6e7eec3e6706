package dev.skein.node.certificate;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.model.cluster.RootCertificates;
import dev.skein.model.service.Defaults;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ClusterState;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import java.util.function.Supplier;

/// Issues a manager's own certificate while no leader can.
///
/// Managers refuse each other's expired certificates. If all expire at once (after a long shutdown,
/// or with wrong clocks), no manager could become the leader that renews them. But each has the
/// root's key in its state. This opens no new hole: anyone with a manager's disk has that key and
/// could issue any certificate.
///
/// @param replica the state applied by the manager on this node; empty if none runs, or if it has
///   not heard from a leader since its start
public record SelfIssuer(
    DaemonFiles files,
    Supplier<NodeRecord> record,
    Supplier<ClusterState> replica,
    InstantSource clock,
    SecureRandom random) {

  /// Issues an identity with a new key to replace `present`.
  ///
  /// @return empty unless both the certificate and the last known state say this node is a manager
  /// @throws IOException if the state on disk cannot be read
  Optional<NodeIdentity> issue(NodeIdentity present) throws IOException {
    var subject = present.subject();
    if (subject.role() != NodeRole.NODE_ROLE_MANAGER || record.get().getRaftId().isEmpty()) {
      return Optional.empty();
    }
    var state = lastKnown();
    var cluster = state.cluster();
    var node = state.node(subject.nodeId());
    if (cluster == null || node == null || !node.hasManagerStatus()) {
      return Optional.empty();
    }
    return Optional.of(newIdentity(cluster, subject, clock.instant(), random));
  }

  /// Issues an identity with a new key, signed by the cluster's root.
  public static NodeIdentity newIdentity(
      Cluster cluster, NodeSubject subject, Instant now, SecureRandom random) {
    var keys = CertificateRequest.newKeyPair();
    var certificate =
        RootAuthority.of(RootCertificates.issuer(cluster), random)
            .issue(
                CertificateRequest.create(keys),
                subject,
                now,
                Defaults.nodeCertificateExpiry(cluster));
    return NodeIdentity.parse(keys.getPrivate(), certificate, RootCertificates.trusted(cluster));
  }

  private ClusterState lastKnown() throws IOException {
    var applied = replica.get();
    return applied.cluster() != null ? applied : files.readState(random);
  }
}
