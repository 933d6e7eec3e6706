package dev.skein.api.http;

import dev.skein.model.access.Principals;
import io.grpc.Context;
import io.netty.channel.Channel;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.AttributeKey;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/// The other end of a connection, as the kernel or its certificate names it. Nothing in a request
/// changes it.
///
/// @param user `uid=0`, with `auid=1000` for the user who logged in, or `tls=` and a subject
/// @param from `pid=123`, or an IP address
/// @param trust of the listener that has accepted it
public record ClientIdentity(String user, String from, Trust trust) {
  /// The access that a listener grants to a request without a token.
  public enum Trust {
    /// Grants only `/_ping`.
    NOBODY,
    /// Grants everything, because the socket's permissions or a certificate have admitted the
    /// client.
    ADMIN
  }

  /// A connection's trust, which is [Trust#NOBODY] unless its listener sets it.
  static final AttributeKey<Trust> TRUST = AttributeKey.valueOf("trust");

  private static final ClientIdentity UNKNOWN =
      new ClientIdentity("unknown", "unknown", Trust.NOBODY);
  private static final AttributeKey<ClientIdentity> KNOWN = AttributeKey.valueOf("client");
  private static final Context.Key<ClientIdentity> CURRENT =
      Context.keyWithDefault("client", UNKNOWN);
  private static final Context.Key<Runnable> HANG_UP = Context.keyWithDefault("hang-up", () -> {});

  /// The login id of processes that no login started.
  private static final String NO_LOGIN = "4294967295";

  /// Returns the client of the current request.
  public static ClientIdentity current() {
    return CURRENT.get();
  }

  /// Returns an action that closes the current request's connection. Any thread may run it.
  public static Runnable hangUp() {
    return HANG_UP.get();
  }

  /// Waits, and returns true as soon as the request that this thread answers is cancelled.
  public static boolean leavesWithin(Duration wait) throws InterruptedException {
    var gone = new CountDownLatch(1);
    Context.CancellationListener listener = _ -> gone.countDown();
    Context.current().addListener(listener, Runnable::run);
    try {
      return gone.await(wait.toNanos(), TimeUnit.NANOSECONDS);
    } finally {
      Context.current().removeListener(listener);
    }
  }

  /// Returns the network that limits count as one client. An IPv6 client has a whole /64.
  public static String network(InetAddress address) {
    var bytes = address.getAddress();
    return HexFormat.of().formatHex(bytes, 0, Math.min(bytes.length, 8));
  }

  /// The current context with this client.
  public Context asCurrent() {
    return Context.current().withValue(CURRENT, this);
  }

  /// Returns the context for a request. Call this on the event loop: a client may hang up at once,
  /// and a closed connection names nobody.
  static Context context(Channel connection) {
    var known = connection.attr(KNOWN);
    if (known.get() == null) {
      known.set(identify(connection));
    }
    Runnable hangUp =
        () -> {
          var _ = connection.close();
        };
    return Context.ROOT.withValues(CURRENT, known.get(), HANG_UP, hangUp);
  }

  private static ClientIdentity identify(Channel connection) {
    var trust = Objects.requireNonNullElse(connection.attr(TRUST).get(), Trust.NOBODY);
    try {
      if (connection.remoteAddress() instanceof InetSocketAddress address) {
        var tls = connection.pipeline().get(SslHandler.class);
        var user =
            tls != null && trust == Trust.ADMIN
                ? "tls=" + tls.engine().getSession().getPeerPrincipal().getName()
                : Principals.ANONYMOUS;
        return new ClientIdentity(user, address.getAddress().getHostAddress(), trust);
      }
      if (connection instanceof EpollDomainSocketChannel unix) {
        var peer = unix.peerCredentials();
        var user = "uid=" + Integer.toUnsignedString(peer.uid()) + login(peer.pid());
        return new ClientIdentity(user, "pid=" + peer.pid(), trust);
      }
      return new ClientIdentity(UNKNOWN.user, UNKNOWN.from, trust);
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
