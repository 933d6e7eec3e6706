package dev.skein.worker.vm.guest;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Shares a serial port, which takes one connection, among its viewers. It is connected only while
/// it has viewers, and a slow one delays neither the guest nor the others. Thread-safe.
final class SerialPort {
  /// A viewer that is further behind misses output, and is told so.
  static final int BACKLOG_BYTES_MAX = 256 << 10;

  private static final ByteString GAP =
      ByteString.copyFromUtf8("\r\n[skein: output was skipped; the task's log has it]\r\n");

  private final Path socket;
  private final Set<Backlog> viewers = new HashSet<>();
  private @Nullable SocketChannel connection;

  private static final class Backlog {
    ByteString bytes = ByteString.EMPTY;
  }

  SerialPort(Path socket) {
    this.socket = socket;
  }

  /// @param recent the output that the viewer gets first
  synchronized ConsoleSession attach(byte[] recent) throws IOException {
    if (connection == null) {
      var channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
      connection = channel;
      Thread.ofVirtual().name("serial-port").start(() -> distribute(channel));
    }
    var viewer = new Backlog();
    // A terminal would answer old requests for its position or type, as if the user had typed.
    var text = new String(recent, ISO_8859_1).replaceAll("\033\\[[0-9?>=]*[nc]", "");
    viewer.bytes = ByteString.copyFrom(text, ISO_8859_1);
    viewers.add(viewer);
    return new ConsoleSession(() -> take(viewer), connection, () -> leave(viewer));
  }

  private void distribute(SocketChannel channel) {
    while (offer(channel, ConsoleSession.read(channel))) {}
  }

  private synchronized boolean offer(SocketChannel channel, @Nullable ByteString bytes) {
    if (!channel.equals(connection)) {
      return false;
    }
    notifyAll();
    if (bytes == null) {
      viewers.clear();
      return false;
    }
    for (var viewer : viewers) {
      viewer.bytes = (viewer.bytes.size() > BACKLOG_BYTES_MAX ? GAP : viewer.bytes).concat(bytes);
    }
    return true;
  }

  private synchronized @Nullable ByteString take(Backlog viewer) throws InterruptedException {
    while (viewer.bytes.isEmpty() && viewers.contains(viewer)) {
      wait();
    }
    var bytes = viewer.bytes;
    viewer.bytes = ByteString.EMPTY;
    return bytes.isEmpty() ? null : bytes;
  }

  private synchronized void leave(Backlog viewer) throws IOException {
    viewers.remove(viewer);
    notifyAll();
    if (viewers.isEmpty()) {
      try (var _ = connection) {
        connection = null;
      }
    }
  }
}
