package dev.skein.ingress.proxy;

import dev.skein.ingress.socket.SocketLoop;
import io.netty.channel.IoEventLoop;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/// An event loop of the mesh's proxy.
final class MeshLoop extends SocketLoop {
  /// Connections that still deliver the last bytes of a removed replica.
  final Set<TcpRelay> leaving = new HashSet<>();

  final Set<HttpRelay> httpClients = new HashSet<>();

  private boolean watching;

  MeshLoop(IoEventLoop io, LongSupplier nanoTime) {
    super(io, nanoTime);
  }

  /// Adds a client to [#httpClients], which are checked for stalls once a second.
  void watch(HttpRelay client) {
    httpClients.add(client);
    if (!watching) {
      watching = true;
      var _ = io.scheduleWithFixedDelay(this::endStalled, 1, 1, TimeUnit.SECONDS);
    }
  }

  private void endStalled() {
    long now = nanoTime.getAsLong();
    List.copyOf(httpClients).forEach(each -> each.endIfStalled(now));
  }

  @Override
  public void release() {
    List.copyOf(leaving).forEach(each -> each.close(true));
    List.copyOf(httpClients).forEach(each -> each.client.reset());
    super.release();
  }
}
