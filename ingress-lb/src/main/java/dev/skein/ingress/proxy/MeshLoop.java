package dev.skein.ingress.proxy;

import dev.skein.ingress.socket.SocketLoop;
import io.netty.channel.IoEventLoop;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.LongSupplier;

/// An event loop of the mesh's proxy.
final class MeshLoop extends SocketLoop {
  /// Connections that still deliver the last bytes of a removed replica.
  final Set<TcpRelay> leaving = new HashSet<>();

  MeshLoop(IoEventLoop io, LongSupplier nanoTime) {
    super(io, nanoTime);
  }

  @Override
  public void release() {
    List.copyOf(leaving).forEach(each -> each.close(true));
    super.release();
  }
}
