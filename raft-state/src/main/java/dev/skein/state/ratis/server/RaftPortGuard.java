package dev.skein.state.ratis.server;

import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftTls;
import dev.skein.state.ratis.read.TermService;
import dev.skein.state.ratis.storage.VoteDurability;
import dev.skein.state.ratis.transport.RaftAcceptor;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.X509ExtendedTrustManager;
import org.apache.ratis.grpc.server.GrpcServices;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.thirdparty.io.grpc.Attributes;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCall;
import org.apache.ratis.thirdparty.io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import org.apache.ratis.thirdparty.io.grpc.Grpc;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerCallExecutorSupplier;
import org.apache.ratis.thirdparty.io.grpc.ServerCallHandler;
import org.apache.ratis.thirdparty.io.grpc.ServerInterceptor;
import org.apache.ratis.thirdparty.io.grpc.ServerTransportFilter;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;
import org.jspecify.annotations.Nullable;

/// Restricts the Raft port to calls between members. Refuses Ratis' client and administration
/// services, which could rewrite the configuration: changes go through this process. Makes votes
/// and snapshot receipts durable before they are sent. Adds [TermService].
///
/// Checks the certificate of each connection again: TLS skips that when it resumes a session, and
/// the certificate may have expired since.
final class RaftPortGuard
    implements GrpcServices.Customizer, ServerCallExecutorSupplier, ServerInterceptor {
  private static final String KEY_TYPE = "EC";
  private static final Attributes.Key<String> REFUSAL = Attributes.Key.create("skein-refusal");
  private static final String VOTE =
      RaftServerProtocolServiceGrpc.getRequestVoteMethod().getFullMethodName();
  private static final String SNAPSHOT =
      RaftServerProtocolServiceGrpc.getInstallSnapshotMethod().getFullMethodName();

  private final VoteDurability votes;
  private final SealedStateMachine machine;
  private final TermService terms;
  private final @Nullable RaftTls tls;
  private final @Nullable RaftAcceptor acceptor;

  /// @param tls null for plaintext
  /// @param acceptor null for plaintext
  RaftPortGuard(
      VoteDurability votes,
      SealedStateMachine machine,
      TermService terms,
      @Nullable RaftTls tls,
      @Nullable RaftAcceptor acceptor) {
    this.terms = terms;
    this.tls = tls;
    this.acceptor = acceptor;
    this.votes = votes;
    this.machine = machine;
  }

  @Override
  public NettyServerBuilder customize(
      NettyServerBuilder builder, EnumSet<GrpcServices.Type> types) {
    if (tls != null) {
      builder.addTransportFilter(new Certificates(tls.trust()));
    }
    builder
        .addService(terms.definition())
        .callExecutor(this)
        .intercept(this)
        .keepAliveTime(RaftLimits.IDLE_PROBE.toSeconds(), TimeUnit.SECONDS);
    return acceptor == null ? builder : acceptor.guard(builder);
  }

  /// Terms are told on the network thread, because every read waits for them.
  @Override
  public <Q, R> @Nullable Executor getExecutor(ServerCall<Q, R> call, Metadata headers) {
    return TermService.NAME.equals(call.getMethodDescriptor().getServiceName())
        ? Runnable::run
        : null;
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    String refusal = call.getAttributes().get(REFUSAL);
    if (refusal != null) {
      call.close(Status.UNAUTHENTICATED.withDescription(refusal), new Metadata());
      return new ServerCall.Listener<>() {};
    }
    String service = call.getMethodDescriptor().getServiceName();
    if (TermService.NAME.equals(service)) {
      return next.startCall(call, headers);
    }
    if (!RaftServerProtocolServiceGrpc.SERVICE_NAME.equals(service)) {
      call.close(
          Status.PERMISSION_DENIED.withDescription(service + " is not served to others"),
          new Metadata());
      return new ServerCall.Listener<>() {};
    }
    String method = call.getMethodDescriptor().getFullMethodName();
    if (VOTE.equals(method)) {
      return startVote(call, headers, next);
    }
    return next.startCall(
        SNAPSHOT.equals(method) ? beforeReply(call, _ -> machine.syncReceipt()) : call, headers);
  }

  private <Q, R> ServerCall.Listener<Q> startVote(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    AtomicReference<RequestVoteRequestProto> request = new AtomicReference<>();
    Consumer<R> sync =
        reply -> {
          if (((RequestVoteReplyProto) reply).getServerReply().getSuccess()) {
            votes.syncVote(Objects.requireNonNull(request.get(), "request"));
          } else {
            votes.sync();
          }
        };
    return new SimpleForwardingServerCallListener<>(
        next.startCall(beforeReply(call, sync), headers)) {
      @Override
      public void onMessage(Q message) {
        request.set((RequestVoteRequestProto) message);
        super.onMessage(message);
      }
    };
  }

  /// @param sync throws to withhold the reply
  private static <Q, R> ServerCall<Q, R> beforeReply(ServerCall<Q, R> call, Consumer<R> sync) {
    return new ForwardingServerCall.SimpleForwardingServerCall<>(call) {
      @Override
      public void sendMessage(R message) {
        sync.accept(message);
        super.sendMessage(message);
      }
    };
  }

  private static final class Certificates extends ServerTransportFilter {
    private final X509ExtendedTrustManager trust;

    Certificates(X509ExtendedTrustManager trust) {
      this.trust = trust;
    }

    @Override
    public Attributes transportReady(Attributes connection) {
      SSLSession session = connection.get(Grpc.TRANSPORT_ATTR_SSL_SESSION);
      try {
        if (session == null) {
          throw new CertificateException("only calls over TLS are served");
        }
        Certificate[] shown = session.getPeerCertificates();
        trust.checkClientTrusted(
            Arrays.copyOf(shown, shown.length, X509Certificate[].class), KEY_TYPE);
        return connection;
      } catch (CertificateException | SSLPeerUnverifiedException e) {
        return connection.toBuilder().set(REFUSAL, String.valueOf(e.getMessage())).build();
      }
    }
  }
}
