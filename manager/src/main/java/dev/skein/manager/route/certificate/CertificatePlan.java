package dev.skein.manager.route.certificate;

import dev.skein.common.time.Times;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StateLimits;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The changes that give the state one certificate for each name that routes use. A pure function
/// of the state and the time: it makes no keys.
///
/// @param steps removals first, which make room
/// @param wakeAt when there is more to do without a change of the state; null for never
record CertificatePlan(List<Step> steps, @Nullable Instant wakeAt) {

  /// The maximum number of unused certificates that are kept.
  static final int KEPT_MAX = StateLimits.CERTIFICATES - StateLimits.ROUTES;

  static final Duration ORDER_KEPT = Duration.ofDays(1);

  enum Action {
    REMOVE,
    /// Stores the certificate as it is.
    STORE,
    /// Stores the certificate with a chain from the cluster's own authority.
    ISSUE,
    /// Stores the certificate with the chain from its secret.
    READ_SECRET
  }

  /// @param certificate has no id if it is new
  record Step(Action action, Certificate certificate) {}

  static CertificatePlan of(ClusterState state, Instant now) {
    var wanted = wanted(state);
    var steps = new ArrayList<Step>();
    var wakeAt = sweep(state, wanted, now, steps);
    for (var entry : wanted.entrySet()) {
      var present = state.byName(Kinds.CERTIFICATE, entry.getKey());
      var builder = present == null ? Certificate.newBuilder() : present.toBuilder();
      builder
          .clearUnusedSince()
          .getSpecBuilder()
          .setName(entry.getKey())
          .setSource(entry.getValue());
      var certificate = builder.build();
      var action = action(state, certificate, now);
      if (action != Action.STORE || !certificate.equals(present)) {
        steps.add(new Step(action, certificate));
      } else if (certificate.getIssued().getSource() == RouteTls.ROUTE_TLS_INTERNAL) {
        wakeAt = Times.earlier(wakeAt, Times.instant(certificate.getIssued().getRenewAt()));
      }
    }
    return new CertificatePlan(steps, wakeAt);
  }

  /// Returns the certificates' sources by name. The state's names ignore case.
  private static Map<String, RouteTls> wanted(ClusterState state) {
    var wanted = new TreeMap<String, RouteTls>(String.CASE_INSENSITIVE_ORDER);
    for (var route : RouteReferences.all(state)) {
      var name = Routes.certificateName(route);
      if (name != null) {
        wanted.putIfAbsent(name, Routes.tls(route));
      }
    }
    return wanted;
  }

  /// Removes or marks the unused certificates, and returns when the next removal is due.
  private static @Nullable Instant sweep(
      ClusterState state, Map<String, RouteTls> wanted, Instant now, List<Step> steps) {
    var unused =
        state.objects(Kinds.CERTIFICATE).values().stream()
            .filter(each -> !wanted.containsKey(each.getSpec().getName()))
            .sorted(Comparator.comparing((Certificate each) -> keptUntil(each, now)).reversed())
            .toList();
    Instant wakeAt = null;
    var kept = 0;
    for (var certificate : unused) {
      if (!now.isBefore(keptUntil(certificate, now)) || ++kept > KEPT_MAX) {
        steps.add(new Step(Action.REMOVE, certificate));
        continue;
      }
      wakeAt = keptUntil(certificate, now);
      if (!certificate.hasUnusedSince()) {
        var marked = certificate.toBuilder().setUnusedSince(Times.timestamp(now));
        steps.add(new Step(Action.STORE, marked.build()));
      }
    }
    return wakeAt;
  }

  /// CAs limit repeated orders, so a route that returns must find its certificate or its back-off.
  private static Instant keptUntil(Certificate unused, Instant now) {
    var end = Times.instant(unused.getIssued().getNotAfter());
    // An expired certificate stays until the record of its challenge is removed.
    if (unused.getIssued().getSource() == RouteTls.ROUTE_TLS_ACME
        && (now.isBefore(end) || !unused.hasDnsRecord())) {
      return end;
    }
    var since = unused.hasUnusedSince() ? Times.instant(unused.getUnusedSince()) : now;
    return unused.hasOrder() ? since.plus(ORDER_KEPT) : now;
  }

  private static Action action(ClusterState state, Certificate certificate, Instant now) {
    var issued = certificate.getIssued();
    var source = certificate.getSpec().getSource();
    if (source == RouteTls.ROUTE_TLS_SECRET) {
      var secret = secret(state, certificate);
      return secret == null || secret.getId().equals(issued.getOrigin())
          ? Action.STORE
          : Action.READ_SECRET;
    }
    if (issued.getSource() == RouteTls.ROUTE_TLS_INTERNAL) {
      // A certificate from the future was issued by a leader with a wrong clock.
      var isDue =
          !now.isBefore(Times.instant(issued.getRenewAt()))
              || now.isBefore(Times.instant(issued.getNotBefore()));
      return isDue ? Action.ISSUE : Action.STORE;
    }
    return issued.getSource() == source ? Action.STORE : Action.ISSUE;
  }

  static @Nullable Config secret(ClusterState state, Certificate certificate) {
    return state.byName(
        Kinds.SECRET, certificate.getSpec().getName().substring(Routes.SECRET_PREFIX.length()));
  }
}
