package dev.skein.manager.route.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.crypto.Htpasswd;
import dev.skein.common.text.UserText;
import dev.skein.manager.member.ca.CertificateBundle;
import dev.skein.manager.member.ca.PemChainReader;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Validates the secrets that routes name: certificates, password files and maintenance pages. No
/// message quotes their content.
public final class RouteSecretRules {

  /// The allowed clock skew: the host that has just made a certificate may be ahead.
  private static final Duration CLOCK_SLACK = Duration.ofMinutes(5);

  private static final int HOSTS_SHOWN = 3;

  private static final int PAGE_BYTES_MAX = 128 * 1024;

  /// Everybody reads a maintenance page, so a mistaken name must not publish a password.
  private static final Pattern PAGE = Pattern.compile("(?i)\\uFEFF?\\s*<(!doctype html|html)");

  private RouteSecretRules() {}

  /// Whether a route of the spec names the secret.
  public static boolean uses(ServiceSpec spec, String secret) {
    return spec.getRoutesList().stream().anyMatch(route -> uses(route, secret));
  }

  private static boolean uses(Route route, String secret) {
    return Routes.secrets(route).contains(secret);
  }

  /// Checks a service's new routes. Routes that it keeps never block an update, and neither does a
  /// certificate's age: a rollback may need that certificate.
  ///
  /// @return warnings
  public static List<String> check(
      ClusterState state, ServiceSpec before, ServiceSpec spec, Instant now) throws Rejection {
    var added = new ArrayList<>(spec.getRoutesList());
    added.removeAll(before.getRoutesList());
    var warnings = new ArrayList<String>();
    var names = new TreeSet<String>();
    for (var route : added) {
      names.addAll(Routes.secrets(route));
      if (Routes.tls(route) == RouteTls.ROUTE_TLS_INTERNAL
          && route.getHost().matches("\\*\\.[^.]+")) {
        warnings.add(
            "clients accept no certificate for %s: use a longer name, such as *.app%s"
                .formatted(route.getHost(), route.getHost().substring(1)));
      }
    }
    for (var name : names) {
      var secret = state.byName(Kinds.SECRET, name);
      // Routes follow a secret by its exact name.
      if (secret == null || !secret.getSpec().getName().equals(name)) {
        throw invalid(
            "secret not found: %s: %s",
            name,
            secret == null
                ? "create it before the route that names it"
                : "write it as " + secret.getSpec().getName());
      }
      var outdated = check(secret.getSpec(), added, now);
      if (outdated != null) {
        warnings.add(outdated + ", so clients refuse it: run \"skein secret update\"");
      }
    }
    return warnings;
  }

  /// Checks that a new version of a secret suits all routes that name it.
  public static void checkVersion(ClusterState state, ConfigSpec secret, Instant now)
      throws Rejection {
    DnsZoneRules.checkVersion(state, secret);
    var routes = ClusterRoutes.all(state).stream().map(ClusterRoutes.Entry::route).toList();
    var outdated = check(secret, routes, now);
    if (outdated != null) {
      throw invalid("%s: routes keep the present one", outdated);
    }
  }

  /// @return why the secret's certificate is not valid at this time; otherwise null
  private static @Nullable String check(ConfigSpec secret, List<Route> routes, Instant now)
      throws Rejection {
    var name = secret.getName();
    CertificateBundle certificate = null;
    var hasPasswords = false;
    for (var route : routes) {
      var subject = "route %s: secret %s".formatted(Routes.address(route), name);
      if (uses(route, name) && secret.hasTemplating()) {
        throw invalid("%s is a template, which only tasks can use", subject);
      }
      if (route.getBasicAuthSecret().equals(name) && !hasPasswords) {
        Rejection.validate(subject, () -> Htpasswd.parse(secret.getData().toByteArray()));
        hasPasswords = true;
      }
      if (route.getMaintenance().getPageSecret().equals(name)
          && (secret.getData().size() > PAGE_BYTES_MAX
              || !PAGE.matcher(secret.getData().toStringUtf8()).lookingAt())) {
        throw invalid(
            "%s is no maintenance page, which begins with <!doctype html> and has at most %d KiB",
            subject, PAGE_BYTES_MAX / 1024);
      }
      if (route.getCertificateSecret().equals(name)) {
        certificate = certificate == null ? certificate(subject, secret) : certificate;
        if (!certificate.covers(route.getHost())) {
          throw invalid("%s has a certificate %s", subject, otherHosts(certificate, route));
        }
      }
    }
    return certificate == null ? null : outdated(name, certificate, now);
  }

  private static CertificateBundle certificate(String subject, ConfigSpec secret) throws Rejection {
    try {
      return PemChainReader.read(secret.getData());
    } catch (IllegalArgumentException unusable) {
      throw invalid("%s %s", subject, String.valueOf(unusable.getMessage()));
    }
  }

  private static String otherHosts(CertificateBundle certificate, Route route) {
    var hosts = certificate.hosts();
    if (hosts.isEmpty()) {
      return "without host names: clients ignore the common name, so it needs subjectAltName=DNS:"
          + route.getHost();
    }
    var shown = hosts.stream().limit(HOSTS_SHOWN).map(UserText::oneLine).toList();
    return "for %s%s, not for %s"
        .formatted(
            String.join(", ", shown),
            hosts.size() > HOSTS_SHOWN ? " and more" : "",
            route.getHost());
  }

  private static @Nullable String outdated(String name, CertificateBundle own, Instant now) {
    var subject = "the certificate in secret " + name;
    if (now.isAfter(own.notAfter())) {
      return subject + " expired at " + own.notAfter();
    }
    return now.plus(CLOCK_SLACK).isBefore(own.notBefore())
        ? subject + " is not valid before " + own.notBefore()
        : null;
  }
}
