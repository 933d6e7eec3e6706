package dev.skein.manager.rpc.auth;

import dev.skein.manager.rpc.LeaderChannel;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterStore;
import dev.skein.state.Tokens;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.net.InetSocketAddress;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.time.InstantSource;
import java.util.function.Function;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/// Identifies the caller by its certificate, refuses calls that its role does not allow, and
/// provides it as [Caller#current()]. The user for whom a manager calls is [Principals#CURRENT].
///
/// The TLS layer has already verified that the certificate belongs to this cluster. Its validity
/// period is checked for each call, because connections outlive certificates. A certificate that is
/// not valid now only allows renewal.
public final class CallerInterceptor implements ServerInterceptor {

  private static final String SUBJECT = "skein-subject";
  private static final String RENEWAL =
      CertificateAuthorityGrpc.getIssueCertificateMethod().getFullMethodName();
  private static final Metadata.Key<String> ON_BEHALF_OF =
      Metadata.Key.of("skein-on-behalf-of", Metadata.ASCII_STRING_MARSHALLER);

  /// Current roles of nodes. Certificates may be older.
  @FunctionalInterface
  public interface Roster {
    /// The node's current role: `certified` unless it was demoted, `NODE_ROLE_UNSPECIFIED` if it
    /// was removed.
    NodeRole roleOf(String nodeId, NodeRole certified);

    /// Whether the node is known here as a manager. A follower may learn of a new manager late.
    default boolean listsAsManager(String nodeId) {
      return roleOf(nodeId, NodeRole.NODE_ROLE_MANAGER) == NodeRole.NODE_ROLE_MANAGER;
    }
  }

  private final @Nullable Caller local;
  private final Roster roster;
  private final InstantSource clock;
  private final @Nullable CallAudit audit;
  private final Function<String, @Nullable Principal> tokens;
  private final CallLimit calls = new CallLimit();

  private CallerInterceptor(
      @Nullable Caller local,
      Roster roster,
      InstantSource clock,
      @Nullable CallAudit audit,
      Function<String, @Nullable Principal> tokens) {
    this.tokens = tokens;
    this.audit = audit;
    this.local = local;
    this.roster = roster;
    this.clock = clock;
  }

  /// For the server that other nodes reach over TLS.
  public static CallerInterceptor forRemoteCalls(Roster roster, InstantSource clock) {
    return new CallerInterceptor(null, roster, clock, null, _ -> null);
  }

  /// A new interceptor like this one that writes the audit log.
  public CallerInterceptor recording(CallAudit audit) {
    return new CallerInterceptor(local, roster, clock, audit, tokens);
  }

  /// A new interceptor like this one that takes the rights of tokens from the store, whatever the
  /// calling manager's replica says. Others refuse all tokens.
  public CallerInterceptor resolving(ClusterStore store, InstantSource wall) {
    return new CallerInterceptor(
        local, roster, clock, audit, id -> Tokens.principal(store.state(), id, wall.instant()));
  }

  /// For the in-process server, where this node is the only caller.
  public static CallerInterceptor forLocalCalls(String nodeId) {
    return new CallerInterceptor(
        new Caller(nodeId, NodeRole.NODE_ROLE_MANAGER, null),
        (ignored, certified) -> certified,
        () -> Instant.EPOCH,
        null,
        _ -> null);
  }

  /// Headers that forward a call on behalf of `caller`. Servers accept them only from managers.
  public static Metadata onBehalfOf(Caller caller) {
    var headers = new Metadata();
    var end = caller.outOfDate();
    headers.put(
        ON_BEHALF_OF,
        caller.nodeId()
            + "/"
            + caller.role().getNumber()
            + (end == null ? "" : "/" + end.getEpochSecond()));
    return headers;
  }

