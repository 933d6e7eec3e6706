package dev.skein.api.operation;

import com.google.protobuf.Message;
import dev.skein.api.access.UserRateLimiter;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ClientIdentity;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.http.PathPattern;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import io.grpc.Context;
import java.time.InstantSource;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;

/// Identifies the caller of every request, checks their access, and writes the audit log, before
/// the request reaches its operation. Thread-safe.
public final class AccessGate {
  /// The past outcomes of a call that the daemon repeats. The audit log gets each outcome once.
  public static final Context.Key<Set<AuditOutcome>> REPEATED = Context.key("repeated");

  /// The end of these streams says nothing about the success of the program at their other end.
  private static final Set<String> SESSIONS = Set.of("exec.start", "container.attach");

  private final LocalNode node;
  private final DaemonMonitor monitor;
  private final InstantSource clock;
  private final AuditFollowUps followUps;
  private final UserRateLimiter links;
  private final UserRateLimiter refusals;
  private final AtomicReference<List<?>> lastThinned = new AtomicReference<>(List.of());

  public AccessGate(LocalNode node, DaemonMonitor monitor, InstantSource clock) {
    this.node = node;
    this.monitor = monitor;
    this.clock = clock;
    followUps = new AuditFollowUps(node, monitor);
    links = new UserRateLimiter("links", 60, clock);
    refusals = new UserRateLimiter("refused requests", 300, clock);
  }

  /// Returns the current context for requests of a principal that the caller has authenticated. The
  /// caller must also end those requests; see [dev.skein.api.access.Authenticator#watch].
  public static Context as(Principal principal, String address) {
    var client = new ClientIdentity(principal.getUser(), address, ClientIdentity.Trust.NOBODY);
    return client.asCurrent().withValue(PrincipalResolver.GIVEN, principal);
  }

  /// Returns the current request's principal, which is nobody unless it passed a
  /// [PrincipalResolver].
  public Principal principal() {
    return Principals.CURRENT.get();
  }

  /// Returns the endpoints that serve the operations, in the same order.
  public List<PathPattern> routes(List<Operation<?, ?>> operations) {
    return operations.stream().map(this::route).toList();
  }

  private PathPattern route(Operation<?, ?> operation) {
    var signature = operation.declaration().signature();
    return PathPattern.of(signature.method(), signature.path(), http -> answer(operation, http));
  }

  private <Q extends Message, A> Response answer(Operation<Q, A> operation, Request http)
      throws Exception {
    var declaration = operation.declaration();
    var request = new ApiRequest<>(declaration, http);
    var principal = principal();
    var role = declaration.signature().access().role;
    var isAllowed = Principals.has(principal, role);
    if (isAllowed && !declaration.audit().isRecorded()) {
      var answer = operation.handler().handle(request);
      if (answer instanceof Message message
          && http.accept().contains(ProtoJson.BINARY)
          && ProtoJson.showsAllOf(message)) {
        return new Response.Stream(ProtoJson.BINARY, sink -> sink.write(message.toByteArray()))
            .at(request.index());
      }
      return operation.reply().writer().apply(answer).at(request.index());
    }
    if (isAllowed && role == UserRole.USER_ROLE_VIEWER) {
      links.take(principal);
    }
    var entry = new AuditEntry(declaration, http, node.replica());
    Response response;
    RequestedWork work;
    try {
      if (!isAllowed) {
        throw new ApiException(403, Principals.denial(principal, role));
      }
      var answer = operation.handler().handle(request);
      response = operation.reply().writer().apply(answer).at(request.index());
      work = entry.answered(request, operation.reply(), answer, response);
    } catch (Exception e) {
      var isChange = !declaration.signature().method().equals("GET");
      response = LossRefusal.of(e).orElseGet(() -> ErrorResponses.answer(e, isChange));
      work = RequestedWork.known(entry.failed(request, e, response));
    }
    // Write the record before the client can learn the outcome.
    var record = entry.build(Principals.audited(principal));
    if (!admits(work.result().applyTo(record).build(), declaration.audit())) {
      return response;
    }
    var progress = work.progress();
    if (progress != null) {
      followUps.record(record, progress);
      return response;
    }
    monitor.record(work.result().applyTo(record));
    if (SESSIONS.contains(record.getAction())) {
      return response;
    }
    var success = entry.isDryRun(request) ? AuditResult.PREVIEWED : AuditResult.DONE;
    return new AuditedStream(success, end -> monitor.record(end.applyTo(record))).watch(response);
  }

  /// Whether the log takes the record. Throws if its user has had too many requests refused.
  private boolean admits(AuditRecord record, AuditMode audit) {
    var outcomes = REPEATED.get();
    if (outcomes != null && !outcomes.add(record.getOutcome())) {
      return false;
    }
    if (audit.isThinned()) {
      var seen = List.of(record, TimeUnit.MILLISECONDS.toMinutes(clock.millis()));
      if (seen.equals(lastThinned.getAndSet(seen))) {
        return false;
      }
    }
    if (record.getOutcome() == AuditOutcome.AUDIT_OUTCOME_REFUSED) {
      refusals.take(principal());
    }
    return true;
  }
}
