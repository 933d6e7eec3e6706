package dev.skein.api.http;

import io.grpc.Context;
import io.netty.channel.Channel;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.AttributeKey;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;

/// The other end of a connection, as the kernel or its certificate names it. Nothing in a request
/// changes it.
///
/// @param user `uid=0`, with `auid=1000` for the user who logged in, or `tls=` and a subject
/// @param from `pid=123`, or an IP address
public record Client(String user, String from) {
  private static final Client UNKNOWN = new Client("unknown", "unknown");
  private static final AttributeKey<Client> KNOWN = AttributeKey.valueOf("client");
  private static final Context.Key<Client> CURRENT = Context.keyWithDefault("client", UNKNOWN);

  /// The login id of processes that no login started.
  private static final String NO_LOGIN = "4294967295";

  /// The client of the request that this thread answers.
  public static Client current() {
    return CURRENT.get();
  }

  /// The context for a request. Call it on the event loop: a client may hang up at once, and a
  /// closed connection names nobody.
  static Context context(Channel connection) {
    var known = connection.attr(KNOWN);
    if (known.get() == null) {
      known.set(identify(connection));
    }
    return Context.ROOT.withValue(CURRENT, known.get());
  }

  private static Client identify(Channel connection) {
    try {
      var tls = connection.pipeline().get(SslHandler.class);
      if (tls != null && connection.remoteAddress() instanceof InetSocketAddress address) {
        return new Client(
            "tls=" + tls.engine().getSession().getPeerPrincipal().getName(),
            address.getAddress().getHostAddress());
      }
      if (connection instanceof EpollDomainSocketChannel unix) {
        var peer = unix.peerCredentials();
        return new Client(
            "uid=" + Integer.toUnsignedString(peer.uid()) + login(peer.pid()), "pid=" + peer.pid());
      }
      return UNKNOWN;
    } catch (IOException e) {
      return UNKNOWN;
    }
  }

  /// The kernel keeps the login id through `sudo` and `su`.
  private static String login(int pid) {
    try {
      var id = String.join("", Files.readAllLines(Path.of("/proc/" + pid + "/loginuid")));
      return id.equals(NO_LOGIN) ? "" : " auid=" + id;
    } catch (IOException endedOrNotKept) {
      return "";
    }
  }
}