  @Override
  public <ReqT, RespT> ServerCall.Listener<ReqT> interceptCall(
      ServerCall<ReqT, RespT> call, Metadata headers, ServerCallHandler<ReqT, RespT> next) {
    var connected = Caller.ANONYMOUS;
    Caller certified;
    Principal vouchedFor;
    try {
      connected = identify(call);
      var claim = headers.get(ON_BEHALF_OF);
      if (claim != null && !isValidManager(connected)) {
        return refuseForwarder(call, connected);
      }
      certified = claim == null ? connected : claimed(claim);
      vouchedFor = headers.get(Principals.HEADER);
    } catch (IllegalArgumentException e) {
      return refuse(call, connected, Status.UNAUTHENTICATED.withDescription(e.getMessage()));
    }
    var caller = present(certified);
    var method = call.getMethodDescriptor();
    if (certified.isMember() && !caller.isMember()) {
      return refuse(call, caller, removed(caller.nodeId()));
    }
    if (caller.outOfDate() != null && !RENEWAL.equals(method.getFullMethodName())) {
      return refuse(
          call,
          caller,
          Status.UNAUTHENTICATED.withDescription(
              "the certificate of node %s, valid until %s, can only be renewed (the time here is %s)"
                  .formatted(caller.nodeId(), caller.outOfDate(), clock.instant())));
    }
    if (!AccessPolicy.allows(String.valueOf(method.getServiceName()), caller)) {
      return refuse(
          call,
          caller,
          Status.PERMISSION_DENIED.withDescription(
              (caller.isMember() ? "a worker" : "a caller without a certificate")
                  + " may not call "
                  + method.getFullMethodName()));
    }
    var actsAsManager =
        !certified.equals(connected)
            || AccessPolicy.needsListedManager(String.valueOf(method.getServiceName()));
    if (actsAsManager && !roster.listsAsManager(connected.nodeId())) {
      return refuseForNow(call, connected);
    }
    var principal = principal(caller, vouchedFor);
    if (principal == null) {
      // Not for the audit log: the calling manager has done nothing wrong.
      call.close(
          Status.UNAUTHENTICATED.withDescription("the token has expired or was revoked"),
          new Metadata());
      return new ServerCall.Listener<>() {};
    }
    // A forwarded call is recorded by the first manager, which knows the caller's address.
    var handler =
        audit != null && certified.equals(connected) ? audit.watching(call, caller, next) : next;
    var context =
        Context.current()
            .withValues(
                Caller.KEY, caller, Principals.CURRENT, principal, Caller.SOURCE, source(call));
    // The forwarding manager has already counted callers without a certificate.
    if (caller.isManager() || (connected.isMember() && !caller.isMember())) {
      return Contexts.interceptCall(context, call, headers, handler);
    }
    var holder = CallLimit.holder(caller, call);
    var max = caller.isMember() ? CallLimit.WORKER : CallLimit.STRANGERS;
    if (!calls.begin(holder, max)) {
      return refuse(
          call,
          caller,
          Status.RESOURCE_EXHAUSTED.withDescription(
              "%s has %d calls open, the limit".formatted(holder, max)));
    }
    return calls.counted(holder, Contexts.interceptCall(context, call, headers, handler));
  }

  /// Whether a manager with a valid certificate makes this call for itself. Doesn't block.
  public boolean isFromManager(ServerCall<?, ?> call, Metadata headers) {
    try {
      return !headers.containsKey(ON_BEHALF_OF) && isValidManager(identify(call));
    } catch (IllegalArgumentException unidentified) {
      return false;
    }
  }

  private boolean isValidManager(Caller certified) {
    return certified.outOfDate() == null && present(certified).isManager();
  }

  /// Only a manager may vouch for a user. One that names none asks for itself. Null for a token
  /// that is not valid.
  private @Nullable Principal principal(Caller caller, @Nullable Principal vouchedFor) {
    if (caller.isManager() && vouchedFor != null) {
      var tokenId = vouchedFor.getTokenId();
      var user = tokenId.isEmpty() ? vouchedFor : tokens.apply(tokenId);
      return user == null
          ? null
          : user.toBuilder().setForwardedBy(local == null ? caller.nodeId() : "").build();
    }
    return Principal.newBuilder()
        .setUser("node=" + caller.nodeId())
        .setRole(caller.isManager() ? UserRole.USER_ROLE_ADMIN : UserRole.USER_ROLE_UNSPECIFIED)
        .build();
  }

