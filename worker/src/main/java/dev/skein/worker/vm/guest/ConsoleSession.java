package dev.skein.worker.vm.guest;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.runtime.ExecProcess;
import java.io.Closeable;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.jspecify.annotations.Nullable;

/// A user's connection to a console. It ends with the code 0 when the user or the VM leaves.
final class ConsoleSession implements ExecProcess {
  private final Output output;
  private final SocketChannel input;
  private final Closeable leave;
  private final CountDownLatch ended = new CountDownLatch(1);

  /// @param leave makes the output end
  ConsoleSession(Output output, SocketChannel input, Closeable leave) {
    this.output = output;
    this.input = input;
    this.leave = leave;
  }

  /// A viewer with a connection of its own.
  static ConsoleSession of(Path socket) throws IOException {
    var channel = SocketChannel.open(UnixDomainSocketAddress.of(socket));
    return new ConsoleSession(() -> read(channel), channel, channel);
  }

  /// The next bytes, or null when either side has closed the connection.
  static @Nullable ByteString read(SocketChannel channel) {
    var buffer = ByteBuffer.allocate(32 << 10);
    try {
      return channel.read(buffer) < 0 ? null : ByteString.copyFrom(buffer.flip());
    } catch (IOException closed) {
      return null;
    }
  }

  @Override
  public List<Output> outputs() {
    return List.of(() -> {
      var bytes = output.read();
      if (bytes == null) {
        ended.countDown();
      }
      return bytes;
    });
  }

  /// Writes on a thread of its own: an interrupt would close a connection that others share.
  @Override
  public void write(ByteString bytes) throws InterruptedException {
    Thread.startVirtualThread(
            () -> {
              try {
                for (var rest = bytes.asReadOnlyByteBuffer(); rest.hasRemaining(); ) {
                  input.write(rest);
                }
              } catch (IOException closed) {
                // The output is about to end.
              }
            })
        .join();
  }

  @Override
  public void endInput() throws IOException {
    leave.close();
  }

  /// A serial line does not carry a terminal's size.
  @Override
  public void resize(TerminalSize size) {}

  @Override
  public int await() throws InterruptedException {
    ended.await();
    return 0;
  }

  @Override
  public void kill() throws IOException {
    leave.close();
  }

  @Override
  public void close() throws IOException {
    leave.close();
  }
}
