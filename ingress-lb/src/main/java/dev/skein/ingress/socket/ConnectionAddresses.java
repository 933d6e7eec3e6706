package dev.skein.ingress.socket;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.proto.v1.ProxyProtocol;
import io.netty.buffer.ByteBuf;
import io.netty.util.NetUtil;
import java.net.Inet4Address;
import java.net.InetSocketAddress;

/// The two ends of a client's connection.
public record ConnectionAddresses(InetSocketAddress client, InetSocketAddress node) {
  /// The signature of version 2, and the command PROXY.
  private static final String V2_START = "\r\n\r\n\0\r\nQUIT\n!";

  private static final int TCP_OVER_IPV4 = 0x11;
  private static final int TCP_OVER_IPV6 = 0x21;

  /// Appends the header that tells a replica both ends, or nothing without a version. See "The
  /// PROXY protocol", sections 2.1 and 2.2 (Tarreau, haproxy.org).
  public ByteBuf writeHeader(ProxyProtocol version, ByteBuf into) {
    var from = client.getAddress().getAddress();
    var to = node.getAddress().getAddress();
    boolean v4 = client.getAddress() instanceof Inet4Address;
    if (version == ProxyProtocol.PROXY_PROTOCOL_V1) {
      into.writeCharSequence(
          "PROXY %s %s %s %s %s\r\n"
              .formatted(
                  v4 ? "TCP4" : "TCP6",
                  NetUtil.bytesToIpAddress(from),
                  NetUtil.bytesToIpAddress(to),
                  client.getPort(),
                  node.getPort()),
          US_ASCII);
    } else if (version == ProxyProtocol.PROXY_PROTOCOL_V2) {
      into.writeCharSequence(V2_START, US_ASCII);
      into.writeByte(v4 ? TCP_OVER_IPV4 : TCP_OVER_IPV6)
          .writeShort(2 * (from.length + Short.BYTES))
          .writeBytes(from)
          .writeBytes(to)
          .writeShort(client.getPort())
          .writeShort(node.getPort());
    }
    return into;
  }
}
