package dev.skein.manager.route.acme;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.AcmeAccount;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.CertificateOrder;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The steps that are due at the CA, and their times. Depends only on the state and the time.
///
/// @param config with its directory's default
/// @param settings a digest of `config`
/// @param account the account at that directory, as far as it exists
record AcmeSchedule(
    ClusterState state, Instant now, AcmeConfig config, String settings, AcmeAccount account) {
  /// @param ids the most urgent first
  /// @param next when something else becomes due; null for never
  record Due(List<String> ids, @Nullable Instant next) {}

  /// Returns the schedule, or null unless the operator has agreed to the CA's terms.
  static @Nullable AcmeSchedule of(ClusterState state, Instant now) {
    var cluster = state.cluster();
    if (cluster == null
        || ClusterCopy.is(cluster)
        || !cluster.getSpec().getRouting().getAcme().getAgreeTerms()) {
      return null;
    }
    var given = cluster.getSpec().getRouting().getAcme();
    var config = given.toBuilder().setDirectory(Routes.acmeDirectory(given)).build();
    var account = cluster.getAcmeAccount();
    if (!account.getDirectory().equals(config.getDirectory())) {
      account = AcmeAccount.newBuilder().setDirectory(config.getDirectory()).build();
    }
    return new AcmeSchedule(state, now, config, Sha256.hex(config.toByteArray()), account);
  }

  /// @param held the times before which some are not looked at
  Due due(Map<String, Instant> held) {
    var due = new ArrayList<Certificate>();
    Instant next = null;
    for (var certificate : state.objects(Kinds.CERTIFICATE).values()) {
      var at = dueAt(certificate);
      if (at != null) {
        at = AcmeBackoff.later(at, held.get(certificate.getId()));
        if (at.isAfter(now)) {
          next = Times.earlier(next, at);
        } else {
          due.add(certificate);
        }
      }
    }
    due.sort(Comparator.comparingInt(this::rank));
    return new Due(due.stream().map(Certificate::getId).toList(), next);
  }

  /// Open orders come first, then renewals, then the hosts with the fewest failures.
  private int rank(Certificate certificate) {
    var order = order(certificate);
    if (!order.getUrl().isEmpty()) {
      return 0;
    }
    if (isIssued(certificate)) {
      return isFresh(certificate) ? Integer.MAX_VALUE : 1;
    }
    return 2 + order.getFailures();
  }

  /// Returns when the certificate's next step is due, or null for never.
  @Nullable Instant dueAt(Certificate certificate) {
    if (hasStaleRecord(certificate)) {
      return Times.instant(certificate.getDnsRecord().getRemoveAt());
    }
    if (!isWanted(certificate)) {
      return null;
    }
    var order = order(certificate);
    if (isFresh(certificate)) {
      var renewAt = certificate.getIssued().getRenewAt();
      return Times.earlier(Times.instant(renewAt), Times.instant(order.getHintAt()));
    }
    var mended = !order.getSettings().isEmpty() && !order.getSettings().equals(settings);
    var at = mended ? now : Times.instant(order.getNextAttemptAt());
    // A host name without a problem is due once, to record that it waits.
    return isPaced(certificate) && !order.getProblem().isEmpty()
        ? AcmeBackoff.later(at, turn())
        : at;
  }

  static boolean isWanted(Certificate certificate) {
    return certificate.getSpec().getSource() == RouteTls.ROUTE_TLS_ACME
        && !certificate.hasUnusedSince();
  }

  /// Whether the next step removes a DNS record that no order needs any more.
  boolean hasStaleRecord(Certificate certificate) {
    return certificate.hasDnsRecord()
        && (!isWanted(certificate)
            || order(certificate).getUrl().isEmpty()
            || certificate.getDnsRecord().getFailedRemovals() > 0);
  }

  /// Returns the state of the certificate's order at this directory.
  CertificateOrder order(Certificate certificate) {
    return certificate.getOrder().getDirectory().equals(config.getDirectory())
        ? certificate.getOrder()
        : CertificateOrder.newBuilder().setDirectory(config.getDirectory()).build();
  }

  /// Whether the host has a certificate from this directory.
  boolean isIssued(Certificate certificate) {
    return certificate.getIssued().getSource() == RouteTls.ROUTE_TLS_ACME
        && certificate.getIssued().getOrigin().equals(config.getDirectory());
  }

  /// Whether the host has a certificate from this directory whose renewal has not begun.
  boolean isFresh(Certificate certificate) {
    return isIssued(certificate)
        && order(certificate).getUrl().isEmpty()
        && now.isBefore(Times.instant(certificate.getIssued().getRenewAt()));
  }

  /// Whether the next step is an order that counts toward the CA's limit. Renewals don't.
  boolean isPaced(Certificate certificate) {
    return !isIssued(certificate) && order(certificate).getUrl().isEmpty();
  }

  /// Returns when the next order that counts toward the CA's limit may be placed.
  Instant turn() {
    return Times.instant(account.getPacedUntil()).minus(AcmeBackoff.BURST);
  }
}
