package dev.skein.ingress.proxy;

import dev.skein.ingress.Endpoint;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.PublishedPort;
import dev.skein.ingress.balance.TaskLoads;
import dev.skein.ingress.socket.DescriptorBudget;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import io.netty.channel.ManualIoEventLoop;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.util.concurrent.Ticker;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// A port of the mesh with `app=http` and one replica. It has real sockets, but works only in
/// [#step], on the thread that made it, and its time stands still. A test therefore decides which
/// bytes the mesh reads together, and no timeout ends an exchange on a busy machine.
public final class SteppedMesh implements AutoCloseable {
  private final Clock clock = new Clock();
  private final ManualIoEventLoop io =
      new ManualIoEventLoop(null, Thread.currentThread(), EpollIoHandler.newFactory(), clock);
  private final MeshLoop loop = new MeshLoop(io, () -> 0);
  private final TcpListener listener;

  /// Listens on a free port of the replica's address.
  public SteppedMesh(InetSocketAddress replica) throws IOException {
    var opened = listen(replica);
    // Another program may take the port in the moment before the mesh binds it.
    for (int tries = 1; opened.failure() != null; tries++) {
      if (tries == 10) {
        throw new IOException(opened.failure());
      }
      var _ = opened.close();
      opened = listen(replica);
    }
    listener = opened;
  }

  private TcpListener listen(InetSocketAddress replica) throws IOException {
    int free;
    try (var probe = new ServerSocket(0, 1, replica.getAddress())) {
      free = probe.getLocalPort();
    }
    var endpoint =
        new Endpoint(
            "task", replica.getAddress().getHostAddress(), replica.getPort(), Endpoint.State.READY);
    var port =
        new PublishedPort("web", free, Protocol.PROTOCOL_TCP, List.of(endpoint))
            .withOptions(PortOptions.newBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP).build());
    var opened =
        new TcpListener(
            port,
            MeshConfig.defaults(replica.getAddress()),
            loop,
            List.of(loop),
            new DescriptorBudget(Integer.MAX_VALUE),
            _ -> {});
    opened.serve(port, new TaskLoads(_ -> {}));
    var _ = opened.ensureBound();
    step();
    return opened;
  }

  public InetSocketAddress address() {
    return new InetSocketAddress(listener.config.address(), listener.key.port());
  }

  /// Handles the events that are ready.
  public void step() {
    io.runNow();
  }

  /// Whether no client is connected and no buffer is held, apart from the loop's own.
  public boolean isIdle() {
    return listener.counters.open.get() == 0 && loop.buffersInUse() <= 1;
  }

  @Override
  public void close() {
    var _ = listener.close();
    step();
    loop.release();
    var _ = io.shutdownGracefully(0, 0, TimeUnit.SECONDS);
    clock.runs = true;
    while (!io.isTerminated()) {
      step();
    }
  }

  /// Stands still until the event loop shuts down, which waits for time to pass.
  private static final class Clock implements Ticker {
    private boolean runs;
    private long nanos;

    @Override
    public long initialNanoTime() {
      return 0;
    }

    @Override
    public long nanoTime() {
      return runs ? ++nanos : nanos;
    }

    @Override
    public void sleep(long delay, TimeUnit unit) {
      nanos += unit.toNanos(delay);
    }
  }
}
