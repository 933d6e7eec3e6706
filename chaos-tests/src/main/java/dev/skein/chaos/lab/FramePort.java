package dev.skein.chaos.lab;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import dev.skein.host.libc.Libc;
import dev.skein.host.process.IoRunnable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteOrder;
import java.util.Optional;

/// Reads and writes whole frames of an Ethernet link: an existing one, or a new one (TAP) with the
/// kernel at the other side.
///
/// Each frame starts with the kernel's `virtio_net_hdr`, as both kinds of links do. So frames whose
/// checksum or segmentation is still pending pass through unchanged.
///
/// One thread may read while another writes.
final class FramePort implements AutoCloseable {

  /// Maximum frame size with header: the kernel's unsegmented frames have up to 64 kB.
  static final int FRAME_BYTES_MAX = 68 << 10;

  private static final int OPEN_READ_WRITE_NONBLOCK_CLOEXEC = 0x2 | 0x800 | 0x80000;

  /// linux/if_tun.h
  private static final long TUNSETIFF = 0x400454caL;

  private static final long TUNSETOFFLOAD = 0x400454d0L;
  private static final short TAP_WITHOUT_INFO_WITH_VNET_HEADER = 0x2 | 0x1000 | 0x4000;
  private static final int CHECKSUM_AND_TCP_SEGMENTS = 0x1 | 0x2 | 0x4;
  private static final int IFREQ_BYTES = 40;
  private static final int IFREQ_FLAGS = 16;
  private static final int NAME_BYTES_MAX = 15;

  /// linux/if_packet.h
  private static final int AF_PACKET = 17;

  private static final int SOCK_RAW_NONBLOCK_CLOEXEC = 3 | 0x800 | 0x80000;
  private static final int SOL_PACKET = 263;
  private static final int PACKET_VNET_HDR = 15;
  private static final int PACKET_IGNORE_OUTGOING = 23;
  private static final short ETH_P_ALL = 3;
  private static final int SOCKADDR_LL_BYTES = 20;

  private static final int SOL_SOCKET = 1;
  private static final int SO_RCVBUFFORCE = 33;
  private static final int RECEIVE_BYTES = 16 << 20;

  private static final short POLLIN = 1;

  private final int descriptor;
  private final Arena arena = Arena.ofShared();
  private final MemorySegment polled = arena.allocate(8, 4);
  private final MemorySegment incoming = arena.allocate(FRAME_BYTES_MAX, 8);
  private final MemorySegment outgoing = arena.allocate(FRAME_BYTES_MAX, 8);

  private FramePort(int descriptor) {
    this.descriptor = descriptor;
    polled.set(JAVA_INT, 0, descriptor);
    polled.set(JAVA_SHORT, 4, POLLIN);
  }

  /// Creates a link in the calling thread's network. It disappears when the port is closed or the
  /// process ends.
  static FramePort tap(String name) throws IOException {
    if (name.length() > NAME_BYTES_MAX) {
      throw new IllegalArgumentException(
          "\"%s\" is no link's name: longer than %d bytes".formatted(name, NAME_BYTES_MAX));
    }
    try (var arena = Arena.ofConfined()) {
      var port = new FramePort(Libc.call("open", "/dev/net/tun", OPEN_READ_WRITE_NONBLOCK_CLOEXEC));
      var request = arena.allocate(IFREQ_BYTES);
      request.setString(0, name);
      request.set(JAVA_SHORT, IFREQ_FLAGS, TAP_WITHOUT_INFO_WITH_VNET_HEADER);
      return port.prepared(() -> {
        Libc.call("ioctl", port.descriptor, TUNSETIFF, request);
        Libc.call("ioctl", port.descriptor, TUNSETOFFLOAD, CHECKSUM_AND_TCP_SEGMENTS);
      });
    }
  }

  /// Opens a link of the calling thread's network, to read its incoming frames and to send.
  static FramePort link(String name) throws IOException {
    try (var arena = Arena.ofConfined()) {
      var index = Libc.attempt("if_nametoindex", name);
      if (index == 0) {
        throw new IOException("there is no link " + name);
      }
      // No protocol yet: otherwise the socket gets the frames of all links until it is bound.
      var port = new FramePort(Libc.call("socket", AF_PACKET, SOCK_RAW_NONBLOCK_CLOEXEC, 0));
      var address = arena.allocate(SOCKADDR_LL_BYTES, 4);
      address.set(JAVA_SHORT, 0, (short) AF_PACKET);
      address.set(JAVA_SHORT.withOrder(ByteOrder.BIG_ENDIAN), 2, ETH_P_ALL);
      address.set(JAVA_INT, 4, index);
      return port.prepared(() -> {
        port.set(SOL_PACKET, PACKET_VNET_HDR, 1);
        port.set(SOL_PACKET, PACKET_IGNORE_OUTGOING, 1);
        port.set(SOL_SOCKET, SO_RCVBUFFORCE, RECEIVE_BYTES);
        Libc.call("bind", port.descriptor, address, SOCKADDR_LL_BYTES);
      });
    }
  }

  private FramePort prepared(IoRunnable preparation) throws IOException {
    try {
      preparation.run();
      return this;
    } catch (IOException | RuntimeException | Error e) {
      close();
      throw e;
    }
  }

  private void set(int level, int option, int value) throws IOException {
    try (var arena = Arena.ofConfined()) {
      var pointer = arena.allocateFrom(JAVA_INT, value);
      Libc.call("setsockopt", descriptor, level, option, pointer, Integer.BYTES);
    }
  }

  /// The result of waiting for a frame.
  enum Readiness {
    READABLE,
    /// No frame came in time.
    QUIET,
    /// The link is gone.
    GONE
  }

  /// Waits for a frame.
  Readiness await(int millis) throws IOException {
    var found = Libc.attempt("poll", polled, 1L, millis);
    var events = polled.get(JAVA_SHORT, 6);
    if (found <= 0) {
      return Readiness.QUIET;
    }
    return events == POLLIN ? Readiness.READABLE : Readiness.GONE;
  }

  /// The next frame, if there is one.
  Optional<byte[]> read() throws IOException {
    var length = Libc.attempt("read", descriptor, incoming, FRAME_BYTES_MAX);
    return length <= 0
        ? Optional.empty()
        : Optional.of(incoming.asSlice(0, length).toArray(JAVA_BYTE));
  }

  /// Sends a frame. If the link does not accept it, it is lost, as on a wire.
  ///
  /// @return whether the link accepted the frame
  boolean write(byte[] frame) throws IOException {
    MemorySegment.copy(frame, 0, outgoing, JAVA_BYTE, 0, frame.length);
    return Libc.attempt("write", descriptor, outgoing, frame.length) == frame.length;
  }

  /// Call this only when no thread uses the port any more.
  @Override
  public void close() throws IOException {
    Libc.call("close", descriptor);
    arena.close();
  }
}
