package dev.skein.worker.containerd;

import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import dev.skein.common.net.EagerParsing;
import dev.skein.containerd.Container;
import dev.skein.containerd.CreateNamespaceRequest;
import dev.skein.containerd.DeleteRequest;
import dev.skein.containerd.ListContainersResponse;
import dev.skein.containerd.ListImagesResponse;
import dev.skein.containerd.ListRequest;
import dev.skein.containerd.Mount;
import dev.skein.containerd.MountsResponse;
import dev.skein.containerd.Namespace;
import dev.skein.containerd.PrepareSnapshotRequest;
import dev.skein.containerd.SnapshotRequest;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.protobuf.ProtoUtils;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioDomainSocketChannel;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/// containerd's API, seen from one of its namespaces. Thread-safe; calls block, so make them from
/// virtual threads. A connection that is lost comes back by itself.
///
/// Methods are named as `tasks.v1.Tasks/Create`, and throw [ContainerdException].
public final class Containerd implements AutoCloseable {

  /// The time limit of calls that take containerd some milliseconds.
  public static final Duration SOON = Duration.ofSeconds(30);

  /// The time limit of calls that move data or start programs, which allows for a slow disk.
  public static final Duration LATER = Duration.ofMinutes(15);

  /// The snapshotter that holds the files of images and containers.
  public static final String SNAPSHOTTER = "overlayfs";

  private static final int MESSAGE_BYTES_MAX = 32 << 20;
  private static final Metadata.Key<String> NAMESPACE = header("containerd-namespace");
  private static final Metadata.Key<String> LEASE = header("containerd-lease");

  /// gRPC sets an option that unix sockets lack, and Netty warns of it at each connection. This
  /// field holds the logger, because the JDK forgets the level of an unreferenced logger.
  private static final Logger BOOTSTRAP = Logger.getLogger("io.netty.bootstrap.Bootstrap");

  static {
    BOOTSTRAP.setLevel(Level.SEVERE);
  }

  private final ManagedChannel connection;
  private final EventLoopGroup threads;
  private final Channel channel;
  private final String namespace;

