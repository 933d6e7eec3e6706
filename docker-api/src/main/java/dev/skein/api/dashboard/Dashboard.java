package dev.skein.api.dashboard;

import dev.skein.api.access.Authenticator;
import dev.skein.api.access.SessionLogin;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiConfig;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.HttpServer;
import dev.skein.api.http.Responder;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.time.RealTime;
import dev.skein.proto.v1.TokenKind;
import dev.skein.state.Kinds;
import io.netty.util.NetUtil;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A daemon's dashboard. Its loopback listener exists from the first link on. Thread-safe.
@RealTime
public final class Dashboard implements Closeable {
  private static final Logger LOG = LoggerFactory.getLogger(Dashboard.class);
  private static final int DEFAULT_PORT = 7080;
  private static final Map<String, String> GUARDS =
      Map.of(
          "Content-Security-Policy",
              "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:;"
                  + " connect-src 'self'; frame-ancestors 'none'; base-uri 'none';"
                  + " form-action 'none'; require-trusted-types-for 'script'",
          "X-Content-Type-Options", "nosniff",
          "X-Frame-Options", "DENY",
          "Referrer-Policy", "no-referrer",
          "Cross-Origin-Opener-Policy", "same-origin",
          "Cross-Origin-Resource-Policy", "same-origin");

  private final ApiConfig config;
  private final LocalNode node;
  private final Responder api;
  private final Authenticator logins;
  private final Map<String, String> headers = new HashMap<>(GUARDS);
  private final PageFiles files = new PageFiles("/dev/skein/dashboard/");
  private final BrowserSessions browsers;

  // Guarded by this.
  private @Nullable HttpServer loopback;
  private String loopbackUrl = "";
  private boolean hasWarned;
  private boolean isClosed;

  /// @param apiHeaders sent with every answer
  public Dashboard(
      ApiConfig config,
      LocalNode node,
      SessionLogin sessions,
      Responder api,
      Map<String, String> apiHeaders,
      InstantSource clock) {
    this.config = config;
    this.node = node;
    this.api = api;
    logins = sessions.logins();
    headers.putAll(apiHeaders);
    var watches =
        new SharedWatches(
            () -> index(node), sessions.monitor()::readiness, () -> System.nanoTime() / 1_000_000);
    browsers = new BrowserSessions(sessions, node, watches, clock);
  }

  private static long index(LocalNode node) {
    var replica = node.replica();
    return replica == null ? 0 : replica.notableIndex();
  }

  /// Returns a server of the page and the API for the API port. It does not listen yet.
  public HttpServer publicServer() {
    return server(host -> node.apiNames().contains(host));
  }

  /// @param isOwnName whether a host, in lower case and without port or brackets, names it
  private HttpServer server(Predicate<String> isOwnName) {
    var handler = new DashboardHandler(isOwnName, files, browsers, api);
    return new HttpServer(config.limits(), handler, headers, logins::holder);
  }

  /// Returns the URL at which a browser finds the page.
  ///
  /// @throws ApiException if the build has no page, or its port can't be opened
  public String url(boolean onLoopback) {
    files.require();
    var published = onLoopback ? null : node.apiUrl();
    try {
      return published == null ? listen() : published;
    } catch (IOException e) {
      throw new ApiException(500, e.getMessage() + ". Change the setting dashboard-listen.");
    }
  }

  /// Listens if the replica has single sign-on, links or sessions, which any manager must serve.
  public synchronized void follow() {
    var state = node.replica();
    try {
      if (loopback == null
          && state != null
          && (browsers.hasSignOn()
              || state.objects(Kinds.TOKEN).values().stream()
                  .anyMatch(token -> token.getKind() != TokenKind.TOKEN_KIND_API))) {
        var _ = listen();
      }
    } catch (IOException e) {
      if (!hasWarned) {
        LOG.warn("no dashboard: {}", e.getMessage());
      }
      hasWarned = true;
    }
  }

  private synchronized String listen() throws IOException {
    if (loopback == null && !isClosed) {
      var server = server(Dashboard::isLoopback);
      try {
        loopbackUrl = "http://" + NetUtil.toSocketAddressString(bind(server));
      } catch (IOException e) {
        server.close();
        throw e;
      }
      loopback = server;
      LOG.info("serving the dashboard on {}", loopbackUrl);
    }
    return loopbackUrl;
  }

  private InetSocketAddress bind(HttpServer server) throws IOException {
    if (config.dashboard() != null) {
      return server.listenPlain(config.dashboard());
    }
    try {
      return server.listenPlain(
          new InetSocketAddress(InetAddress.getLoopbackAddress(), DEFAULT_PORT));
    } catch (IOException taken) {
      return server.listenPlain(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0));
    }
  }

  private static boolean isLoopback(String host) {
    return ("." + host).endsWith(".localhost")
        || NumericAddress.parse(host).filter(InetAddress::isLoopbackAddress).isPresent();
  }

  @Override
  public synchronized void close() throws IOException {
    isClosed = true;
    if (loopback != null) {
      loopback.close();
    }
  }
}
