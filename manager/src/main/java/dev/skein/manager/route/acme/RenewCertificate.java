package dev.skein.manager.route.acme;

import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.OrderCode;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;

/// Makes a host's next order due now, as far as the CA's limits allow. It needs an admin, because
/// all stacks share those limits.
public record RenewCertificate(String host, Instant now) implements Mutation.WithRules {
  @Override
  public AdmissionResult decide(ClusterState state) throws Rejection {
    var certificate = state.byName(Kinds.CERTIFICATE, host);
    if (certificate == null || !AcmeSchedule.isWanted(certificate)) {
      throw Rejection.notFound("no route of this host uses ACME");
    }
    var schedule = AcmeSchedule.of(state, now);
    if (schedule == null) {
      throw precondition(
          "first agree to the CA's terms: \"skein swarm update --acme-agree-terms\"");
    }
    var order = schedule.order(certificate);
    var isFresh = schedule.isFresh(certificate);
    var pauseEnd = Times.instant(order.getNextAttemptAt());
    if (!isFresh && !pauseEnd.isAfter(now)) {
      return new AdmissionResult(certificate.getId(), List.of(), List.of());
    }
    var allowedAt =
        order.getProblemCode() == OrderCode.ORDER_CODE_RATE_LIMITED
            ? pauseEnd
            : Times.instant(certificate.getRenewAskedAt())
                .plus(AcmeBackoff.betweenRequests(order, isFresh));
    if (allowedAt.isAfter(now)) {
      throw precondition(
          "the CA's limits allow no further request before %s: %s",
          allowedAt.truncatedTo(ChronoUnit.SECONDS),
          isFresh ? "the certificate is valid, and was requested recently" : order.getProblem());
    }
    var time = Times.timestamp(now);
    var next = certificate.toBuilder().setRenewAskedAt(time);
    next.setOrder(order.toBuilder().setNextAttemptAt(time));
    if (isFresh) {
      next.getIssuedBuilder().setRenewAt(time);
    }
    if (next.hasDnsRecord()) {
      next.getDnsRecordBuilder().clearRemoveAt();
    }
    return AdmissionResult.of(next.getId(), ChangeSets.update(Kinds.CERTIFICATE, next.build()));
  }
}
