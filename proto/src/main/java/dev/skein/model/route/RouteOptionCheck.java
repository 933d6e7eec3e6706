package dev.skein.model.route;

import static dev.skein.common.text.InputChecks.require;
import static dev.skein.model.route.RouteCheck.invalid;

import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteForwardAuth;
import dev.skein.proto.v1.RouteHeader;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/// The part of [RouteCheck] for redirects, headers, CORS and forward authentication. No message
/// quotes a header's value, which may be a credential.
final class RouteOptionCheck {
  /// Most values of an option that may be repeated.
  private static final int VALUES_MAX = 32;

  /// Most characters in the values of a route's request headers, and in those of its responses'.
  private static final int HEADERS_LENGTH_MAX = 8_192;

  private static final Duration HSTS_MAX = Duration.ofDays(36_500);

  private static final Pattern NAME = Pattern.compile("[\\w.-]{1,128}");
  private static final Pattern VALUE = Pattern.compile("(?! )[ -~]*+(?<! )");
  private static final Pattern AUTHORITY = Pattern.compile("[\\w.:\\[\\]-]{1,260}");

  /// Browsers send an origin in lower case, and without the scheme's default port.
  private static final Pattern ORIGIN =
      Pattern.compile(
          "(?!http:.*:80$|https:.*:443$)[a-z][a-z0-9+.-]{0,31}://[a-z0-9_.:\\[\\]-]{1,260}");

  private static final Pattern AUTH_ADDRESS =
      Pattern.compile("([^:/?*]+)([/?][!-~&&[^#\\\\]]{0,1024})?");
  private static final Pattern SIGN_IN =
      Pattern.compile("(?:https?://\\w|/(?!/))[!-~&&[^#\\\\]]{0,1024}");

  /// The headers that delimit a message or belong to one connection.
  private static final Pattern RESERVED =
      Pattern.compile(
          "(?i)content-length|transfer-encoding|(proxy-)?connection|keep-alive|te|trailer|upgrade"
              + "|expect|http2-settings");

  private RouteOptionCheck() {}

  static void check(Route route) {
    checkHeaders("request-header", route.getRequestHeadersList());
    checkHeaders("response-header", route.getResponseHeadersList());
    checkCors(route.getCorsList());
    var age = route.getHsts();
    require(
        age.getSeconds() >= 0 && age.getSeconds() <= HSTS_MAX.toSeconds() && age.getNanos() == 0,
        "hsts takes whole seconds from 0s to 100 years");
    if (!route.getUserHeader().isEmpty()) {
      require(!route.getBasicAuthSecret().isEmpty(), "user-header goes with basic-auth");
      checkNames("user-header", List.of(route.getUserHeader()));
      require(
          !route.getUserHeader().matches("(?i)host|authorization|cookie"),
          "user-header can't be Host, Authorization or Cookie");
    }
    require(!route.getAddSlash() || !route.getPath().isEmpty(), "add-slash needs a path");
    require(
        !route.getAccessLog() || !route.getNoRequestLog(),
        "AccessLog and NoRequestLog exclude each other: set only one");
    if (route.hasRedirect()) {
      checkRedirect(route);
    }
    if (route.hasForwardAuth()) {
      checkForwardAuth(route.getForwardAuth());
    }
  }

  private static void checkHeaders(String option, List<RouteHeader> headers) {
    checkNames(option, headers.stream().map(RouteHeader::getName).toList());
    require(
        headers.stream().mapToLong(each -> each.getValue().length()).sum() <= HEADERS_LENGTH_MAX,
        "the values of " + option + " have more than " + HEADERS_LENGTH_MAX + " characters");
    for (var header : headers) {
      require(
          VALUE.matcher(header.getValue()).matches(),
          option + " " + header.getName() + ": a value has only visible ASCII and inner spaces");
      require(
          !header.getName().equalsIgnoreCase("host")
              || AUTHORITY.matcher(header.getValue()).matches(),
          option + " Host takes HOST[:PORT], and can't be removed");
    }
  }

  private static void checkNames(String option, List<String> names) {
    require(names.size() <= VALUES_MAX, option + " has more than " + VALUES_MAX + " values");
    var seen = new HashSet<String>();
    for (var name : names) {
      require(
          NAME.matcher(name).matches(),
          option + ": a header's name has up to 128 letters, digits, '-', '_' and '.'");
      if (RESERVED.matcher(name).matches()) {
        throw invalid(option, name, "only the proxy sets the headers of framing and connections");
      }
      require(seen.add(LetterCase.lower(name)), option + " " + name + " is given twice");
    }
  }

  private static void checkCors(List<String> origins) {
    require(origins.size() <= VALUES_MAX, "cors has more than " + VALUES_MAX + " values");
    for (var origin : origins) {
      if (origin.equals(Routes.CORS_ANY) || origin.equals(Routes.CORS_REPLICAS)) {
        require(
            origins.size() == 1, "cors for all origins and cors=replicas go with no other cors");
      } else if (!ORIGIN.matcher(origin).matches()) {
        throw invalid(
            "cors",
            origin,
            "write an origin as browsers send it, such as https://app.example.com: in lower case,"
                + " without a path, a wildcard or the default port");
      }
    }
  }

  private static void checkRedirect(Route route) {
    var _ = RedirectTarget.parse(route.getRedirect().getTo());
    require(
        Set.of(0, 301, 302, 307, 308).contains(route.getRedirect().getStatus()),
        "redirect-status must be 301, 302, 307 or 308");
    var rest = route.toBuilder().clearHost().clearPath().clearFromLabel().clearRedirect();
    rest.clearTls().clearCertificateSecret().clearAllowHttp().clearAllow().clearMaxRate();
    rest.clearAccessLog().clearNoRequestLog().clearResponseHeaders().clearHsts().clearCors();
    require(
        rest.build().getSerializedSize() == 0
            && !route.getCorsList().contains(Routes.CORS_REPLICAS),
        "a redirect reaches no replica: such a route has no port, and no options but tls,"
            + " certificate, allow-http, allow, max-rate, access-log, response-header, hsts and"
            + " cors with origins");
  }

  private static void checkForwardAuth(RouteForwardAuth auth) {
    require(!auth.getAddress().isEmpty(), "auth-header and auth-sign-in go with forward-auth");
    var address = AUTH_ADDRESS.matcher(auth.getAddress());
    if (!address.matches() || !RouteCheck.host(address.group(1)).equals(address.group(1))) {
      throw invalid(
          "forward-auth",
          auth.getAddress(),
          "write HOST[/PATH] of a route of this cluster, in lower case and without scheme and"
              + " port");
    }
    checkNames("auth-header", auth.getHeadersList());
    if (!auth.getSignIn().isEmpty() && !SIGN_IN.matcher(auth.getSignIn()).matches()) {
      throw invalid("auth-sign-in", auth.getSignIn(), "write https://HOST/PATH or /PATH");
    }
  }
}
