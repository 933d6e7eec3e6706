package dev.skein.ingress.route;

import static io.netty.handler.codec.http.HttpResponseStatus.BAD_REQUEST;
import static io.netty.handler.codec.http.HttpResponseStatus.FORBIDDEN;
import static io.netty.handler.codec.http.HttpResponseStatus.MISDIRECTED_REQUEST;
import static io.netty.handler.codec.http.HttpResponseStatus.NOT_FOUND;
import static io.netty.handler.codec.http.HttpResponseStatus.OK;
import static io.netty.handler.codec.http.HttpResponseStatus.PERMANENT_REDIRECT;
import static io.netty.handler.codec.http.HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE;
import static io.netty.handler.codec.http.HttpResponseStatus.TOO_MANY_REQUESTS;

import dev.skein.model.route.Routes;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.RoutingUpdate;
import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Decides about each TLS hello and each request at the ports of the routes.
///
/// One thread at a time applies updates, while any number of event loops ask.
///
/// @param <T> the caller's own object for a route
public final class Router<T> implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(Router.class);
  private static final String NO_PROXY_HEADER =
      "Connections from this address must begin with a header of the PROXY protocol.\n";
  private static final String CHALLENGES = "/.well-known/acme-challenge/";
  private static final String PING = "/_skein/ping";
  private static final Pattern ABSOLUTE =
      Pattern.compile("(?i)https?://([\\w.:\\[\\]-]++)(?:/|(?=\\?|$))(.*)");

  private final VirtualHosts<T> sites = new VirtualHosts<>();
  private final CertificateTable certificates = new CertificateTable();
  private final BasicAuth passwords = new BasicAuth();
  private final MaintenancePages pages = new MaintenancePages();
  private final ClientRateLimiter rates = new ClientRateLimiter();
  private volatile RoutingConfig config = RoutingConfig.getDefaultInstance();
  private volatile Subnets proxies = new Subnets(List.of());
  private volatile Subnets balancers = new Subnets(List.of());

  /// Applies a whole table or a change. Asks `targets` for each route of each service in it.
  public void apply(MeshUpdate update, BiFunction<MeshService, Route, T> targets) {
    sites.apply(update, targets);
  }

  public void apply(RoutingUpdate update) {
    if (update.getComplete() || update.hasConfig()) {
      config = update.getConfig();
      proxies = new Subnets(config.getTrustedProxiesList());
      balancers = new Subnets(config.getProxyProtocolFromList());
    }
    certificates.apply(update);
    passwords.apply(update);
    pages.apply(update);
  }

  public RoutingConfig config() {
    return config;
  }

  /// Whether the address is one of the trusted proxies.
  public boolean isTrusted(InetAddress peer) {
    return proxies.contains(peer);
  }

  /// Whether connections from the address must begin with a header of the PROXY protocol.
  public boolean isBalancer(InetAddress peer) {
    return balancers.contains(peer);
  }

  /// Whether the client is unknown, because its balancer has sent no header. Warns once a minute.
  private boolean lacksProxyHeader(ClientState client, long nanos) {
    if (client.unnamed && rates.take(NO_PROXY_HEADER, client.peer, 60, 1, 1, nanos)) {
      LOG.warn("{} is in --proxy-protocol-from, but sends no PROXY header", client.peerText);
    }
    return client.unnamed;
  }

  /// Null if the connection must be closed. A client that names a host without a route sees no
  /// certificate.
  public @Nullable TlsDecision<T> hello(
      @Nullable String serverName, ClientState client, ByteBufAllocator allocator, long nanos) {
    // Some balancers send an address as the name, although RFC 6066 forbids it.
    if (serverName == null || NetUtil.createByteArrayFromIpAddressString(serverName) != null) {
      client.serverName = "";
      var handler = certificates.newDefaultHandler(allocator);
      return handler == null ? null : new TlsDecision.Terminate<>(handler);
    }
    var name = HostHeader.parse(serverName);
    var site = name == null ? null : sites.find(name.host());
    if (name == null || site == null) {
      return null;
    }
    var rule = site.sample();
    if (rule.tls == RouteTls.ROUTE_TLS_PASSTHROUGH) {
      return !lacksProxyHeader(client, nanos)
              && rule.allows(client.peer)
              && isWithinRate(rule, client.peer, nanos)
          ? new TlsDecision.PassThrough<>(rule.target)
          : null;
    }
    var handler =
        rule.certificateName == null
            ? null
            : certificates.newHandler(rule.certificateName, allocator);
    client.serverName = name.host();
    client.certificateName = rule.certificateName;
    return handler == null ? null : new TlsDecision.Terminate<>(handler);
  }

  /// Decides about a request that has a valid framing and no hop-by-hop headers.
  public RequestDecision<T> decide(HttpRequest request, ClientState client, long nanos) {
    var authority =
        toOriginForm(request)
            ? client.authority(request.headers().get(HttpHeaderNames.HOST))
            : null;
    var path = path(request.uri());
    if (path.equals(PING) && (authority == null || sites.find(authority.host()) == null)) {
      return new RequestDecision.Answer<>(OK, ErrorPages.text(OK, OK + "\n", request), null);
    }
    if (lacksProxyHeader(client, nanos)) {
      var page = ErrorPages.text(BAD_REQUEST, NO_PROXY_HEADER, request);
      return new RequestDecision.Answer<>(BAD_REQUEST, page, null);
    }
    if (authority == null) {
      return refuse(BAD_REQUEST, request);
    }
    if (path.startsWith(CHALLENGES)) {
      var proof =
          certificates.keyAuthorization(authority.host(), path.substring(CHALLENGES.length()));
      if (proof != null) {
        return new RequestDecision.Answer<>(OK, ErrorPages.text(OK, proof, request), null);
      }
    }
    var site = sites.find(authority.host());
    if (site != null && isMisdirected(site.sample(), authority, client)) {
      return refuse(MISDIRECTED_REQUEST, request);
    }
    CompiledRoute<T> rule;
    try {
      rule = site == null ? null : site.match(path);
    } catch (VirtualHost.AmbiguousPath e) {
      return refuse(BAD_REQUEST, request);
    }
    if (site == null || rule == null) {
      return refuse(NOT_FOUND, request);
    }
    site.removeIdentity(request.headers());
    var from = ForwardedHeaders.of(request.headers(), client, proxies);
    var visit = new RoutedRequest<>(rule, request, from, authority, path, nanos);
    if (visit.isLogged()) {
      visit.id = RequestIds.assign(request.headers());
    }
    return check(visit, request, client, nanos);
  }

  /// Removes identity headers and the route's own headers from a request's trailers, which some
  /// servers merge with its headers.
  public void removeForgedTrailers(RoutedRequest<T> visit, HttpHeaders trailers) {
    IdentityHeaders.remove(trailers, visit.rule.identityHeaders::contains);
    if (visit.rule.headers != null) {
      visit.rule.headers.removeReplaced(trailers);
    }
    var site = sites.find(visit.authority.host());
    if (site != null) {
      site.removeIdentity(trailers);
    }
  }

  private RequestDecision<T> check(
      RoutedRequest<T> visit, HttpRequest request, ClientState client, long nanos) {
    var rule = visit.rule;
    var address = visit.from.address();
    boolean passesThrough = rule.tls == RouteTls.ROUTE_TLS_PASSTHROUGH;
    boolean servesPlain = rule.tls == RouteTls.ROUTE_TLS_OFF || rule.route.getAllowHttp();
    if (!visit.from.secure() && (passesThrough || !servesPlain)) {
      return redirect(visit, request);
    } else if (passesThrough) {
      return visit.answer(MISDIRECTED_REQUEST);
    } else if (!rule.allows(address)) {
      return visit.answer(FORBIDDEN);
    } else if (!isWithinRate(rule, address, nanos)) {
      return visit.answer(TOO_MANY_REQUESTS);
    } else if (rule.redirect != null) {
      return visit.redirect(rule.redirect);
    } else if (rule.route.getAddSlash() && visit.path.equals(rule.route.getPath())) {
      return visit.addSlash();
    }
    boolean isPreflight = rule.route.getCorsCount() > 0 && CorsPolicy.isPreflight(request);
    if (isPreflight && rule.headers != null && rule.headers.cors != null) {
      var response = rule.headers.cors.answer(request);
      return new RequestDecision.Answer<>(response.status(), response, visit);
    } else if (rule.isInMaintenanceFor(address)) {
      return visit.maintenance(pages);
    } else if (isPreflight) {
      return visit.forward(client);
    }
    long bodyMax = rule.route.getMaxBodyBytes();
    if (bodyMax > 0 && HttpUtil.getContentLength(request, 0L) > bodyMax) {
      return visit.answer(REQUEST_ENTITY_TOO_LARGE);
    }
    var file = rule.route.getBasicAuthSecret();
    if (file.isEmpty()) {
      return authenticate(visit, request, client);
    }
    var login = request.headers().get(HttpHeaderNames.AUTHORIZATION);
    var verdict = passwords.check(file, login, address, nanos);
    if (login != null && !rule.route.getUserHeader().isEmpty()) {
      // Only a request with the right password is forwarded.
      visit.user = BasicAuth.userInHeader(login);
    }
    Function<HttpResponseStatus, RequestDecision<T>> then =
        status -> status.equals(OK) ? authenticate(visit, request, client) : visit.answer(status);
    return verdict.isDone()
        ? then.apply(verdict.join())
        : new RequestDecision.Later<>(verdict.thenApplyAsync(then, client.loop), visit);
  }

  private RequestDecision<T> authenticate(
      RoutedRequest<T> visit, HttpRequest request, ClientState client) {
    var address = visit.rule.auth;
    if (address == null) {
      return visit.forward(client);
    } else if (RequestPath.lenient(visit.path) == null) {
      // The authenticator's rules for paths might see another path than the replica.
      return visit.answer(BAD_REQUEST);
    }
    var authenticator = sites.authenticator(address);
    return authenticator == null || authenticator.allows(visit.from.address())
        ? new AuthCheck<>(visit, request, client, address, authenticator)
        : visit.answer(FORBIDDEN);
  }

  private boolean isWithinRate(CompiledRoute<T> rule, InetAddress client, long nanos) {
    long rate = Integer.toUnsignedLong(rule.route.getMaxRate());
    return rate == 0 || rates.take(rule.address, client, 1, rate, rate, nanos);
  }

  /// A TLS connection serves the host of its hello, and the others with the same certificate. If
  /// its hello names none, it serves all hosts whose TLS ends here.
  private static boolean isMisdirected(
      CompiledRoute<?> rule, HostHeader authority, ClientState client) {
    return client.serverName != null
        && (rule.certificateName == null
            || !(client.serverName.isEmpty()
                || authority.host().equals(client.serverName)
                || rule.certificateName.equals(client.certificateName)));
  }

  private RequestDecision<T> redirect(RoutedRequest<T> visit, HttpRequest request) {
    int port = Routes.httpsPort(config);
    boolean usualPort =
        port == Routes.HTTPS_PORT
            || (visit.authority.port().isEmpty() && visit.from.isBehindProxy(request.headers()));
    var origin = "https://" + visit.authority.host() + (usualPort ? "" : ":" + port);
    var answer = visit.answer(PERMANENT_REDIRECT);
    answer
        .response()
        .headers()
        .set("Location", visit.path.isEmpty() ? origin : origin + request.uri());
    return answer;
  }

  /// Moves the host of an absolute target to `Host` (RFC 9112, 3.2.2). False for an invalid target.
  private static boolean toOriginForm(HttpRequest request) {
    var target = request.uri();
    if (target.indexOf('#') >= 0) {
      return false;
    } else if (target.startsWith("/")) {
      return true;
    } else if (target.equals("*")) {
      return request.method().equals(HttpMethod.OPTIONS);
    }
    var parts = ABSOLUTE.matcher(target);
    if (!parts.matches()) {
      return false;
    }
    request.headers().set(HttpHeaderNames.HOST, parts.group(1));
    request.setUri("/" + parts.group(2));
    return true;
  }

  /// Empty for `OPTIONS *`.
  private static String path(String target) {
    int query = target.indexOf('?');
    return target.equals("*") ? "" : target.substring(0, query < 0 ? target.length() : query);
  }

  private RequestDecision<T> refuse(HttpResponseStatus status, HttpRequest request) {
    return new RequestDecision.Answer<>(status, ErrorPages.error(status, request), null);
  }

  @Override
  public void close() {
    passwords.close();
    certificates.close();
  }
}
