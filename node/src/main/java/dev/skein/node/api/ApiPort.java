package dev.skein.node.api;

import dev.skein.api.ApiServer;
import dev.skein.api.http.HttpServer;
import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.model.route.Routes;
import dev.skein.node.process.SystemClock;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.state.ClusterStore;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.Watch;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the API port open while this node is a manager and the cluster has one. Thread-safe.
public final class ApiPort {
  private static final Logger LOG = LoggerFactory.getLogger(ApiPort.class);

  private final String hostname;
  private final Runnable changed;
  private final ApiCertificates certificates = new ApiCertificates();

  private volatile List<String> names = List.of();
  private volatile @Nullable String url;
  private volatile @Nullable Watch watch;
  private @Nullable ClusterStore watched;
  private @Nullable InetSocketAddress address;
  private @Nullable HttpServer server;
  private volatile String problem = "";

  /// @param changed told when [#follow] is due; must not block
  public ApiPort(String hostname, Runnable changed) {
    this.hostname = hostname;
    this.changed = changed;
  }

  public List<String> names() {
    return names;
  }

  public @Nullable String url() {
    return url;
  }

  /// Why the port is closed although the cluster has one; otherwise empty.
  public String problem() {
    return problem;
  }

  /// Opens, moves or closes the port, and renews its certificate. Call it every few seconds.
  public synchronized void follow(ApiServer api, ClusterStore store, NodeRecord record) {
    if (!store.equals(watched)) {
      close();
      watched = store;
      watch = store.watch(this::committed);
    }
    var state = store.state();
    var settings = ApiPortSettings.settings(state);
    var wanted = new InetSocketAddress(record.getListenAddr(), settings.getPort());
    if (!wanted.equals(address)) {
      stopListening();
    }
    // The leader creates the authority right after the setting.
    if (wanted.getPort() == 0 || !Objects.requireNonNull(state.cluster()).hasRouteAuthority()) {
      problem = "";
      return;
    }
    try {
      var hosts = List.of(hostname, record.getAdvertiseHost());
      names = certificates.update(state, hosts, SystemClock.WALL.instant());
      if (server == null) {
        server = api.serverForTokens();
        server.listenTls(wanted, certificates::forHello);
        address = wanted;
        problem = "";
        LOG.info("listening for clients with a token on port {}", wanted.getPort());
      }
      var routes = ApiPortSettings.routes(settings);
      var host = settings.getNamesCount() > 0 ? settings.getNames(0) : record.getAdvertiseHost();
      url =
          routes.isEmpty()
              ? "https://" + ApiPortSettings.address(host, wanted.getPort())
              : Routes.url(ClusterRoutes.config(state), routes.getFirst());
    } catch (IOException | IllegalArgumentException e) {
      stopListening();
      if (!problem.equals(e.getMessage())) {
        problem = String.valueOf(e.getMessage());
        LOG.warn("{}; it is tried again and again", problem);
      }
    }
  }

  /// On the thread that applies the log.
  private void committed() {
    var open = watch;
    if (open == null) {
      return;
    }
    for (var event = open.poll(); event != null; event = open.poll()) {
      if (event instanceof Commit commit
          && commit.changes().stream().anyMatch(change -> change.is(Kinds.CLUSTER))) {
        changed.run();
      }
    }
  }

  private void stopListening() {
    try (var _ = server) {
      server = null;
      address = null;
      url = null;
    } catch (IOException e) {
      LOG.warn("the API port was not closed in order: {}", e.toString());
    }
  }

  /// Closes the port until the next [#follow].
  public synchronized void close() {
    try (var _ = watch) {
      watch = null;
      watched = null;
      problem = "";
      stopListening();
    }
  }
}
