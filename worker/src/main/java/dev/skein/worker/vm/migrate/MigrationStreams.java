package dev.skein.worker.vm.migrate;

import com.google.protobuf.MessageLite;
import dev.skein.worker.transfer.TransferStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The connections of one migration on one node, which end together. Thread-safe.
final class MigrationStreams implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(MigrationStreams.class);

  /// A task's files have up to 32 MiB, which the seed has in Base64.
  private static final int MESSAGE_BYTES_MAX = 64 << 20;

  private final List<Closeable> open = new ArrayList<>();
  private boolean closed;

  /// Adds a stream that closes with the others, or at once if they are closed.
  synchronized <T extends Closeable> T add(T stream) throws IOException {
    if (closed) {
      stream.close();
      throw new IOException("the migration has ended");
    }
    open.add(stream);
    return stream;
  }

  static Thread start(Runnable work) {
    return Thread.ofPlatform().daemon().name("migration").start(work);
  }

  /// Passes bytes both ways until both ends have finished, or one fails. QEMU then reports it.
  static void relay(TransferStream link, SocketChannel qemu) {
    var sender =
        start(() -> {
          try {
            link.send(Channels.newInputStream(qemu), 0);
            link.end("");
          } catch (IOException e) {
            link.close();
          }
        });
    try (link;
        qemu) {
      link.receive(Channels.newOutputStream(qemu));
      qemu.shutdownOutput();
      sender.join();
    } catch (IOException | InterruptedException e) {
      LOG.debug("a stream of a migration broke off: {}", e.toString());
    }
  }

  static void write(TransferStream link, MessageLite message) throws IOException {
    var out = new DataOutputStream(link.output(0));
    out.writeInt(message.getSerializedSize());
    message.writeTo(out);
    out.flush();
  }

  static byte[] read(InputStream from) throws IOException {
    var in = new DataInputStream(from);
    var length = in.readInt();
    if (length < 0 || length > MESSAGE_BYTES_MAX) {
      throw new IOException("it sends a message of " + length + " bytes");
    }
    var message = new byte[length];
    in.readFully(message);
    return message;
  }

  @Override
  public synchronized void close() {
    closed = true;
    for (var stream : open) {
      try {
        stream.close();
      } catch (IOException e) {
        LOG.debug("a stream of a migration can't be closed", e);
      }
    }
    open.clear();
  }
}
