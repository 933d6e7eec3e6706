package dev.skein.api.route.system;

import dev.skein.api.backend.Monitor;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import java.util.List;
import java.util.Map;

/// `/metrics`, and `/livez` and `/readyz` in the format of Kubernetes and etcd.
public final class MonitorRoutes {
  private static final Map<String, String> PROMETHEUS_TEXT =
      Map.of("Content-Type", "text/plain; version=0.0.4; charset=utf-8");

  private MonitorRoutes() {}

  /// The three routes. They change nothing and show no secret.
  public static List<Route> of(Monitor monitor) {
    return List.of(
        Route.of(
            "GET", "/metrics", _ -> new Response.Text(200, monitor.metrics(), PROMETHEUS_TEXT)),
        Route.of("GET", "/livez", request -> health(request, monitor.liveness())),
        Route.of("GET", "/readyz", request -> health(request, monitor.readiness())));
  }

  private static Response health(Request request, List<Monitor.Check> checks) {
    var excluded = request.query().getOrDefault("exclude", List.of());
    var names = checks.stream().map(Monitor.Check::name).toList();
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
    var brief = healthy && !request.query().containsKey("verbose");
    return new Response.Text(healthy ? 200 : 503, brief ? "ok\n" : lines.toString(), Map.of());
  }
}
