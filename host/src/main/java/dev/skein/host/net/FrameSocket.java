package dev.skein.host.net;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import dev.skein.host.libc.Libc;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.util.ArrayList;
import java.util.List;

/// Sends Ethernet frames on a link, and samples those that arrive there. The kernel queues them up
/// to the size of a socket's buffer, and skips the rest. Needs root. Not thread-safe.
public final class FrameSocket implements AutoCloseable {
  private static final int AF_PACKET = 17;
  private static final int SOCK_RAW_NONBLOCK_CLOEXEC = 3 | 0x800 | 0x80000;
  private static final int SOL_PACKET = 263;
  private static final int PACKET_IGNORE_OUTGOING = 23;

  /// The size of a `sockaddr_ll`, and the place of its hardware address.
  private static final int ADDRESS_BYTES = 20;

  private static final int MAC_OFFSET = 12;
  private static final int MAC_BYTES = 6;

  private final int descriptor;
  private final byte[] mac;

  public FrameSocket(Namespace namespace, String link) throws IOException {
    int index;
    try (var netlink = new Netlink(namespace)) {
      index = netlink.index(link);
    }
    descriptor = namespace.call(() -> Libc.call("socket", AF_PACKET, SOCK_RAW_NONBLOCK_CLOEXEC));
    try (var arena = Arena.ofConfined()) {
      var on = arena.allocateFrom(JAVA_INT, 1);
      Libc.call("setsockopt", descriptor, SOL_PACKET, PACKET_IGNORE_OUTGOING, on, Integer.BYTES);
      // The protocol is ETH_P_ALL, in network order.
      var bound = new NetlinkBuffer().half(AF_PACKET).octets(0, 3).word(index).word(0).word(0);
      var address = arena.allocateFrom(JAVA_BYTE, bound.word(0).bytes());
      Libc.call("bind", descriptor, address, ADDRESS_BYTES);
      Libc.call("getsockname", descriptor, address, arena.allocateFrom(JAVA_INT, ADDRESS_BYTES));
      mac = address.asSlice(MAC_OFFSET, MAC_BYTES).toArray(JAVA_BYTE);
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  /// The link's own hardware address.
  public byte[] mac() {
    return mac.clone();
  }

  /// If the link does not accept the frame, it is lost, as on a wire.
  public void send(byte[] frame) {
    var _ = Libc.attempt("send", descriptor, frame, frame.length, 0);
  }

  /// Takes at most `count` frames that have arrived, each cut to `bytes`. Does not wait.
  public List<byte[]> receive(int count, int bytes) {
    var frames = new ArrayList<byte[]>();
    try (var arena = Arena.ofConfined()) {
      var data = arena.allocate(bytes);
      int length;
      while (frames.size() < count
          && (length = Libc.attempt("recv", descriptor, data, bytes, 0)) >= 0) {
        frames.add(data.asSlice(0, length).toArray(JAVA_BYTE));
      }
    }
    return frames;
  }

  @Override
  public void close() throws IOException {
    SystemCalls.close(descriptor);
  }
}
