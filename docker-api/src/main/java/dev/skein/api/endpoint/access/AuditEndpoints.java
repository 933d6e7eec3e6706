package dev.skein.api.endpoint.access;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.http.ApiException;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.common.text.LetterCase;
import dev.skein.model.access.AuditLog;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecords;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/// `/skein/v1/audit`: reads the audit log.
public record AuditEndpoints(DaemonMonitor monitor) {
  private static final int TAIL_DEFAULT = 100;

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/audit?tail&since&until&filters", "audit.list", ADMIN)
            .answers(AuditRecords.class, this::read));
  }

  private AuditRecords read(ApiRequest<?> request) throws InterruptedException {
    int tail = Objects.requireNonNullElse(request.integer("tail"), TAIL_DEFAULT);
    if (tail < 1 || tail > AuditLog.TAIL_MAX) {
      throw ApiException.badRequest("'tail' must be a number from 1 to " + AuditLog.TAIL_MAX);
    }
    var query = AuditQuery.newBuilder().setTail(tail);
    Optional.ofNullable(request.time("since")).ifPresent(query::setSince);
    Optional.ofNullable(request.time("until")).ifPresent(query::setUntil);
    for (var filter : request.filters()) {
      var values = filter.getValuesList();
      switch (filter.getName()) {
        case "action" -> query.addAllActions(values);
        case "node" -> query.addAllNodes(values);
        case "outcome" -> values.forEach(value -> query.addOutcomes(outcome(value)));
        case "target" -> query.addAllTargets(values);
        case "user" -> values.forEach(user -> query.addUsers(user).addUsers("user=" + user));
        default ->
            throw ApiException.badRequest(
                "invalid filter '%s': use one of action, node, outcome, target, user"
                    .formatted(filter.getName()));
      }
    }
    return monitor.audit(query.build());
  }

  private static AuditOutcome outcome(String word) {
    var known =
        AuditOutcome.getDescriptor().findValueByName("AUDIT_OUTCOME_" + LetterCase.upper(word));
    if (known == null) {
      throw ApiException.badRequest(
          "invalid filter 'outcome=%s': use one of done, begun, previewed, refused, failed, unknown"
              .formatted(word));
    }
    return AuditOutcome.valueOf(known);
  }
}
