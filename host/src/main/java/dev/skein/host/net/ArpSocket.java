package dev.skein.host.net;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;

import dev.skein.host.libc.Libc;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.Optional;

/// Broadcasts and receives the ARP packets (RFC 826) of one Ethernet link. Needs root. Not
/// thread-safe.
public final class ArpSocket implements AutoCloseable {
  private static final int AF_PACKET = 17;
  private static final int SOCK_DGRAM_NONBLOCK_CLOEXEC = 2 | 0x800 | 0x80000;
  private static final int POLLIN = 1;
  private static final int MAC_BYTES = 6;
  private static final int PACKET_BYTES = 28;

  /// How a request begins: Ethernet, IPv4, the lengths of their addresses, and the operation.
  private static final long REQUEST = 0x0001_0800_06_04_0001L;

  /// The same for RARP (RFC 903).
  private static final long REVERSE_REQUEST = 0x0001_0800_06_04_0003L;

  private static final short RARP = (short) 0x8035;

  private final int descriptor;
  private final byte[] broadcast;

  /// A request or a reply, with its addresses as numbers.
  public record Packet(long senderMac, int senderIp, long targetMac, int targetIp) {}

  /// @param index the link's number
  public ArpSocket(Namespace namespace, int index) throws IOException {
    // A `sockaddr_ll` with the protocol ARP, in network order, and the broadcast address.
    broadcast =
        new NetlinkBuffer()
            .half(AF_PACKET)
            .octets(0x08, 0x06)
            .word(index)
            .octets(0, 0, 0, MAC_BYTES, -1, -1, -1, -1, -1, -1, 0, 0)
            .bytes();
    descriptor = namespace.call(() -> Libc.call("socket", AF_PACKET, SOCK_DGRAM_NONBLOCK_CLOEXEC));
    try (var arena = Arena.ofConfined()) {
      Libc.call("bind", descriptor, arena.allocateFrom(JAVA_BYTE, broadcast), broadcast.length);
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  /// Broadcasts a request. If the link does not accept it, it is lost, as on a wire.
  public void send(Packet packet) {
    send(REQUEST, packet, broadcast);
  }

  /// Tells the switches where a hardware address is, by a RARP request, as QEMU does.
  public void announce(long mac) {
    var rarp = ByteBuffer.wrap(broadcast.clone()).putShort(Short.BYTES, RARP);
    send(REVERSE_REQUEST, new Packet(mac, 0, mac, 0), rarp.array());
  }

  private void send(long header, Packet packet, byte[] address) {
    var bytes = ByteBuffer.allocate(PACKET_BYTES).putLong(header);
    putMac(bytes, packet.senderMac).putInt(packet.senderIp);
    putMac(bytes, packet.targetMac).putInt(packet.targetIp);
    try (var arena = Arena.ofConfined()) {
      var data = arena.allocateFrom(JAVA_BYTE, bytes.array());
      var to = arena.allocateFrom(JAVA_BYTE, address);
      var _ = Libc.attempt("sendto", descriptor, data, PACKET_BYTES, 0, to, address.length);
    }
  }

  /// Waits for a packet of another host; empty if none came in time, or one of another kind.
  public Optional<Packet> receive(int millis) {
    try (var arena = Arena.ofConfined()) {
      var polled = new NetlinkBuffer().word(descriptor).half(POLLIN).half(0).bytes();
      var _ = Libc.attempt("poll", arena.allocateFrom(JAVA_BYTE, polled), 1, millis);
      var data = arena.allocate(PACKET_BYTES);
      var length = Libc.attempt("recv", descriptor, data, PACKET_BYTES);
      var bytes = ByteBuffer.wrap(data.toArray(JAVA_BYTE));
      return length < PACKET_BYTES || bytes.getLong() >> Short.SIZE != REQUEST >> Short.SIZE
          ? Optional.empty()
          : Optional.of(new Packet(mac(bytes), bytes.getInt(), mac(bytes), bytes.getInt()));
    }
  }

  /// Reads a hardware address.
  public static long mac(ByteBuffer bytes) {
    return ((long) bytes.getChar() << Integer.SIZE) | Integer.toUnsignedLong(bytes.getInt());
  }

  /// Writes a hardware address like `02:42:c0:a8:01:35`.
  public static String text(long mac) {
    return HexFormat.of().toHexDigits(mac, 2 * MAC_BYTES).replaceAll("..(?!$)", "$0:");
  }

  private static ByteBuffer putMac(ByteBuffer bytes, long mac) {
    return bytes.putShort((short) (mac >> Integer.SIZE)).putInt((int) mac);
  }

  @Override
  public void close() throws IOException {
    SystemCalls.close(descriptor);
  }
}
