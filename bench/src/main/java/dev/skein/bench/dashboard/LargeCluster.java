package dev.skein.bench.dashboard;

import dev.skein.bench.assign.SimulatedFleet;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import dev.skein.proto.v1.CheckupGrpc;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeReport;
import dev.skein.worker.agent.Agent;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;

/// Gives a manager simulated workers that report usage and answer the doctor, and stacks on them.
@RealTime
final class LargeCluster implements AutoCloseable {
  private static final int NODES = 100;
  private static final int SERVICES = 1_000;
  private static final int STACKS = 100;
  private static final int REPLICAS = 10;

  /// Docker's default. All agents share one process, whose pauses must not count as lost nodes.
  private static final Duration HEARTBEAT = Duration.ofSeconds(5);

  final DevNode manager;
  final EngineClient client;
  final SimulatedFleet fleet;

  LargeCluster(LocalCluster cluster) throws IOException, InterruptedException, ExecutionException {
    manager = cluster.leader();
    client = manager.client();
    var findings =
        client.get("/skein/v1/doctor", Diagnosis.getDefaultInstance()).getFindingsList().stream()
            .filter(each -> each.getNode().equals(manager.name()))
            .map(each -> each.toBuilder().clearNode().build())
            .toList();
    var swarm = client.object("/swarm");
    Json.set(swarm, "Spec.Dispatcher.HeartbeatPeriod", HEARTBEAT.toNanos());
    client.post("/swarm/update?version=" + Json.text(swarm, "Version.Index"), swarm.get("Spec"));
    fleet = SimulatedFleet.join(cluster, NODES);
    for (var i = 0; i < SERVICES; i++) {
      var spec = ProcessServiceSpec.sleeping(service(i), REPLICAS).on("node.role==worker");
      client.post("/services/create", spec.label("com.docker.stack.namespace", stack(i)).spec());
    }
    for (var agent : fleet.agents()) {
      agent.hooks().onMessage(message -> answerDoctor(agent, message, findings));
    }
    awaitRunning();
  }

  /// The stack of the service with this number.
  static String stack(int number) {
    return "shop-" + number % STACKS;
  }

  static String service(int number) {
    return stack(number) + "_part-" + number / STACKS;
  }

  void awaitRunning() throws IOException {
    LocalCluster.await(
        "not all tasks run",
        500,
        () ->
            fleet.agents().stream().allMatch(Agent::isConnected)
                && Json.number(client.object("/skein/v1/views/overview"), "RunningTasks", 0)
                    == SERVICES * REPLICAS);
  }

  /// @param findings those of a real node
  private static void answerDoctor(
      Agent agent, DispatcherMessage message, List<Diagnosis.Finding> findings) {
    if (message.hasReportRequest()) {
      var report =
          NodeReport.newBuilder()
              .setId(message.getReportRequest().getId())
              .addAllFindings(findings);
      agent
          .leader()
          .ifPresent(leader -> {
            var _ = CheckupGrpc.newFutureStub(leader).deliver(report.build());
          });
    }
  }

  @Override
  public void close() throws IOException {
    fleet.close();
    client.close();
  }
}
