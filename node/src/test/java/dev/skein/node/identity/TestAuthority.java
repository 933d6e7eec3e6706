package dev.skein.node.identity;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.RootCa;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;

/// A cluster's authority that gives identities for the asking.
public final class TestAuthority {

  public static final Duration EXPIRY = Duration.ofDays(90);

  private final SecureRandom random = new SecureRandom();
  private final String clusterId;
  private final Instant now;
  public final RootCa root;

  public TestAuthority(String clusterId, Instant now) {
    this.clusterId = clusterId;
    this.now = now;
    this.root = RootAuthority.create(now, random);
  }

  public NodeIdentity manager(String nodeId) {
    return issue(nodeId, NodeRole.NODE_ROLE_MANAGER, clusterId, now);
  }

  public NodeIdentity worker(String nodeId) {
    return issue(nodeId, NodeRole.NODE_ROLE_WORKER, clusterId, now);
  }

  /// An identity of this root, whatever it says.
  ///
  /// @param from when it is issued; it is valid for [#EXPIRY]
  public NodeIdentity issue(String nodeId, NodeRole role, String clusterId, Instant from) {
    var keys = CertificateRequest.newKeyPair();
    var certificate =
        RootAuthority.of(root, random)
            .issue(
                CertificateRequest.create(keys),
                new NodeSubject(nodeId, role, clusterId),
                from,
                EXPIRY);
    return NodeIdentity.parse(keys.getPrivate(), certificate, root.getCertificate());
  }
}
