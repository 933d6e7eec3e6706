package dev.skein.chaos.gate;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultRequirement;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.ConnectionFlood;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.MeshProbe;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.HttpConnection;
import dev.skein.testcluster.HttpsHost;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// A service with a route, its HTTPS clients at every node, and the faults that only they need.
/// Nothing runs before the first row asks for the clients. Used by one thread.
final class FrontDoor implements AutoCloseable {
  static final String SERVICE = "routed";
  static final int HTTP_PORT = 8093;
  static final int HTTPS_PORT = 8094;

  static final List<Fault> FAULTS =
      List.of(
          new Fault(
              "route.update",
              "The replicas of a route are replaced",
              "Each leaves the proxies' tables and finishes its requests before it stops.",
              List.of(FaultRequirement.LAB),
              false,
              List.of(),
              FrontDoor::update),
          new Fault(
              "route.flood",
              "Idle connections and TLS handshakes flood the node's HTTPS port",
              "Other clients are served, and no manager gains or loses the leadership.",
              List.of(FaultRequirement.LAB),
              true,
              List.of(),
              FrontDoor::flood));

  private static final String HOST = "gate.localhost";

  /// New connections wait while a killed proxy's successor starts, on a busy machine for seconds.
  private static final int TIMEOUT_MS = 3 * MeshProbe.TIMEOUT_MS;

  /// Fewer than one address may have, because the handshakes and the callers share that address.
  private static final int IDLE_CONNECTIONS = 1_500;

  private final TestLab lab;
  private final Duration pause;
  private @Nullable MeshProbe probe;

  /// @param pause as for [MeshProbe#start]
  FrontDoor(TestLab lab, Duration pause) {
    this.lab = lab;
    this.pause = pause;
  }

  /// The clients. The first call creates the service, and waits until every node serves it.
  MeshProbe probe(Duration within) throws IOException {
    if (probe == null) {
      lab.note("== a route is created");
      lab.create(
          ProcessServiceSpec.of(SERVICE, lab.workers().size(), List.of("skein", "whoami"))
              .on("node.role==worker")
              .with("TaskTemplate.Placement", "{MaxReplicas: 1}")
              .with(
                  "TaskTemplate.ContainerSpec",
                  "{Healthcheck: {Test: [HTTP, '/health'], Interval: 1000000000, StartPeriod:"
                      + " 60000000000, StartInterval: 1000000000}}")
              .with("UpdateConfig", "{Parallelism: 1, Monitor: 1000000000}")
              .label("skein.route", HOST + ":80")
              .spec());
      lab.await(ClusterCondition.converged(SERVICE), within);
      var host = HttpsHost.of(HOST, skein(lab, "route", "ca"));
      probe = new MeshProbe(lab, HTTPS_PORT, pause, System::nanoTime);
      for (var keep : List.of(false, true)) {
        probe.call(keep, address -> caller(host, address, keep));
      }
      Gate.awaitAnswers(lab, probe);
    }
    return probe;
  }

  /// The proxy of a node answers a request, whatever its answer is.
  static ClusterCondition answersAt(LabNode node) {
    return new ClusterCondition(
        "the proxy of " + node + " answers",
        cluster -> {
          try (var socket = cluster.outside().call(() -> new Socket(node.address(), HTTP_PORT))) {
            socket.setSoTimeout(TIMEOUT_MS);
            var request = "GET / HTTP/1.1\r\nHost: " + HOST + "\r\n\r\n";
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return socket.getInputStream().read() < 0 ? Optional.of("no answer") : Optional.empty();
          }
        });
  }

  private MeshProbe.Caller caller(HttpsHost host, String address, boolean keep) {
    return new HttpCaller(
        () -> new HttpConnection(address, HTTPS_PORT, TIMEOUT_MS, host), keep, lab::note) {
      @Override
      public boolean needsDaemon() {
        return false;
      }
    };
  }

  private static String skein(ChaosCluster cluster, String... words) throws IOException {
    return Programs.output(cluster.command(cluster.workers().getFirst(), words));
  }

  private static Injection update(FaultTarget site) throws IOException {
    skein(site.cluster(), "service", "update", "--force", "--quiet", SERVICE);
    return () -> {};
  }

  private static Injection flood(FaultTarget site) throws IOException {
    var lab = (TestLab) site.cluster();
    var reigns = lab.reigns().size();
    var door = new InetSocketAddress(site.member().address(), HTTPS_PORT);
    var hellos = new HelloFlood(lab.outside(), door, HOST);
    var idle = new ConnectionFlood(lab.outside(), door, IDLE_CONNECTIONS, site.deadman());
    return () -> {
      try (hellos;
          idle) {
        lab.await(
            "the flood is at its height",
            site.deadman(),
            () -> idle.held() >= IDLE_CONNECTIONS && hellos.answered() >= HelloFlood.ANSWERS_MIN);
        lab.note(
            "%d connections were held, and %d hellos answered"
                .formatted(idle.held(), hellos.answered()));
      }
      if (lab.reigns().size() != reigns) {
        throw new IOException("the flood cost the leader its place: " + lab.reigns());
      }
    };
  }

  /// Stops the clients.
  @Override
  public void close() {
    if (probe != null) {
      probe.close();
    }
  }
}
