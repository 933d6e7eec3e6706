package dev.skein.manager.route.state;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.IssuedCertificate;
import dev.skein.proto.v1.OrderCode;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/// The status of a route's certificate, in words for the operator.
///
/// @param issued from the source that the route asks for, so never an interim one
/// @param brief for a column
/// @param problem one line without a final period; empty if all is well
/// @param fault the same in whole sentences; null if all is well
public record CertificateStatus(
    @Nullable IssuedCertificate issued,
    Health health,
    String brief,
    String problem,
    @Nullable RouteFault fault) {
  /// How long a new certificate may wait without a failure before that is a problem.
  private static final Duration ISSUE_TIME = Duration.ofMinutes(5);

  /// A certificate is near its end in the last quarter of its lifetime, but no earlier than this.
  /// The alert `SkeinRouteCertificateExpiring` has the same rule.
  private static final Duration NOTICE_MAX = Duration.ofDays(30);

  /// A certificate's health, worst first.
  public enum Health {
    FAILED,
    AT_RISK,
    WELL
  }

  /// The reason why a certificate can't be issued or replaced.
  ///
  /// @param isFault false if waiting is enough
  /// @param why a clause, or empty
  /// @param advice a command in the imperative, or empty
  private record Cause(boolean isFault, String brief, String why, String advice) {
    Cause(boolean isFault, String brief, String why) {
      this(isFault, brief, why, "");
    }

    String words() {
      return why + (why.isEmpty() || advice.isEmpty() ? "" : "; ") + advice;
    }

    RouteFault fault(Route route, String what, boolean isStarting) {
      var repair =
          advice.isEmpty()
              ? "check that %s leads to a serving node, and see \"skein route ls\""
                  .formatted(route.getHost())
              : advice;
      return new RouteFault(
          what + (why.isEmpty() ? "" : ": " + why) + ".",
          Character.toUpperCase(repair.charAt(0)) + repair.substring(1) + ".",
          isStarting);
    }
  }

  public static CertificateStatus of(ClusterState state, Route route, Instant now) {
    var name = Routes.certificateName(route);
    var tls = Routes.tls(route);
    if (name == null) {
      return new CertificateStatus(null, Health.WELL, RouteText.name(tls), "", null);
    }
    var certificate = state.byName(Kinds.CERTIFICATE, name);
    certificate = certificate == null ? Certificate.getDefaultInstance() : certificate;
    var cause = cause(state, route, certificate, now);
    if (certificate.getIssued().getSource() == tls) {
      return present(route, certificate, cause, now);
    }
    var what = " has no certificate" + (tls == RouteTls.ROUTE_TLS_ACME ? " from the CA" : "");
    var isNew =
        !certificate.hasCreatedAt()
            || now.isBefore(Times.instant(certificate.getCreatedAt()).plus(ISSUE_TIME));
    return new CertificateStatus(
        null,
        cause.isFault() ? Health.FAILED : Health.AT_RISK,
        cause.brief(),
        route.getHost() + what + ": " + cause.words(),
        cause.fault(route, "Host " + route.getHost() + what, isNew && !cause.isFault()));
  }

  /// Returns what the route's order waits for; empty if none is under way. A pause of a few seconds
  /// does not end an order.
  public static String orderAwaits(ClusterState state, Route route, Instant now) {
    var certificate = state.byName(Kinds.CERTIFICATE, route.getHost());
    if (certificate == null
        || Routes.tls(route) != RouteTls.ROUTE_TLS_ACME
        || !ClusterRoutes.config(state).getAcme().getAgreeTerms()
        || (certificate.getIssued().getSource() == RouteTls.ROUTE_TLS_ACME
            && !isDue(certificate, now))
        || Times.instant(certificate.getOrder().getNextAttemptAt()).isAfter(now.plusSeconds(5))) {
      return "";
    }
    var record = certificate.getDnsRecord();
    return record.getAwaited().isEmpty()
        ? "the CA" + (certificate.hasDnsRecord() ? " or the DNS provider" : "")
        : "the record %s at %s".formatted(record.getName(), record.getAwaited());
  }

  private static CertificateStatus present(
      Route route, Certificate certificate, Cause cause, Instant now) {
    var issued = certificate.getIssued();
    var end = Times.instant(issued.getNotAfter());
    var source =
        issued.getSource() == RouteTls.ROUTE_TLS_SECRET
            ? "secret " + route.getCertificateSecret()
            : RouteText.name(issued.getSource());
    var day = LocalDate.ofInstant(end, ZoneOffset.UTC);
    var subject = " certificate of " + route.getHost();
    if (now.isAfter(end)) {
      var what = subject + " expired at " + end;
      return new CertificateStatus(
          issued,
          Health.FAILED,
          source + ", expired " + day,
          "the" + what + ": " + cause.words(),
          cause.fault(route, "The" + what, false));
    }
    var brief = source + ", until " + day;
    var isOverdue = cause.isFault() && isDue(certificate, now);
    if (!isOverdue && !isNearItsEnd(issued, now)) {
      return new CertificateStatus(issued, Health.WELL, brief, "", null);
    }
    var what = subject + (isOverdue ? " is not renewed and" : "") + " expires at " + end;
    return new CertificateStatus(
        issued,
        Health.AT_RISK,
        brief + (isOverdue ? ", renewal overdue" : ", ends soon"),
        "the" + what + ": " + cause.words(),
        cause.fault(route, "The" + what, false));
  }

  /// A change of the ACME directory makes a certificate due at once.
  private static boolean isDue(Certificate certificate, Instant now) {
    var issued = certificate.getIssued();
    var directory = certificate.getOrder().getDirectory();
    return issued.getSource() == RouteTls.ROUTE_TLS_ACME
        && (!now.isBefore(Times.instant(issued.getRenewAt()))
            || (!directory.isEmpty() && !directory.equals(issued.getOrigin())));
  }

  private static boolean isNearItsEnd(IssuedCertificate issued, Instant now) {
    var end = Times.instant(issued.getNotAfter());
    var left = now.until(end);
    return left.compareTo(NOTICE_MAX) < 0
        && left.multipliedBy(4).compareTo(Times.instant(issued.getNotBefore()).until(end)) < 0;
  }

  private static Cause cause(
      ClusterState state, Route route, Certificate certificate, Instant now) {
    var secret = route.getCertificateSecret();
    return switch (Routes.tls(route)) {
      case ROUTE_TLS_ACME -> atTheCa(state, certificate, now);
      case ROUTE_TLS_SECRET ->
          new Cause(
              certificate.hasIssued() || state.byName(Kinds.SECRET, secret) == null,
              "waits for secret " + secret,
              "",
              "store a valid chain with its key: \"skein secret update %s FILE\""
                  .formatted(secret));
      default -> new Cause(false, "waits for the leader", "the leader has yet to issue one");
    };
  }

  private static Cause atTheCa(ClusterState state, Certificate certificate, Instant now) {
    if (!ClusterRoutes.config(state).getAcme().getAgreeTerms()) {
      return new Cause(
          true,
          "waits for --acme-agree-terms",
          "the CA's terms are not agreed to",
          "run \"skein swarm update --acme-agree-terms" + " --acme-email ADDRESS\"");
    }
    if (state.nodes().values().stream().noneMatch(node -> ClusterRoutes.isChosen(state, node))) {
      return new Cause(
          true, "waits for a serving node", "no node serves routes, so none can answer the CA");
    }
    var order = certificate.getOrder();
    var awaited = certificate.getDnsRecord().getAwaited();
    if (order.getProblem().isEmpty() && !awaited.isEmpty()) {
      return new Cause(
          false, "waits for the DNS", "its challenge's record is missing at " + awaited);
    }
    if (order.getProblem().isEmpty()) {
      return new Cause(false, "waits for the CA", "the order is under way");
    }
    var problem = UserText.oneLine(order.getProblem());
    if (order.getFailures() == 0) {
      return new Cause(false, "waits for its turn", problem);
    }
    var next = Times.instant(order.getNextAttemptAt());
    var when = next.isAfter(now) ? "at " + next.truncatedTo(ChronoUnit.SECONDS) : "due now";
    var advice =
        order.getProblemCode() == OrderCode.ORDER_CODE_DNS_RECORD_MISSING
            ? "after a repair, run \"skein route renew\""
            : "";
    return new Cause(
        true, "order failed, waits to retry", problem + "; the next try is " + when, advice);
  }
}
