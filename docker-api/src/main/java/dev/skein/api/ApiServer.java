package dev.skein.api;

import dev.skein.api.access.Authenticator;
import dev.skein.api.access.LeaderlessLogins;
import dev.skein.api.access.SessionLogin;
import dev.skein.api.access.UserRateLimiter;
import dev.skein.api.backend.ComposeReader;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.dashboard.Dashboard;
import dev.skein.api.endpoint.OperationTable;
import dev.skein.api.endpoint.system.MonitorEndpoints;
import dev.skein.api.http.ApiConfig;
import dev.skein.api.http.ApiLimits;
import dev.skein.api.http.ApiVersion;
import dev.skein.api.http.ApiWarmUp;
import dev.skein.api.http.EndpointMatcher;
import dev.skein.api.http.HttpServer;
import dev.skein.api.operation.AccessGate;
import dev.skein.api.operation.AccessLevel;
import dev.skein.api.operation.PrincipalResolver;
import dev.skein.model.cluster.VersionSkew;
import io.grpc.Channel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A daemon's public API. Serves from construction to [#close], in and out of a swarm; requests
/// that need a manager are refused on other nodes. Thread-safe.
public final class ApiServer implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(ApiServer.class);
  private static final List<String> WARM_UP_PATHS =
      List.of("/_ping", "/skein/v1/node", "/v1.47/nodes", "/v1.47/services?status=true", "/info");

  private final Path socket;
  private final HttpServer http;
  private final Dashboard dashboard;

  /// Separate, so that its clients reach no other route and take no connection from the API.
  private @Nullable HttpServer monitoring;

  private final @Nullable InetSocketAddress tlsAddress;

  /// Starts to listen.
  ///
  /// @param control connects to the leader's control API while `node` is a manager; closed by its
  ///   owner
  /// @param random generates names for unnamed services
  /// @throws IOException if another daemon answers on the socket, the path is not a socket, the
  ///   port is taken, or the certificates are unusable
  public ApiServer(
      ApiConfig config,
      Channel control,
      LocalNode node,
      DaemonMonitor monitor,
      ComposeReader compose,
      InstantSource clock,
      RandomGenerator random)
      throws IOException {
    socket = config.socket();
    var logins = new Authenticator(node, control, monitor, clock);
    var leaderless = new LeaderlessLogins(monitor, clock);
    var table =
        OperationTable.of(
            config, control, node, monitor, this::dashboardUrl, leaderless, compose, clock, random);
    var router = new EndpointMatcher(new PrincipalResolver(node, logins).before(table));
    http = new HttpServer(config.limits(), router, headers(config));
    var sessions =
        new SessionLogin(
            logins, control, monitor, new UserRateLimiter("logins", 60, clock), leaderless);
    dashboard = new Dashboard(config, node, sessions, router, headers(config), clock);
    try {
      http.listenUnix(config.socket());
      tlsAddress = config.tls() == null ? null : http.listenTls(config.tls());
      if (config.metrics() != null) {
        var checks = new MonitorEndpoints(monitor).operations(AccessLevel.OPEN);
        var routes = new AccessGate(node, monitor, clock).routes(checks);
        monitoring = new HttpServer(ApiLimits.MONITORING, new EndpointMatcher(routes), Map.of());
        monitoring.listenPlain(config.metrics());
      }
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  private static Map<String, String> headers(ApiConfig config) {
    return Map.of(
        "Api-Version",
        ApiVersion.MAX.toString(),
        "Docker-Experimental",
        "false",
        "Ostype",
        "linux",
        // The client of 0.9.0 refuses to use a token without it.
        "X-Skein-Tokens",
        "true",
        VersionSkew.HEADER,
        Integer.toString(VersionSkew.LEVEL),
        "Server",
        "Skein/" + config.version() + " (linux)");
  }

  /// A server for the API port, whose clients take no connection from the socket. The caller makes
  /// it listen, and closes it.
  public HttpServer serverForTokens() {
    return dashboard.publicServer();
  }

  private String dashboardUrl(boolean onLoopback) {
    return dashboard.url(onLoopback);
  }

  /// Opens what the replicated state asks for. Call it every few seconds.
  public void follow() {
    dashboard.follow();
  }

  /// The TLS listener's address, with the actual port if 0 was given; null without TLS.
  public @Nullable InetSocketAddress tlsAddress() {
    return tlsAddress;
  }

  /// Sends the server a few harmless requests, so that the first user's is fast. Blocks: call it on
  /// its own thread once the daemon is up. Failures are only logged.
  public void warmUp() {
    try {
      ApiWarmUp.ask(socket, WARM_UP_PATHS);
    } catch (IOException e) {
      LOG.debug("the API was not warmed up: {}", e.toString());
    }
  }

  /// Closes all connections and removes the socket.
  @Override
  public void close() throws IOException {
    if (monitoring != null) {
      monitoring.close();
    }
    dashboard.close();
    http.close();
  }
}