  private Caller identify(ServerCall<?, ?> call) {
    if (local != null) {
      return local;
    }
    var session = call.getAttributes().get(Grpc.TRANSPORT_ATTR_SSL_SESSION);
    if (session == null) {
      throw new IllegalArgumentException("only calls over TLS are served");
    }
    try {
      var certificate = (X509Certificate) session.getPeerCertificates()[0];
      var subject = subject(session, certificate);
      var valid = CertificateValidity.objection(certificate, clock.instant()) == null;
      return new Caller(
          subject.nodeId(), subject.role(), valid ? null : certificate.getNotAfter().toInstant());
    } catch (SSLPeerUnverifiedException e) {
      return Caller.ANONYMOUS;
    }
  }

  /// Parses the name once for each connection.
  private static NodeSubject subject(SSLSession session, X509Certificate certificate) {
    if (session.getValue(SUBJECT) instanceof NodeSubject known) {
      return known;
    }
    var subject = NodeSubject.of(certificate);
    session.putValue(SUBJECT, subject);
    return subject;
  }

  private Caller present(Caller certified) {
    return certified.isMember()
        ? new Caller(
            certified.nodeId(),
            roster.roleOf(certified.nodeId(), certified.role()),
            certified.outOfDate())
        : certified;
  }

  /// The caller that a manager forwards a call for.
  private static Caller claimed(String claim) {
    var parts = claim.split("/", -1);
    var role =
        parts.length == 2 || parts.length == 3
            ? NodeRole.forNumber(Integer.parseInt(parts[1]))
            : null;
    if (role == null) {
      throw new IllegalArgumentException("malformed skein-on-behalf-of header: " + claim);
    }
    return new Caller(
        parts[0], role, parts.length == 3 ? Instant.ofEpochSecond(Long.parseLong(parts[2])) : null);
  }

  private <ReqT> ServerCall.Listener<ReqT> refuse(
      ServerCall<ReqT, ?> call, Caller caller, Status status) {
    if (audit != null) {
      audit.refused(call, caller, status);
    }
    call.close(status, new Metadata());
    return new ServerCall.Listener<>() {};
  }

  /// Ignoring the claim would give the original caller the forwarder's identity. That caller has
  /// done nothing wrong and may try another manager, so the status is one that the forwarder passes
  /// on without retrying.
  private <ReqT> ServerCall.Listener<ReqT> refuseForwarder(
      ServerCall<ReqT, ?> call, Caller forwarder) {
    if (audit != null) {
      audit.refused(call, forwarder, Status.PERMISSION_DENIED);
    }
    call.close(
        Status.ABORTED.withDescription(
            "node %s can't forward calls, because it is no longer a manager or has no valid certificate as one: try another manager"
                .formatted(forwarder.nodeId())),
        new Metadata());
    return new ServerCall.Listener<>() {};
  }

  /// A follower can't tell a removed manager from a new one, so the caller may try again.
  private <ReqT> ServerCall.Listener<ReqT> refuseForNow(ServerCall<ReqT, ?> call, Caller caller) {
    if (audit != null) {
      audit.refused(call, caller, Status.PERMISSION_DENIED);
    }
    var trailers = new Metadata();
    trailers.put(LeaderChannel.NOT_BEGUN, "true");
    call.close(
        Status.UNAVAILABLE.withDescription(
            "node %s is not known here as a manager: if it has just become one, try again"
                .formatted(caller.nodeId())),
        trailers);
    return new ServerCall.Listener<>() {};
  }

  static Status removed(String nodeId) {
    return Status.PERMISSION_DENIED.withDescription(
        "node " + nodeId + " is not a member of this swarm (any more)");
  }

  private static String source(ServerCall<?, ?> call) {
    return call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR) instanceof InetSocketAddress at
            && !at.getAddress().isLoopbackAddress()
            && !at.getAddress().isLinkLocalAddress()
        ? at.getAddress().getHostAddress()
        : "";
  }
}
