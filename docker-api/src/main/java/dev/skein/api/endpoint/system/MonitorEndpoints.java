package dev.skein.api.endpoint.system;

import static dev.skein.api.operation.AccessLevel.OPEN;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Response;
import dev.skein.api.operation.AccessLevel;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.UserRole;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/// `/metrics`, and `/livez` and `/readyz` in the format of Kubernetes and etcd.
public record MonitorEndpoints(DaemonMonitor monitor) {
  private static final Map<String, String> PROMETHEUS_TEXT =
      Map.of("Content-Type", "text/plain; version=0.0.4; charset=utf-8");

  /// They change nothing and show no secret, but the metrics name all services.
  public List<Operation<?, ?>> operations(AccessLevel metrics) {
    var text = ReplyFormat.bytes("text/plain");
    return List.of(
        operation("GET /metrics", "system.metrics", metrics).answers(text, _ -> metrics()),
        operation("GET /livez?exclude&verbose", "system.live", OPEN)
            .answers(text.or(503), request -> health(request, monitor.liveness())),
        operation("GET /readyz?exclude&verbose", "system.ready", OPEN)
            .answers(text.or(503), request -> health(request, monitor.readiness())));
  }

  private Response metrics() throws IOException {
    var caller = Principals.CURRENT.get();
    if (caller.getRole() == UserRole.USER_ROLE_DEPLOYER || caller.getStacksCount() > 0) {
      throw new ApiException(
          403, "permission denied: metrics are for admins, and for viewers of the whole cluster");
    }
    return new Response.Text(200, monitor.metrics(), PROMETHEUS_TEXT);
  }

  private static Response health(ApiRequest<?> request, List<DaemonMonitor.Check> checks) {
    var excluded = request.values("exclude");
    var names = checks.stream().map(DaemonMonitor.Check::name).toList();
    if (!names.containsAll(excluded)) {
      throw ApiException.badRequest(
          "invalid 'exclude': the checks are " + String.join(", ", names));
    }
    var lines = new StringBuilder();
    var healthy = true;
    for (var check : checks) {
      if (excluded.contains(check.name())) {
        lines.append("[+]%s excluded\n".formatted(check.name()));
      } else if (check.problem() == null) {
        lines.append("[+]%s ok\n".formatted(check.name()));
      } else {
        healthy = false;
        lines.append("[-]%s failed: %s\n".formatted(check.name(), check.problem()));
      }
    }
    var brief = healthy && request.values("verbose").isEmpty();
    return new Response.Text(healthy ? 200 : 503, brief ? "ok\n" : lines.toString(), Map.of());
  }
}
