package dev.skein.model.route;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.common.net.Cidr;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import java.net.IDN;
import java.util.List;
import java.util.regex.Pattern;

/// The rules for one route, whether it came as text or through the API. A breach is an
/// [IllegalArgumentException] with a message for the user.
public final class RouteCheck {
  /// Part of every leader's refusal of a wildcard, by which the command line recognises it.
  public static final String NO_WILDCARD = "a wildcard can't get a certificate by ACME";

  public static final int PORT_MAX = 65_535;

  /// Most addresses and subnets in one list.
  public static final int SUBNETS_MAX = 256;

  static final int RATE_MAX = 1_000_000;
  private static final int HOST_MAX = 253;
  private static final int PATH_MAX = 1_024;
  private static final Pattern LABEL = Pattern.compile("[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?");
  private static final Pattern SEGMENT = Pattern.compile("(?!\\.\\.?$)[!-~&&[^%;\\\\?#,*]]+");
  private static final Pattern COOKIE = Pattern.compile("(?!(?i:true|false)$)[\\w.-]{1,64}");
  private static final Pattern SECRET = Pattern.compile("[\\w.-]{0,64}");

  /// Java converts these letters by IDNA2003, to another name than browsers ask for.
  private static final Pattern DEVIATION = Pattern.compile("[ßẞς\\u200c\\u200d]");

  private RouteCheck() {}

  /// The name in lower case and ASCII, without a final dot.
  public static String host(String written) {
    var wildcard = Routes.isWildcard(written) ? "*." : "";
    var name = written.substring(wildcard.length());
    if (NumericAddress.parse(name).isPresent()) {
      throw isAddress(name);
    }
    if (DEVIATION.matcher(name).find()) {
      throw invalid("host", written, "write this name in its ASCII form, with xn--");
    }
    if (name.contains("*")) {
      throw invalid("host", written, "* stands for the whole first label, as in *.example.com");
    }
    var advice =
        "a name has labels of 1 to 63 letters, digits, underscores and inner hyphens, between dots";
    try {
      name = LetterCase.lower(IDN.toASCII(name));
    } catch (RuntimeException unconvertible) {
      // For a very long label, Java throws no IllegalArgumentException.
      throw invalid("host", written, advice);
    }
    name = name.endsWith(".") ? name.substring(0, name.length() - 1) : name;
    var labels = name.split("\\.", -1);
    for (var label : labels) {
      if (!LABEL.matcher(label).matches()) {
        throw invalid("host", written, advice);
      }
    }
    if (labels[labels.length - 1].matches("[0-9]+")) {
      throw invalid("host", written, "a name can't end in a number; write HOST[/PATH]:PORT");
    }
    if (wildcard.length() + name.length() > HOST_MAX) {
      throw invalid("host", written, "a name has at most " + HOST_MAX + " characters");
    }
    return wildcard + name;
  }

  static IllegalArgumentException isAddress(String written) {
    return invalid("host", written, "a route needs a name; to serve an IP address, publish a port");
  }

  /// The path with a first slash and without a final one; empty for all paths.
  static String path(String written) {
    var path = written.startsWith("/") ? written : "/" + written;
    path = path.endsWith("/") ? path.substring(0, path.length() - 1) : path;
    require(path.length() <= PATH_MAX, "the path has more than " + PATH_MAX + " characters");
    var segments = path.split("/", -1);
    for (var i = 1; i < segments.length; i++) {
      if (!SEGMENT.matcher(segments[i]).matches()) {
        throw invalid(
            "path",
            written,
            "write a prefix such as /api/v1, which covers all paths below it: visible ASCII"
                + " without % ; \\ ? # , * and without the segments . and ..");
      }
    }
    return path;
  }

  /// Checks all but the range of the time-outs.
  public static void check(Route route) {
    var address = host(route.getHost()) + path(route.getPath());
    require(address.equals(Routes.address(route)), "write its host and path as " + address);
    require(
        route.hasRedirect() || (route.getTargetPort() >= 1 && route.getTargetPort() <= PORT_MAX),
        "the port must be between 1 and " + PORT_MAX);
    require(
        route.getMaxRate() >= 0 && route.getMaxRate() <= RATE_MAX,
        "max-rate must be at most " + RATE_MAX);
    require(route.getMaxBodyBytes() >= 0, "max-body cannot be negative");
    var cookie = route.getStickyCookie();
    if (!cookie.isEmpty() && !COOKIE.matcher(cookie).matches()) {
      throw invalid("cookie", cookie, "a name has up to 64 letters, digits, '-', '_' and '.'");
    }
    require(
        Routes.secrets(route).stream().allMatch(SECRET.asMatchPredicate()),
        "certificate, basic-auth and maintenance take the name of a secret, not a file or its"
            + " content");
    require(
        !RouteText.isTruthValue(route.getMaintenance().getPageSecret()),
        "the secret of a maintenance page can't be named true, false, 1 or 0");
    require(route.hasMaintenance() == route.getMaintenance().getOn(), "Maintenance needs On: true");
    checkSubnets("allow", route.getAllowList());
    checkSubnets("maintenance-allow", route.getMaintenance().getAllowList());
    checkTls(route);
    RouteOptionCheck.check(route);
  }

  private static void checkSubnets(String option, List<String> subnets) {
    require(subnets.size() <= SUBNETS_MAX, option + " has more than " + SUBNETS_MAX + " values");
    subnets.forEach(Cidr::parseAddressOrRange);
  }

  private static void checkTls(Route route) {
    var tls = Routes.tls(route);
    require(tls != RouteTls.UNRECOGNIZED, "unknown tls " + route.getTlsValue());
    require(
        (tls == RouteTls.ROUTE_TLS_SECRET) != route.getCertificateSecret().isEmpty(),
        "certificate=SECRET goes with tls=secret, and with no other");
    require(
        tls != RouteTls.ROUTE_TLS_ACME || !route.getHost().contains("_"),
        "public CAs certify no name with an underscore: give tls=internal, tls=off, or"
            + " certificate=SECRET with a wildcard certificate");
    var plain =
        Route.newBuilder()
            .setHost(route.getHost())
            .setTargetPort(route.getTargetPort())
            .setTls(tls);
    var rest = route.toBuilder().clearAllow().clearMaxRate().clearIdleTimeout().clearFromLabel();
    rest.clearNoRequestLog();
    require(
        tls != RouteTls.ROUTE_TLS_PASSTHROUGH || rest.build().equals(plain.build()),
        "with tls=passthrough the nodes see no HTTP: such a route has no path, and no options but"
            + " allow, max-rate and idle-timeout");
  }

  static IllegalArgumentException invalid(String what, String written, String advice) {
    return new IllegalArgumentException(
        "invalid %s '%s': %s".formatted(what, UserText.oneLine(written), advice));
  }
}
