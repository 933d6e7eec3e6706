package dev.skein.overlay.dns;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.Netlink;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.xbill.DNS.Header;
import org.xbill.DNS.Rcode;

/// The name servers for all names outside the cluster. Messages pass unchanged, each on a socket of
/// its own.
///
/// @param from where they are asked from
/// @param servers their addresses; the first three count, as in the C library
public record UpstreamDns(Namespace from, List<String> servers) {

  private static final Logger LOG = LoggerFactory.getLogger(UpstreamDns.class);
  private static final int PORT = 53;
  private static final int SERVERS_MAX = 3;
  static final int PATIENCE_MILLIS = 3000;

  /// For all servers before the last together. A client waits 3 s, see [ResolverOptions].
  private static final int FAILOVER_MILLIS = 2000;

  /// The servers that a `resolv.conf` names now, or else the C library's default.
  public static UpstreamDns of(Namespace from, Path resolverFile) {
    List<String> named;
    try {
      named =
          Files.readAllLines(resolverFile, StandardCharsets.ISO_8859_1).stream()
              .map(line -> line.strip().split("\\s+", -1))
              .filter(words -> words.length > 1 && words[0].equals("nameserver"))
              .map(words -> words[1])
              .toList();
    } catch (IOException e) {
      named = List.of();
    }
    return new UpstreamDns(from, named.isEmpty() ? List.of("127.0.0.1") : named);
  }

  /// The answer of the first server that can give one.
  Optional<byte[]> ask(byte[] query, boolean tcp) {
    var addresses =
        servers.stream().flatMap(text -> address(text).stream()).limit(SERVERS_MAX).toList();
    for (var address : addresses) {
      var millis =
          address.equals(addresses.getLast())
              ? PATIENCE_MILLIS
              : FAILOVER_MILLIS / (addresses.size() - 1);
      var server = new InetSocketAddress(address, PORT);
      try {
        var answer = tcp ? overTcp(server, query, millis) : overUdp(server, query, millis);
        var code = new Header(answer).getRcode();
        if (code != Rcode.SERVFAIL && code != Rcode.REFUSED) {
          return Optional.of(answer);
        }
      } catch (IOException | UnsupportedAddressTypeException e) {
        LOG.debug("name server {}: {}", server, e.toString());
      }
    }
    return Optional.empty();
  }

  /// A link-local address has its link's name or number, as in `fe80::1%eth0`.
  private Optional<InetAddress> address(String text) {
    var parts = text.split("%", 2);
    var address = NumericAddress.parse(parts[0]);
    if (parts.length == 1 || address.isEmpty()) {
      return address;
    }
    try {
      return Optional.of(
          Inet6Address.getByAddress(null, address.get().getAddress(), linkIndex(parts[1])));
    } catch (IOException e) {
      LOG.debug("name server {}: {}", text, e.toString());
      return Optional.empty();
    }
  }

  private int linkIndex(String link) throws IOException {
    if (link.matches("[0-9]{1,9}")) {
      return Integer.parseInt(link);
    }
    try (var netlink = new Netlink(from)) {
      return netlink.index(link);
    }
  }

  private byte[] overUdp(InetSocketAddress server, byte[] query, int millis) throws IOException {
    try (DatagramChannel channel = from.call(DatagramChannel::open)) {
      channel.connect(server).write(ByteBuffer.wrap(query));
      var answer =
          new DatagramPacket(
              new byte[NameServer.DATAGRAM_BYTES_MAX], NameServer.DATAGRAM_BYTES_MAX);
      channel.socket().setSoTimeout(millis);
      channel.socket().receive(answer);
      return Arrays.copyOf(answer.getData(), answer.getLength());
    }
  }

  private byte[] overTcp(InetSocketAddress server, byte[] query, int millis) throws IOException {
    try (var socket = from.call(() -> SocketChannel.open().socket())) {
      socket.connect(server, millis);
      write(socket, query);
      return read(socket);
    }
  }

  /// Over TCP a message follows its length (RFC 1035, 4.2.2).
  static void write(Socket socket, byte[] message) throws IOException {
    var framed = ByteBuffer.allocate(Short.BYTES + message.length);
    socket.getOutputStream().write(framed.putShort((short) message.length).put(message).array());
  }

  static byte[] read(Socket socket) throws IOException {
    socket.setSoTimeout(PATIENCE_MILLIS);
    var in = new DataInputStream(socket.getInputStream());
    var message = new byte[in.readUnsignedShort()];
    in.readFully(message);
    return message;
  }
}
