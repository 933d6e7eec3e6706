package dev.skein.bench.https;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// Gives a cluster 5,000 hosts, each with a certificate of the cluster's own authority, and times
/// changes among them.
@RealTime
final class ManyRoutes {
  private static final int SERVICES = 100;
  private static final int ROUTES_EACH = 50;
  private static final int CHANGES = 20;

  private final HttpsTestbed site;
  private final HttpsClient visitor;

  /// Adds the routes, and waits until every node has their certificates.
  ManyRoutes(HttpsTestbed site) throws IOException {
    this.site = site;
    try (var client = site.cluster.leader().client()) {
      for (int service = 0; service < SERVICES; service++) {
        var routes = new JsonArray();
        for (int i = 0; i < ROUTES_EACH; i++) {
          // With a path, so that a probe for another one is refused at once, and not held.
          routes.add(route(host(service, i), "/other"));
        }
        var spec = ProcessServiceSpec.sleeping("other" + service, 0).spec();
        spec.add("Routes", routes);
        client.post("/services/create", spec);
      }
    }
    visitor = new HttpsClient(site.skein("route ca"));
    for (var node : site.cluster.nodes()) {
      for (int service = 0; service < SERVICES; service++) {
        var host = host(service, ROUTES_EACH - 1);
        LocalCluster.await(
            node.name() + " has no certificate for " + host,
            () -> visitor.hasCertificate(node.address(), host));
      }
    }
  }

  private static String host(int service, int number) {
    return "h%d.s%d.test".formatted(number, service);
  }

  private static JsonObject route(String host, String path) {
    var route = new JsonObject();
    route.addProperty("Host", host);
    route.addProperty("Path", path);
    route.addProperty("TargetPort", 80);
    return route;
  }

  /// Gives the site's service another route again and again. The first half warms up.
  ///
  /// @param newHost whether it needs a certificate; otherwise it is a path of a host that has one
  void timeChanges(boolean newHost) throws IOException {
    var fromCall = new ArrayList<Double>();
    var fromAnswer = new ArrayList<Double>();
    try (var client = site.cluster.leader().client()) {
      for (int i = 0; i < 2 * CHANGES; i++) {
        var host = host(newHost ? SERVICES : 0, i);
        var service = client.object("/services/site");
        var spec = service.getAsJsonObject("Spec");
        var routes = spec.getAsJsonArray("Routes");
        routes.asList().removeIf(route -> !Json.text(route, "Host").equals(HttpsTestbed.HOST));
        routes.add(route(host, "/changed"));
        long version = Json.number(service, "Version.Index", 0);
        long called = System.nanoTime();
        client.post("/services/site/update?version=" + version, spec);
        long answered = System.nanoTime();
        for (var node : site.cluster.nodes()) {
          LocalCluster.await(
              node.name() + " does not serve " + host,
              2,
              () -> visitor.isServed(node.address(), host, "/changed", true));
        }
        fromCall.add((System.nanoTime() - called) / 1e6);
        fromAnswer.add((System.nanoTime() - answered) / 1e6);
      }
    }
    var what = newHost ? "a new host" : "a new path";
    print(what + " on all nodes, from the call", fromCall);
    print(what + " on all nodes, from its answer", fromAnswer);
  }

  private static void print(String what, List<Double> all) {
    var millis = all.subList(CHANGES, all.size());
    double median = Figures.median(millis);
    Figures.print(
        what,
        "median %.0f ms, max %.0f ms  target 100 ms: %s"
            .formatted(median, Figures.max(millis), Comparison.verdict(median <= 100)));
  }
}
