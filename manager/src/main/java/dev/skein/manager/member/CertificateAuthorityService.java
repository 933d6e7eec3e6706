package dev.skein.manager.member;

import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.manager.session.dispatch.ReportedAddress;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.manager.tunnel.admission.TunnelRules;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.RootCertificates;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.service.Defaults;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.GetRootCertificateRequest;
import dev.skein.proto.v1.GetRootCertificateResponse;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.IssueCertificateResponse;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import io.grpc.Channel;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.function.BooleanSupplier;

/// Issues node certificates. Runs on every manager; followers forward requests for certificates to
/// the leader.
public final class CertificateAuthorityService
    extends CertificateAuthorityGrpc.CertificateAuthorityImplBase {

  /// Maximum nodes in a cluster. Further joins are refused, so that a leaked token can't fill the
  /// state.
  public static final int NODES_MAX = 10_000;

  /// A trailer that marks the refusal of a manager that has heard from no leader since its start.
  public static final Metadata.Key<String> NO_STATE =
      Metadata.Key.of("skein-no-state", Metadata.ASCII_STRING_MARSHALLER);

  private static final int ATTEMPTS_MAX = 10;

  private final ClusterStore store;
  private final BooleanSupplier leads;
  private final Channel leader;
  private final InstantSource clock;
  private final SecureRandom random;

  /// @param leads whether this manager leads
  /// @param leader channel to the leader, for requests that this manager can't serve
  public CertificateAuthorityService(
      ClusterStore store,
      BooleanSupplier leads,
      Channel leader,
      InstantSource clock,
      SecureRandom random) {
    this.store = store;
    this.leads = leads;
    this.leader = leader;
    this.clock = clock;
    this.random = random;
  }

  @Override
  public void getRootCertificate(
      GetRootCertificateRequest request, StreamObserver<GetRootCertificateResponse> observer) {
    UnaryResponse.to(
        observer,
        () -> {
          var cluster = cluster(store.state());
          return GetRootCertificateResponse.newBuilder()
              .setCertificate(cluster.getRootCa().getCertificate())
              .setCrossSigned(cluster.getRootRotation().getCrossSigned())
              .build();
        });
  }

  @Override
  public void issueCertificate(
      IssueCertificateRequest request, StreamObserver<IssueCertificateResponse> observer) {
    var caller = Caller.current();
    UnaryResponse.to(
        observer,
        () -> {
          if (!leads.getAsBoolean()) {
            return CertificateAuthorityGrpc.newBlockingV2Stub(leader)
                .withInterceptors(
                    MetadataUtils.newAttachHeadersInterceptor(CallerInterceptor.onBehalfOf(caller)))
                .withDeadline(UnaryResponse.deadline())
                .issueCertificate(request);
          }
          return issue(UnaryResponse.await(store.read()), request, caller);
        });
  }

  /// Issues a certificate. Retries when the node's object has changed meanwhile.
  private IssueCertificateResponse issue(
      ClusterState state, IssueCertificateRequest request, Caller caller)
      throws StatusException, InterruptedException {
    var latest = state;
    for (var attempt = 1; ; attempt++) {
      try {
        return request.getToken().isEmpty()
            ? renew(latest, request, caller)
            : admit(latest, request);
      } catch (StatusException e) {
        if (e.getStatus().getCode() != Status.Code.ABORTED || attempt == ATTEMPTS_MAX) {
          throw e;
        }
        latest = store.state();
      }
    }
  }

  private IssueCertificateResponse admit(ClusterState state, IssueCertificateRequest request)
      throws StatusException, InterruptedException {
    var cluster = cluster(state);
    var role = roleOf(cluster, request.getToken());
    var harmless = request.getOnlyRaftPortClosed() && ClusterTunnel.isRequired(state);
    if (role == NodeRole.NODE_ROLE_MANAGER && !request.getManagerProblem().isEmpty() && !harmless) {
      throw Rejection.precondition("this node can't be a manager: %s", request.getManagerProblem());
    }
    if (state.nodes().size() >= NODES_MAX) {
      throw Rejection.exhausted("this swarm already has %s nodes, which is the limit", NODES_MAX);
    }
    var intake = new ReportSanitizer();
    var hostname = intake.line("host name", request.getHostname(), ReportSanitizer.HOSTNAME_CHARS);
    var addr = intake.line("address", request.getAddr(), ReportSanitizer.HOSTNAME_CHARS);
    if (!intake.remarks().isEmpty()) {
      throw Rejection.invalid("this node can't join with this: %s", intake.remarks());
    }
    var problem = addr.isEmpty() ? null : ReportedAddress.problem(state, addr, "");
    if (problem != null) {
      throw Rejection.invalid("%s", problem);
    }
    var availability =
        request.getAvailability() == NodeAvailability.NODE_AVAILABILITY_UNSPECIFIED
            ? NodeAvailability.NODE_AVAILABILITY_ACTIVE
            : request.getAvailability();
    var spec =
        NodeSpec.newBuilder()
            .setRole(role)
            .setAvailability(availability)
            .setEphemeral(request.getEphemeral());
    if (request.hasEphemeralAfter()) {
      spec.setEphemeralAfter(request.getEphemeralAfter());
    }
    Admission.requireValid(spec.build());
    var now = clock.instant();
    var known = joining(state, request.getCsr());
    TunnelRules.checkJoin(state, known.getId(), request);
    var node =
        known.toBuilder()
            .setSpec(spec)
            .setDescription(NodeDescription.newBuilder().setHostname(hostname))
            .setStatus(
                NodeStatus.newBuilder()
                    .setState(NodeState.NODE_STATE_UNKNOWN)
                    .setAddr(addr)
                    .setSince(Times.timestamp(now)))
            .setTunnelUntested(
                tunnelPort(cluster) != 0
                    && FeatureLevels.level(cluster) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE)
            .setRole(role);
    return sign(cluster, node, request.getCsr(), state.node(known.getId()) == null);
  }

  /// The joining node: a new one, or a known one whose earlier answer was lost.
  private static Node joining(ClusterState state, String csr) throws StatusException {
    String id;
    try {
      id = CertificateRequest.nodeId(csr);
    } catch (IllegalArgumentException e) {
      throw Status.INVALID_ARGUMENT.withDescription(e.getMessage()).asException();
    }
    var known = state.node(id);
    if (known == null) {
      return Node.newBuilder().setId(id).build();
    }
    // Managers learn a node's platform when it first connects.
    if (known.getDescription().hasPlatform()) {
      throw Rejection.precondition("node %s has joined already, and has a certificate", id);
    }
    return known;
  }

  private IssueCertificateResponse renew(
      ClusterState state, IssueCertificateRequest request, Caller caller)
      throws StatusException, InterruptedException {
    if (!caller.isMember()) {
      throw Status.UNAUTHENTICATED
          .withDescription("a certificate is issued for a join token, or to a node that has one")
          .asException();
    }
    var node = state.node(caller.nodeId());
    if (node == null) {
      throw Status.PERMISSION_DENIED
          .withDescription("node " + caller.nodeId() + " was removed from this swarm")
          .asException();
    }
    requireLatest(node, caller);
    // A demoted manager keeps its role until it has left the Raft group.
    var role = node.hasManagerStatus() ? NodeRole.NODE_ROLE_MANAGER : node.getSpec().getRole();
    var renewed = node.toBuilder().setRole(role).clearCertificateRenewedFrom();
    if (caller.outOfDate() != null) {
      renewed.setCertificateRenewedFrom(Times.timestamp(caller.outOfDate()));
    }
    return sign(cluster(state), renewed, request.getCsr(), false);
  }

  /// A certificate that is not valid now can be renewed if it is the node's latest. The one before
  /// it also counts until the node connects with the latest, whose delivery may have failed. An
  /// older certificate comes from a backup or was stolen.
  private static void requireLatest(Node node, Caller caller) throws StatusException {
    var end = caller.outOfDate();
    if (end != null
        && end.getEpochSecond() != node.getCertificateExpiresAt().getSeconds()
        && end.getEpochSecond() != node.getCertificateRenewedFrom().getSeconds()) {
      throw Status.PERMISSION_DENIED
          .withDescription(
              ("node %s was given a newer certificate than the one valid until %s; make it leave"
                      + " the swarm (--force) and join again")
                  .formatted(node.getId(), end))
          .asException();
    }
  }

  private IssueCertificateResponse sign(
      Cluster cluster, Node.Builder node, String request, boolean isNew)
      throws StatusException, InterruptedException {
    var now = clock.instant();
    var expiry = Defaults.nodeCertificateExpiry(cluster);
    String certificate;
    try {
      certificate =
          RootAuthority.of(RootCertificates.issuer(cluster), random)
              .issue(
                  request,
                  new NodeSubject(node.getId(), node.getRole(), cluster.getId()),
                  now,
                  expiry);
    } catch (IllegalArgumentException e) {
      throw Status.INVALID_ARGUMENT.withDescription(e.getMessage()).asException();
    }
    node.setCertificateExpiresAt(Times.timestamp(now.plus(expiry)));
    var change = isNew ? ChangeSets.create(node.build()) : ChangeSets.update(node.build());
    var index = UnaryResponse.await(store.propose(ChangeSets.of(now, change)));
    if (!RootCertificates.trusted(cluster(store.state()))
        .equals(RootCertificates.trusted(cluster))) {
      // The rotation did not wait for a node that it did not know yet.
      throw Status.ABORTED.withDescription("the root is being rotated; try again").asException();
    }
    return IssueCertificateResponse.newBuilder()
        .setNodeId(node.getId())
        .setCertificate(certificate)
        .setIndex(index)
        .setTunnelPort(tunnelPort(cluster))
        .setRole(node.getRole())
        .setTrustRoot(RootCertificates.trusted(cluster))
        .setUnlockKey(node.getRole() == NodeRole.NODE_ROLE_MANAGER ? cluster.getUnlockKey() : "")
        .build();
  }

  private static int tunnelPort(Cluster cluster) {
    return cluster.getTunnelPhase() == TunnelPhase.TUNNEL_PHASE_ON
        ? Tunnels.port(cluster.getSpec().getTunnel())
        : 0;
  }

  /// Always compares both tokens, so that timing reveals nothing.
  private static NodeRole roleOf(Cluster cluster, String token) throws StatusException {
    var tokens = cluster.getJoinTokens();
    var worker = JoinToken.parse(tokens.getWorker()).matches(token);
    var manager = JoinToken.parse(tokens.getManager()).matches(token);
    if (manager) {
      return NodeRole.NODE_ROLE_MANAGER;
    }
    if (worker) {
      return NodeRole.NODE_ROLE_WORKER;
    }
    throw Rejection.invalid("A valid join token is necessary to join this cluster");
  }

  private static Cluster cluster(ClusterState state) throws StatusException {
    var cluster = state.cluster();
    if (cluster == null) {
      var trailers = new Metadata();
      trailers.put(NO_STATE, "1");
      throw Status.UNAVAILABLE.withDescription(ReleasedSentences.NO_STATE).asException(trailers);
    }
    return cluster;
  }
}
