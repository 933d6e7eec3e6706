package dev.skein.api.route.system;

import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.Monitor;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.AuditEntry;
import dev.skein.api.operation.Queries;
import dev.skein.model.AuditLog;
import dev.skein.model.LetterCase;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.state.Kinds;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/// Makes routes write the audit log, and reads it at `/skein/v1/audit`.
public final class AuditRoutes {
  private static final int TAIL_DEFAULT = 100;

  /// Reads that hand out keys or the logs of nodes.
  private static final Set<String> PRIVILEGED_READS =
      Set.of("swarm.inspect", "swarm.unlockkey", "support-bundle.inspect");

  /// Clients poll these, or send them in many parts.
  private static final Set<String> REPEATED = Set.of("swarm.inspect", "swarm.upgrade.package");

  /// Posts that change nothing.
  private static final Set<String> HARMLESS =
      Set.of("container.wait", "container.resize", "exec.resize");

  private final LocalNode node;
  private final Monitor monitor;
  private final InstantSource clock;
  private final AtomicReference<List<?>> lastRepeated = new AtomicReference<>(List.of());

  public AuditRoutes(LocalNode node, Monitor monitor, InstantSource clock) {
    this.node = node;
    this.monitor = monitor;
    this.clock = clock;
  }

  public List<Route> routes() {
    return List.of(Route.of("GET", "/skein/v1/audit", this::read));
  }

  /// The route with a record for each request, unless it only reads. So no new route is forgotten.
  public Route audited(Route route) {
    var action = action(route);
    if (route.method().equals("GET")
        ? !PRIVILEGED_READS.contains(action)
        : HARMLESS.contains(action)) {
      return route;
    }
    return new Route(
        route.method(),
        route.segments(),
        request -> {
          var entry = new AuditEntry(action, request);
          var state = node.replica();
          if (state != null) {
            for (var kind : Kinds.ALL) {
              if (kind.equals(Kinds.CLUSTER)
                  ? action.equals("swarm.update")
                  : !request.parameters().isEmpty() && action.startsWith(kind.toString())) {
                entry.resolve(state, kind);
              }
            }
          }
          return entry.answer(route.handler(), this::record);
        });
  }

  private void record(AuditRecord.Builder record) {
    if (REPEATED.contains(record.getAction())) {
      var seen = List.of(record.build(), TimeUnit.MILLISECONDS.toMinutes(clock.millis()));
      if (seen.equals(lastRepeated.getAndSet(seen))) {
        return;
      }
    }
    monitor.record(record);
  }

  /// `POST /services/{id}/update` is `service.update`.
  private static String action(Route route) {
    var words = new ArrayList<>(route.segments());
    words.removeIf(word -> word.startsWith("{") || word.equals("skein") || word.equals("v1"));
    var noun = words.getFirst();
    if (noun.endsWith("s")) {
      words.set(0, noun.substring(0, noun.length() - 1));
    }
    if (route.method().equals("DELETE")) {
      words.add("remove");
    } else if (route.method().equals("GET") && words.size() == 1) {
      words.add("inspect");
    }
    return String.join(".", words);
  }

  private Response read(Request request) throws InterruptedException {
    int tail = Objects.requireNonNullElse(Queries.integer(request, "tail"), TAIL_DEFAULT);
    if (tail < 1 || tail > AuditLog.TAIL_MAX) {
      throw ApiException.badRequest("'tail' must be a number from 1 to " + AuditLog.TAIL_MAX);
    }
    var query = AuditQuery.newBuilder().setTail(tail);
    Optional.ofNullable(Queries.time(request, "since")).ifPresent(query::setSince);
    Optional.ofNullable(Queries.time(request, "until")).ifPresent(query::setUntil);
    for (var filter : Queries.filters(request)) {
      var values = filter.getValuesList();
      switch (filter.getName()) {
        case "action" -> query.addAllActions(values);
        case "node" -> query.addAllNodes(values);
        case "outcome" -> values.forEach(value -> query.addOutcomes(outcome(value)));
        case "target" -> query.addAllTargets(values);
        case "user" -> query.addAllUsers(values);
        default ->
            throw ApiException.badRequest(
                "invalid filter '%s': use one of action, node, outcome, target, user"
                    .formatted(filter.getName()));
      }
    }
    return Response.json(ProtoJson.toJson(monitor.audit(query.build())));
  }

  private static AuditOutcome outcome(String word) {
    var known =
        AuditOutcome.getDescriptor().findValueByName("AUDIT_OUTCOME_" + LetterCase.upper(word));
    if (known == null) {
      throw ApiException.badRequest(
          "invalid filter 'outcome=%s': use one of done, begun, refused, failed, unknown"
              .formatted(word));
    }
    return AuditOutcome.valueOf(known);
  }
}
