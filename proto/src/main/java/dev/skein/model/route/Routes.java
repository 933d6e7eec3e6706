package dev.skein.model.route;

import dev.skein.model.network.Ports;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteMaintenance;
import dev.skein.proto.v1.RouteTarget;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.RoutingConfig;
import java.time.Duration;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What follows from a route and from the cluster's settings for routes.
public final class Routes {
  public static final int HTTP_PORT = 80;
  public static final int HTTPS_PORT = 443;
  public static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(60);
  public static final Duration IDLE_TIMEOUT = Duration.ofHours(1);

  public static final int REDIRECT_STATUS = 308;

  /// The values of `cors` that are no origins: all origins may call, or the replicas decide.
  public static final String CORS_ANY = "*";

  public static final String CORS_REPLICAS = "replicas";

  /// Begins the name of the certificate that a secret holds.
  public static final String SECRET_PREFIX = "secret:";

  /// Begins the name under which a maintenance page travels among the password files.
  public static final String PAGE_PREFIX = "page:";

  /// The name of the ports that a task has for routes alone. They are no published ports.
  public static final String PORT_NAME = "skein.route";

  /// Stands for the managers where the route of their API needs a service's id and name. No service
  /// can have it.
  public static final String API_SERVICE = "(managers)";

  /// Among a user's route hosts, removes the restriction.
  public static final String ANY_HOST = "*";

  /// No client has this address.
  private static final String NOBODY = "0.0.0.0/32";

  /// Reserved names (RFC 6761, 6762 and 8375), and customary ones that are not in the public DNS.
  private static final List<String> PRIVATE_SUFFIXES =
      List.of(
          ".localhost",
          ".local",
          ".internal",
          ".test",
          ".example",
          ".invalid",
          ".home.arpa",
          ".lan",
          ".home",
          ".corp");

  private Routes() {}

  /// The host with the path, which no two routes share.
  public static String address(Route route) {
    return route.getHost() + route.getPath();
  }

  /// The names of the secrets that the route needs.
  public static List<String> secrets(Route route) {
    return Stream.of(
            route.getCertificateSecret(),
            route.getBasicAuthSecret(),
            route.getMaintenance().getPageSecret())
        .filter(name -> !name.isEmpty())
        .toList();
  }

  /// The name of the file with the route's own maintenance page; empty without such a page.
  public static String pageName(Route route) {
    var secret = route.getMaintenance().getPageSecret();
    return secret.isEmpty() ? "" : PAGE_PREFIX + secret;
  }

  /// The route with other names for its [#secrets].
  public static Route withSecrets(Route route, UnaryOperator<String> rename) {
    UnaryOperator<String> ifSet = name -> name.isEmpty() ? "" : rename.apply(name);
    var renamed = route.toBuilder();
    renamed.setCertificateSecret(ifSet.apply(route.getCertificateSecret()));
    renamed.setBasicAuthSecret(ifSet.apply(route.getBasicAuthSecret()));
    if (route.hasMaintenance()) {
      var page = ifSet.apply(route.getMaintenance().getPageSecret());
      renamed.setMaintenance(route.getMaintenance().toBuilder().setPageSecret(page));
    }
    return renamed.build();
  }

  /// Whether the route has an option that advice must not repeat in a command. Some of these can
  /// hold credentials, or characters that a shell would read.
  public static boolean hasAdvancedOptions(Route route) {
    return route.hasRedirect()
        || route.getRequestHeadersCount() + route.getResponseHeadersCount() > 0
        || route.hasHsts()
        || route.getCorsCount() > 0
        || route.hasMaintenance()
        || route.hasForwardAuth()
        || route.getHttps()
        || route.getCompress()
        || route.getPreferLocal()
        || route.getAddSlash()
        || !route.getUserHeader().isEmpty();
  }

  /// Whether the replicas learn from a header who the route's user is.
  public static boolean namesUser(Route route) {
    return route.hasForwardAuth() || !route.getUserHeader().isEmpty();
  }

  /// Returns a route with the same address and TLS that serves nobody.
  public static Route closed(Route route) {
    var closed =
        Route.newBuilder()
            .setHost(route.getHost())
            .setPath(route.getPath())
            .setTargetPort(route.getTargetPort())
            .setTls(route.getTls())
            .setCertificateSecret(route.getCertificateSecret())
            .setAllowHttp(route.getAllowHttp())
            .setNoRequestLog(route.getNoRequestLog());
    return route.getTls() == RouteTls.ROUTE_TLS_PASSTHROUGH
        ? closed.addAllow(NOBODY).build()
        : closed.setMaintenance(RouteMaintenance.newBuilder().setOn(true)).build();
  }

  public static boolean isWildcard(String host) {
    return host.startsWith("*.");
  }

  /// Whether `pattern` is the host itself, or a wildcard for its first label.
  public static boolean covers(String pattern, String host) {
    return pattern.equals(host)
        || (isWildcard(pattern)
            && host.contains(".")
            && pattern.substring(1).equals(host.substring(host.indexOf('.'))));
  }

  /// Whether no public CA can check the name.
  public static boolean isPrivate(String host) {
    return !host.contains(".") || PRIVATE_SUFFIXES.stream().anyMatch(host::endsWith);
  }

  /// The route's `tls` with its default.
  public static RouteTls tls(Route route) {
    if (route.getTls() != RouteTls.ROUTE_TLS_UNSPECIFIED) {
      return route.getTls();
    }
    return isPrivate(route.getHost()) ? RouteTls.ROUTE_TLS_INTERNAL : RouteTls.ROUTE_TLS_ACME;
  }

  /// The port to which the route leads, with what the replicas must speak there.
  public static RouteTarget target(Route route) {
    return RouteTarget.newBuilder()
        .setPort(route.getTargetPort())
        .setTls(route.getHttps() || route.getTls() == RouteTls.ROUTE_TLS_PASSTHROUGH)
        .setHost(route.getHost())
        .build();
  }

  /// The name of the certificate that nodes serve for the route; null if they don't end its TLS.
  public static @Nullable String certificateName(Route route) {
    return switch (tls(route)) {
      case ROUTE_TLS_ACME, ROUTE_TLS_INTERNAL -> route.getHost();
      case ROUTE_TLS_SECRET -> SECRET_PREFIX + route.getCertificateSecret();
      default -> null;
    };
  }

  public static String acmeDirectory(AcmeConfig config) {
    return config.getDirectory().isEmpty()
        ? "https://acme-v02.api.letsencrypt.org/directory"
        : config.getDirectory();
  }

  public static int httpPort(RoutingConfig config) {
    return config.getHttpPort() == 0 ? HTTP_PORT : config.getHttpPort();
  }

  public static int httpsPort(RoutingConfig config) {
    return config.getHttpsPort() == 0 ? HTTPS_PORT : config.getHttpsPort();
  }

  /// Where clients reach the route.
  public static String url(RoutingConfig config, Route route) {
    var plain = route.getTls() == RouteTls.ROUTE_TLS_OFF;
    var port = plain ? httpPort(config) : httpsPort(config);
    return (plain ? "http://" : "https://")
        + route.getHost()
        + (port == (plain ? HTTP_PORT : HTTPS_PORT) ? "" : ":" + port)
        + route.getPath();
  }

  /// Whether routes need the published port for themselves.
  public static boolean needs(RoutingConfig config, PortConfig port) {
    return Ports.protocol(port) == Protocol.PROTOCOL_TCP
        && (port.getPublishedPort() == httpPort(config)
            || port.getPublishedPort() == httpsPort(config));
  }
}
