package dev.skein.worker.transfer;

import dev.skein.common.time.Wait;
import dev.skein.proto.v1.BlobRequest;
import dev.skein.proto.v1.VolumeRequest;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Sends blobs to other nodes, in the frames that `transfer.proto` describes. Each connection has a
/// platform thread, so that encryption and the disk hold up nothing else, and a slow receiver slows
/// only its own connection.
final class BlobServer implements AutoCloseable {
  static final int ALIVE = 0;
  static final int REFUSED = -1;

  private static final Logger LOG = LoggerFactory.getLogger(BlobServer.class);
  static final int FRAME_BYTES = 64 << 10;
  private static final int REQUEST_BYTES_MAX = 4096;
  private static final int CONNECTIONS_MAX = 256;
  private static final int CONNECTIONS_PER_ADDRESS_MAX = 64;

  /// Blobs of more than a frame that are sent at once. Further receivers wait for their turn.
  private static final int SENDERS_MAX = 8;

  private static final Duration TICK = Duration.ofSeconds(1);
  private static final Duration HANDSHAKE_LIMIT = Duration.ofSeconds(10);
  private static final Duration IDLE_LIMIT = Duration.ofMinutes(1);

  /// What one connection may read.
  interface ReadableBlobs {
    /// The blob from the request's offset on. The message of a failure goes to the other node.
    InputStream open(BlobRequest request) throws IOException;

    /// Takes over the connection, and returns when it is of no more use.
    void serve(VolumeRequest request, TransferStream link) throws IOException;
  }

  private final TransferConfig config;
  private final Function<String, ReadableBlobs> shelves;
  private final LongAdder sent;
  private final ServerSocket listener;
  private final Semaphore senders = new Semaphore(SENDERS_MAX, true);

  /// The open connections, each with the time at which it is closed unless it gets on.
  private final Map<Socket, Long> deadlines = new ConcurrentHashMap<>();

  private final BandwidthLimiter pacer;

  /// Starts to listen.
  ///
  /// @param shelves makes one for each connection, from the id of the node at its other end
  /// @param sent counts the bytes of blobs
  BlobServer(TransferConfig config, Function<String, ReadableBlobs> shelves, LongAdder sent)
      throws IOException {
    this.config = config;
    this.shelves = shelves;
    this.sent = sent;
    pacer = new BandwidthLimiter(config.bytesPerSecond(), config.nanoTime());
    listener = listen(config.address());
    Thread.ofPlatform().daemon().name("transfer-listener").start(this::accept);
  }

  private static ServerSocket listen(InetSocketAddress address) throws IOException {
    try {
      return new ServerSocket(address.getPort(), CONNECTIONS_MAX, address.getAddress());
    } catch (BindException e) {
      var other = new ServerSocket(0, CONNECTIONS_MAX, address.getAddress());
      LOG.warn(
          "cannot listen on port {} ({}); other nodes get images from port {}",
          address.getPort(),
          e.getMessage(),
          other.getLocalPort());
      return other;
    }
  }

  int port() {
    return listener.getLocalPort();
  }

  private long now() {
    return config.nanoTime().getAsLong();
  }

  private void accept() {
    while (!listener.isClosed()) {
      try {
        listener.setSoTimeout(deadlines.isEmpty() ? 0 : (int) TICK.toMillis());
        admit(listener.accept());
      } catch (SocketTimeoutException _) {
        // Time to look at the deadlines.
      } catch (IOException e) {
        LOG.debug("no connection for a transfer: {}", e.getMessage());
        Wait.pauseUninterruptibly(listener.isClosed() ? Duration.ZERO : TICK);
      }
      // A write has no timeout of its own.
      deadlines.forEach((socket, deadline) -> {
        if (now() - deadline > 0) {
          PeerConnections.closeQuietly(socket);
        }
      });
    }
    deadlines.keySet().forEach(PeerConnections::closeQuietly);
  }

  private void admit(Socket socket) throws IOException {
    var address = socket.getInetAddress();
    if (deadlines.size() >= CONNECTIONS_MAX
        || deadlines.keySet().stream().filter(each -> address.equals(each.getInetAddress())).count()
            >= CONNECTIONS_PER_ADDRESS_MAX) {
      socket.close();
      return;
    }
    deadlines.put(socket, now() + HANDSHAKE_LIMIT.toNanos());
    Thread.ofPlatform().daemon().name("transfer-sender").start(() -> serve(socket));
  }

  private void serve(Socket socket) {
    try (socket) {
      socket.setTcpNoDelay(true);
      var secured = config.tls().secure(socket, false);
      try (var tls = secured.socket()) {
        new Connection(socket, tls.getOutputStream())
            .serve(new DataInputStream(tls.getInputStream()), shelves.apply(secured.nodeId()));
      }
    } catch (IOException | InterruptedException e) {
      LOG.debug("the connection from {} ended: {}", socket.getInetAddress(), e.toString());
    } catch (RuntimeException e) {
      // Whatever a caller sends must not end the daemon.
      LOG.warn("the connection from {} failed", socket.getInetAddress(), e);
    } finally {
      deadlines.remove(socket);
    }
  }

  private final class Connection {
    private final Socket socket;
    private final DataOutputStream out;
    private final byte[] frame;

    Connection(Socket socket, OutputStream out) {
      this.socket = socket;
      this.out = new DataOutputStream(out);
      // Under a low rate, each receiver still hears something every second.
      var rate = config.bytesPerSecond();
      var share = rate == 0 ? FRAME_BYTES : Integer.BYTES + 1 + rate / SENDERS_MAX / 2;
      frame = new byte[(int) Math.min(FRAME_BYTES, share)];
    }

    void serve(DataInputStream in, ReadableBlobs shelf) throws IOException, InterruptedException {
      while (true) {
        gotOn();
        var length = in.readInt();
        if (length < 0 || length > REQUEST_BYTES_MAX) {
          return;
        }
        var request = BlobRequest.parseFrom(in.readNBytes(length));
        if (request.hasVolume()) {
          try (var link = new TransferStream(socket, in, out, pacer, this::gotOn)) {
            shelf.serve(request.getVolume(), link);
          }
          return;
        }
        answer(request, shelf);
      }
    }

    private void gotOn() {
      deadlines.replace(socket, now() + IDLE_LIMIT.toNanos());
    }

    private void answer(BlobRequest request, ReadableBlobs shelf)
        throws IOException, InterruptedException {
      try (var blob = shelf.open(request)) {
        var left = request.getSize() - request.getOffset();
        if (left < frame.length) {
          send(blob, left);
          return;
        }
        while (!senders.tryAcquire(TICK.toMillis(), TimeUnit.MILLISECONDS)) {
          out.writeInt(ALIVE);
          gotOn();
        }
        try {
          send(blob, left);
        } finally {
          senders.release();
        }
      } catch (IOException e) {
        out.writeInt(REFUSED);
        out.writeUTF(String.valueOf(e.getMessage()));
      }
    }

    private void send(InputStream blob, long bytes) throws IOException {
      for (var left = bytes; left > 0; ) {
        var length =
            blob.read(frame, Integer.BYTES, (int) Math.min(left, frame.length - Integer.BYTES));
        if (length < 0) {
          throw new IOException("its copy ends too early");
        }
        pacer.await(length);
        ByteBuffer.wrap(frame).putInt(length);
        out.write(frame, 0, Integer.BYTES + length);
        sent.add(length);
        left -= length;
        gotOn();
      }
    }
  }

  /// Also breaks off the transfers that are under way.
  @Override
  public void close() {
    PeerConnections.closeQuietly(listener);
  }
}
