package dev.skein.ingress.http;

import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.socket.StreamServer;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.ProxyUpdate;
import io.netty.channel.ManualIoEventLoop;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.util.concurrent.Ticker;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// A port of the mesh with `app=http` and one replica. It has real sockets, but works only in
/// [#step], on the thread that made it, and its time stands still. A test therefore decides which
/// bytes the mesh reads together, and no timeout ends an exchange on a busy machine.
public final class SteppedMesh implements AutoCloseable {
  private final Clock clock = new Clock();
  private final ManualIoEventLoop io =
      new ManualIoEventLoop(null, Thread.currentThread(), EpollIoHandler.newFactory(), clock);
  private final ClientQuota quota = new ClientQuota(Integer.MAX_VALUE);
  private final HttpLoop loop;
  private final HttpListener listener;

  /// Listens on a free port of the replica's address.
  public SteppedMesh(InetSocketAddress replica) throws IOException {
    var table =
        new ProxyTable(
            MeshConfig.defaults(replica.getAddress()), InstantSource.system(), new Deaf());
    loop = new HttpLoop(io, () -> 0, table, quota);
    listener =
        new HttpListener(
            StreamServer.listen(new InetSocketAddress(replica.getAddress(), 0), 16), List.of(loop));
    var port = PortConfig.newBuilder().setTargetPort(80);
    var service =
        MeshService.newBuilder()
            .setServiceId("web")
            .addPorts(port.setPublishedPort(listener.address.getPort()).build())
            .addEndpoints(
                MeshEndpoint.newBuilder()
                    .setTaskId("task")
                    .setAddr(replica.getAddress().getHostAddress())
                    .addPorts(port.setPublishedPort(replica.getPort())));
    table.apply(
        ProxyUpdate.newBuilder().setMesh(MeshUpdate.newBuilder().addServices(service)).build());
    listener.open();
  }

  public InetSocketAddress address() {
    return listener.address;
  }

  /// Handles the events that are ready.
  public void step() {
    io.runNow();
  }

  /// Whether no client is connected and no buffer is held, apart from the loop's own.
  public boolean isIdle() {
    loop.allocator.trimCurrentThreadCache();
    return loop.connections.isEmpty() && loop.buffersInUse() <= 1;
  }

  @Override
  public void close() {
    listener.close();
    step();
    loop.release();
    var _ = io.shutdownGracefully(0, 0, TimeUnit.SECONDS);
    clock.runs = true;
    while (!io.isTerminated()) {
      step();
    }
  }

  private static final class Deaf implements HttpProxy.Listener {
    @Override
    public void drained(String taskId) {}

    @Override
    public void waiting(String serviceId) {}

    @Override
    public void logRequest(RequestLine line) {}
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
