package dev.skein.host.net;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/// Builds bytes for netlink(7): the fields of a C structure and then attributes, or messages. Not
/// thread-safe.
final class NetlinkBuffer {

  private static final int NLM_F_REQUEST = 0x1;
  private static final int NLA_F_NESTED = 0x8000;

  private ByteBuffer buffer = ByteBuffer.allocate(48).order(ByteOrder.nativeOrder());

  NetlinkBuffer octets(int... values) {
    for (var value : values) {
      room(1).put((byte) value);
    }
    return this;
  }

  /// 16 bits in the machine's byte order.
  NetlinkBuffer half(int value) {
    room(Short.BYTES).putShort((short) value);
    return this;
  }

  /// 32 bits in the machine's byte order.
  NetlinkBuffer word(int value) {
    room(Integer.BYTES).putInt(value);
    return this;
  }

  /// Bytes, padded to whole words.
  NetlinkBuffer padded(byte[] value) {
    var length = aligned(value.length);
    var end = room(length).position() + length;
    buffer.put(value).position(end);
    return this;
  }

  NetlinkBuffer with(int attribute, int value) {
    return half(2 * Integer.BYTES).half(attribute).word(value);
  }

  NetlinkBuffer with(int attribute, String value) {
    return with(attribute, (value + '\0').getBytes(UTF_8));
  }

  NetlinkBuffer with(int attribute, NetlinkBuffer nested) {
    return with(attribute | NLA_F_NESTED, nested.bytes());
  }

  NetlinkBuffer with(int attribute, byte[] value) {
    var length = Integer.BYTES + value.length;
    if (length > 0xffff) {
      throw new IllegalArgumentException("a netlink attribute of " + length + " bytes is too long");
    }
    return half(length).half(attribute).padded(value);
  }

  /// A number in network byte order, as netfilter wants it.
  NetlinkBuffer number(int attribute, int value) {
    return with(attribute, ByteBuffer.allocate(Integer.BYTES).putInt(value).array());
  }

  /// A request with its header.
  NetlinkBuffer message(int type, int flags, NetlinkBuffer content) {
    word(NetlinkSocket.HEADER_BYTES + content.buffer.position());
    return half(type).half(NLM_F_REQUEST | flags).word(0).word(0).padded(content.bytes());
  }

  byte[] bytes() {
    return Arrays.copyOf(buffer.array(), buffer.position());
  }

  static int aligned(int length) {
    return (length + 3) & ~3;
  }

  private ByteBuffer room(int bytes) {
    if (buffer.remaining() < bytes) {
      buffer =
          ByteBuffer.allocate(2 * buffer.capacity() + bytes)
              .order(buffer.order())
              .put(buffer.flip());
    }
    return buffer;
  }
}