  private Containerd(
      ManagedChannel connection, EventLoopGroup threads, String namespace, String lease) {
    this.connection = connection;
    this.threads = threads;
    this.namespace = namespace;
    var headers = new Metadata();
    headers.put(NAMESPACE, namespace);
    if (!lease.isEmpty()) {
      headers.put(LEASE, lease);
    }
    channel =
        ClientInterceptors.intercept(
            connection, MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  private static Metadata.Key<String> header(String name) {
    return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
  }

  /// Connects when the first call is made.
  ///
  /// @param namespace letters, digits, `.`, `_` and `-`
  public static Containerd at(Path socket, String namespace) {
    var threads =
        new MultiThreadIoEventLoopGroup(
            1,
            Thread.ofPlatform().daemon().name("containerd").factory(),
            NioIoHandler.newFactory());
    var connection =
        NettyChannelBuilder.forAddress(UnixDomainSocketAddress.of(socket))
            .channelFactory(NioDomainSocketChannel::new)
            .eventLoopGroup(threads)
            .overrideAuthority("localhost")
            .maxInboundMessageSize(MESSAGE_BYTES_MAX)
            // A local socket needs no tuning of the window, which costs a ping for each answer.
            .flowControlWindow(NettyChannelBuilder.DEFAULT_FLOW_CONTROL_WINDOW)
            .intercept(new EagerParsing())
            .usePlaintext()
            .build();
    return new Containerd(connection, threads, namespace, "");
  }

  /// Returns a client whose new objects last as long as the lease. Do not close that client.
  public Containerd under(String lease) {
    return new Containerd(connection, threads, namespace, lease);
  }

  /// Makes the namespace unless it exists.
  public void createNamespace() throws ContainerdException {
    var request =
        CreateNamespaceRequest.newBuilder()
            .setNamespace(Namespace.newBuilder().setName(namespace))
            .build();
    runUnless(Status.Code.ALREADY_EXISTS, "namespaces.v1.Namespaces/Create", request, SOON);
  }

  /// Makes a call that takes containerd some milliseconds.
  public <R extends Message> R call(String method, Message request, R empty)
      throws ContainerdException {
    return call(method, request, empty, SOON);
  }

  /// Makes a call.
  ///
  /// @param empty the answer's type
  /// @param limit for the answer, or null for none
  public <R extends Message> R call(
      String method, Message request, R empty, @Nullable Duration limit)
      throws ContainerdException {
    try {
      return ClientCalls.blockingUnaryCall(
          channel, method(MethodType.UNARY, method, request, empty), within(limit), request);
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.UNAVAILABLE) {
        // Without this reset, gRPC would wait two minutes after a long absence of containerd.
        connection.resetConnectBackoff();
      }
      throw new ContainerdException(method, e);
    }
  }

  /// Makes a call with an empty answer.
  public void run(String method, Message request) throws ContainerdException {
    call(method, request, Empty.getDefaultInstance(), SOON);
  }

  /// Makes a call with an empty answer. Returns false if containerd refuses it with this code.
  public boolean runUnless(Status.Code harmless, String method, Message request, Duration limit)
      throws ContainerdException {
    try {
      call(method, request, Empty.getDefaultInstance(), limit);
      return true;
    } catch (ContainerdException e) {
      if (!e.is(harmless)) {
        throw e;
      }
      return false;
    }
  }

  /// Deletes an image or a lease if it exists, and waits for the garbage collection.
  public void delete(String method, String id) throws ContainerdException {
    runUnless(
        Status.Code.NOT_FOUND,
        method,
        DeleteRequest.newBuilder().setId(id).setSync(true).build(),
        LATER);
  }

  /// All objects of one kind in the namespace.
  public <R extends Message> R list(String service, R empty) throws ContainerdException {
    return call(service + "/List", ListRequest.getDefaultInstance(), empty);
  }

  public List<Container> containers() throws ContainerdException {
    return list("containers.v1.Containers", ListContainersResponse.getDefaultInstance())
        .getContainersList();
  }

  public List<dev.skein.containerd.Image> images() throws ContainerdException {
    return list("images.v1.Images", ListImagesResponse.getDefaultInstance()).getImagesList();
  }

  public static SnapshotRequest snapshot(String key) {
    return SnapshotRequest.newBuilder().setSnapshotter(SNAPSHOTTER).setKey(key).build();
  }

  public boolean hasSnapshot(String key) throws ContainerdException {
    return runUnless(Status.Code.NOT_FOUND, "snapshots.v1.Snapshots/Stat", snapshot(key), SOON);
  }

  /// Makes a writable snapshot on top of another, or of nothing if `parent` is empty.
  public List<Mount> prepareSnapshot(
      String key, String parent, Map<String, String> labels, Duration limit)
      throws ContainerdException {
    var request =
        PrepareSnapshotRequest.newBuilder()
            .setSnapshotter(SNAPSHOTTER)
            .setKey(key)
            .setParent(parent)
            .putAllLabels(labels);
    return call(
            "snapshots.v1.Snapshots/Prepare",
            request.build(),
            MountsResponse.getDefaultInstance(),
            limit)
        .getMountsList();
  }

  /// Makes a call with an empty answer, about an object that may be gone already.
  public void runUnlessGone(String method, Message request) throws ContainerdException {
    try {
      run(method, request);
    } catch (ContainerdException e) {
      if (!e.isGone()) {
        throw e;
      }
    }
  }

  /// Makes a call that is answered by a stream. The iterator throws [StatusRuntimeException].
  public <R extends Message> Iterator<R> stream(String method, Message request, R empty) {
    return ClientCalls.blockingServerStreamingCall(
        channel,
        method(MethodType.SERVER_STREAMING, method, request, empty),
        within(LATER),
        request);
  }

  /// Opens a call in which both sides send streams.
  public <Q extends Message, R extends Message> BlockingClientCall<Q, R> converse(
      String method, Q emptyRequest, R emptyAnswer) {
    return ClientCalls.blockingBidiStreamingCall(
        channel,
        method(MethodType.BIDI_STREAMING, method, emptyRequest, emptyAnswer),
        CallOptions.DEFAULT);
  }

  private static CallOptions within(@Nullable Duration limit) {
    return limit == null
        ? CallOptions.DEFAULT
        : CallOptions.DEFAULT.withDeadlineAfter(limit.toNanos(), TimeUnit.NANOSECONDS);
  }

  @SuppressWarnings("unchecked") // A message's default instance is of its own type.
  private static <Q extends Message, R extends Message> MethodDescriptor<Q, R> method(
      MethodType type, String name, Q request, R answer) {
    return MethodDescriptor.<Q, R>newBuilder()
        .setType(type)
        .setFullMethodName("containerd.services." + name)
        .setRequestMarshaller(ProtoUtils.marshaller((Q) request.getDefaultInstanceForType()))
        .setResponseMarshaller(ProtoUtils.marshaller(answer))
        .build();
  }

  @Override
  public void close() {
    connection.shutdownNow();
    var _ = threads.shutdownGracefully(0, 1, TimeUnit.SECONDS);
  }
}
