package dev.skein.state.ratis.read;

import dev.skein.state.ratis.RaftMember;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import javax.net.ssl.SSLException;
import org.apache.ratis.grpc.GrpcTlsConfig;
import org.apache.ratis.grpc.GrpcUtil;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.Int64Value;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerServiceDefinition;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.protobuf.ProtoUtils;
import org.apache.ratis.thirdparty.io.netty.handler.ssl.SslContext;
import org.jspecify.annotations.Nullable;

/// Lets members ask each other for the current term on the Raft port, for [ReadIndex]. Connects to
/// a member at the first request. Thread-safe.
public final class TermService implements ReadIndex.Peers, AutoCloseable {
  public static final String NAME = "skein.raft.Terms";

  /// Any number of questions, each answered in turn. A question names the member it is for: another
  /// member at its address must not answer.
  static final MethodDescriptor<StringValue, Int64Value> TERMS =
      MethodDescriptor.<StringValue, Int64Value>newBuilder()
          .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
          .setFullMethodName(MethodDescriptor.generateFullMethodName(NAME, "Terms"))
          .setRequestMarshaller(ProtoUtils.marshaller(StringValue.getDefaultInstance()))
          .setResponseMarshaller(ProtoUtils.marshaller(Int64Value.getDefaultInstance()))
          .build();

  private final String self;
  private final Supplier<RaftServer.@Nullable Division> division;
  private final @Nullable SslContext tls;
  private final LongSupplier nanoTime;

  private final Object lock = new Object();
  // Guarded by lock.
  private final Map<RaftMember, TermConnection> connections = new HashMap<>();
  private boolean closed;

  /// @param division of this member, null before it has started
  /// @param tls null for plaintext
  /// @param nanoTime monotonic clock in nanoseconds
  public TermService(
      String self,
      Supplier<RaftServer.@Nullable Division> division,
      @Nullable GrpcTlsConfig tls,
      LongSupplier nanoTime)
      throws SSLException {
    this.self = self;
    this.division = division;
    this.nanoTime = nanoTime;
    this.tls = tls == null ? null : GrpcUtil.buildSslContextForClient(tls);
  }

  // ---- Answering

  /// Its calls never block.
  public ServerServiceDefinition definition() {
    return ServerServiceDefinition.builder(NAME).addMethod(TERMS, this::answer).build();
  }

  private ServerCall.Listener<StringValue> answer(
      ServerCall<StringValue, Int64Value> call, Metadata headers) {
    call.sendHeaders(new Metadata());
    call.request(1);
    return new ServerCall.Listener<>() {
      private boolean refused;

      @Override
      public void onMessage(StringValue asked) {
        RaftServer.Division running = division.get();
        if (!asked.getValue().equals(self)) {
          refuse(Status.FAILED_PRECONDITION, "this is " + self + ", not " + asked.getValue());
        } else if (running == null || !running.getInfo().isAlive()) {
          refuse(Status.UNAVAILABLE, "Raft does not run");
        } else {
          call.sendMessage(Int64Value.of(running.getInfo().getCurrentTerm()));
          call.request(1);
        }
      }

      private void refuse(Status status, String reason) {
        refused = true;
        call.close(status.withDescription(reason), new Metadata());
      }

      @Override
      public void onHalfClose() {
        if (!refused) {
          call.close(Status.OK, new Metadata());
        }
      }
    };
  }

  // ---- Asking

  /// Closes the connections to all members but these.
  public void retain(Collection<RaftMember> members) {
    synchronized (lock) {
      List.copyOf(connections.keySet()).stream()
          .filter(member -> !members.contains(member))
          .forEach(this::disconnect);
    }
  }

  @Override
  public CompletableFuture<Long> term(RaftMember member) {
    TermConnection connection;
    synchronized (lock) {
      if (closed) {
        return CompletableFuture.failedFuture(new IllegalStateException("closed"));
      }
      connection =
          connections.computeIfAbsent(member, _ -> new TermConnection(member, tls, nanoTime));
    }
    return connection
        .ask()
        .whenComplete((_, failure) -> {
          if (failure != null) {
            reconnect(member, connection);
          }
        });
  }

  /// Drops a connection that has been silent for long: TCP and gRPC would wait longer and longer
  /// between attempts to reach the member.
  private void reconnect(RaftMember member, TermConnection connection) {
    synchronized (lock) {
      if (connections.get(member) == connection && connection.isSilent()) {
        disconnect(member);
      }
    }
  }

  private void disconnect(RaftMember member) {
    TermConnection connection = connections.remove(member);
    if (connection != null) {
      connection.close();
    }
  }

  /// Ends all requests; later ones use new connections.
  public void disconnectAll() {
    synchronized (lock) {
      List.copyOf(connections.keySet()).forEach(this::disconnect);
    }
  }

  /// Ends all requests.
  @Override
  public void close() {
    synchronized (lock) {
      closed = true;
      disconnectAll();
    }
  }
}
