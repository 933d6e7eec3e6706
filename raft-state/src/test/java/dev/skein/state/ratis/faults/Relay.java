package dev.skein.state.ratis.faults;

import dev.skein.common.time.Wait;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.read.TermService;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.thirdparty.com.google.protobuf.CodedInputStream;
import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ClientCall;
import org.apache.ratis.thirdparty.io.grpc.Context;
import org.apache.ratis.thirdparty.io.grpc.HandlerRegistry;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.Metadata;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.Server;
import org.apache.ratis.thirdparty.io.grpc.ServerCall;
import org.apache.ratis.thirdparty.io.grpc.ServerMethodDefinition;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyServerBuilder;

/// Listens at a member's advertised address, and passes all calls on with the [Network]'s faults.
final class Relay extends HandlerRegistry implements AutoCloseable {
  private static final int MESSAGE_BYTES_MAX = 32 << 20;
  private static final Duration REPETITION_DELAY_MAX = Duration.ofSeconds(2);

  private final Network network;
  private final RaftMember member;
  private final ManagedChannel inside;
  private Server port;

  /// @param listenHost where the member really listens
  Relay(Network network, RaftMember member, String listenHost) {
    this.network = network;
    this.member = member;
    inside =
        NettyChannelBuilder.forAddress(new InetSocketAddress(listenHost, member.port()))
            .usePlaintext()
            .directExecutor()
            .build();
  }

  synchronized void accept() throws IOException {
    inside.resetConnectBackoff();
    if (port == null) {
      port = Wait.upTo(Duration.ofSeconds(10)).retry(this::listen, IOException.class::isInstance);
    }
  }

  private Server listen() throws IOException {
    return NettyServerBuilder.forAddress(new InetSocketAddress(member.host(), member.port()))
        .fallbackHandlerRegistry(this)
        .maxInboundMessageSize(MESSAGE_BYTES_MAX)
        .directExecutor()
        .build()
        .start();
  }

  /// Closes the port and its connections. The member can still call the others.
  synchronized void refuse() {
    if (port != null) {
      port.shutdownNow();
      port = null;
    }
  }

  @Override
  public ServerMethodDefinition<?, ?> lookupMethod(String name, String authority) {
    var method =
        MethodDescriptor.newBuilder(new Bytes(), new Bytes())
            .setFullMethodName(name)
            .setType(MethodDescriptor.MethodType.BIDI_STREAMING)
            .build();
    return ServerMethodDefinition.create(method, (call, _) -> new Stream(call));
  }

  @Override
  public void close() {
    refuse();
    inside.shutdownNow();
  }

  /// One call. Messages keep their order in each direction, as over TCP.
  final class Stream extends ServerCall.Listener<byte[]> {
    volatile String from = "";
    final String to = member.id();
    private final ServerCall<byte[], byte[]> outer;
    private final ClientCall<byte[], byte[]> inner;
    private final Direction requests = new Direction();
    private final Direction replies = new Direction();
    private boolean closed;

    Stream(ServerCall<byte[], byte[]> outer) {
      this.outer = outer;
      outer.sendHeaders(new Metadata());
      inner =
          start(
              CallOptions.DEFAULT,
              new ClientCall.Listener<>() {
                @Override
                public void onMessage(byte[] reply) {
                  replies.send(to, from, () -> answer(reply));
                }

                @Override
                public void onClose(Status status, Metadata trailers) {
                  replies.send(to, from, () -> close(status, trailers));
                }
              });
      network.streams.add(this);
      outer.request(Integer.MAX_VALUE);
    }

    private ClientCall<byte[], byte[]> start(
        CallOptions options, ClientCall.Listener<byte[]> listener) {
      // Outside the caller's context, so that its requests can arrive after it has given up.
      var root = Context.ROOT;
      var previous = root.attach();
      try {
        var call = inside.newCall(outer.getMethodDescriptor(), options);
        call.start(listener, new Metadata());
        call.request(Integer.MAX_VALUE);
        return call;
      } finally {
        root.detach(previous);
      }
    }

    @Override
    public void onMessage(byte[] request) {
      boolean asksTerm = TermService.NAME.equals(outer.getMethodDescriptor().getServiceName());
      from = asksTerm ? network.readerOf.apply(to) : sender(request);
      if (network.down.contains(from)) {
        network.after(0, this::reset); // Otherwise, it takes seconds to close the crashed member.
      }
      boolean isSent = requests.send(from, to, () -> inner.sendMessage(request));
      if (isSent && !asksTerm && network.link(from, to).repeats && network.random.nextInt(4) == 0) {
        network.after(
            network.random.nextLong(REPETITION_DELAY_MAX.toNanos()), () -> repeat(request));
      }
    }

    private void repeat(byte[] request) {
      var options = CallOptions.DEFAULT.withDeadlineAfter(10, TimeUnit.SECONDS);
      var call = start(options, new ClientCall.Listener<>() {});
      call.sendMessage(request);
      call.halfClose();
    }

    @Override
    public void onHalfClose() {
      requests.send(from, to, inner::halfClose);
    }

    @Override
    public void onCancel() {
      network.after(0, this::reset);
    }

    boolean isBroken() {
      return requests.isBroken || replies.isBroken;
    }

    /// The caller notices at once. The member first gets the requests that are under way.
    void reset() {
      if (!closed) {
        close(Status.UNAVAILABLE.withDescription("connection reset"), new Metadata());
        requests.isBroken = true;
        requests.enqueue(0, () -> inner.cancel("connection reset", null));
      }
    }

    private void answer(byte[] reply) {
      if (!closed) {
        outer.sendMessage(reply);
      }
    }

    private void close(Status status, Metadata trailers) {
      if (!closed) {
        closed = true;
        network.streams.remove(this);
        outer.close(status, trailers);
      }
    }
  }

  private final class Direction {
    volatile boolean isBroken;
    private final Queue<Runnable> underWay = new ConcurrentLinkedQueue<>();
    private long lastArrivalNanos = System.nanoTime();

    /// Returns false if the message is lost.
    boolean send(String from, String to, Runnable arrival) {
      if (isBroken || network.loses(from, to)) {
        isBroken = true;
        return false;
      }
      enqueue(network.random.nextLong(network.link(from, to).delayMax.toNanos() + 1), arrival);
      return true;
    }

    synchronized void enqueue(long delayNanos, Runnable arrival) {
      long now = System.nanoTime();
      lastArrivalNanos = Math.max(lastArrivalNanos, now + delayNanos);
      underWay.add(arrival);
      network.after(lastArrivalNanos - now, () -> underWay.remove().run());
    }
  }

  /// All of Ratis' requests begin with the same header.
  private static String sender(byte[] request) {
    try {
      var in = CodedInputStream.newInstance(request);
      var _ = in.readTag();
      return RaftRpcRequestProto.parseFrom(in.readBytes()).getRequestorId().toStringUtf8();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
    @Override
    public InputStream stream(byte[] message) {
      return new ByteArrayInputStream(message);
    }

    @Override
    public byte[] parse(InputStream in) {
      try {
        return in.readAllBytes();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
