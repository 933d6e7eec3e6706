package dev.skein.bench.assign;

import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.RealTime;
import dev.skein.node.identity.IdentityStore;
import dev.skein.node.identity.NodeTls;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.ListRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import java.io.IOException;
import java.time.InstantSource;

/// Measures the time from creating a service until every replica is planned, stored by a quorum,
/// assigned and delivered to its worker, and until the managers know that all run. There are three
/// manager daemons; the workers are in this process and speak the real protocol over their own
/// connections.
///
/// Arguments: replicas (10,000), workers (1,000), rounds (3).
@RealTime
public final class AssignBench {

  private AssignBench() {}

  /// Runs all rounds.
  public static void main(String[] args) throws Exception {
    var replicas = args.length > 0 ? Integer.parseInt(args[0]) : 10_000;
    var count = args.length > 1 ? Integer.parseInt(args[1]) : 1_000;
    var rounds = args.length > 2 ? Integer.parseInt(args[2]) : 3;
    Figures.printHost();
    try (var cluster = LocalCluster.start(3, 0);
        var workers = SimulatedFleet.join(cluster, count)) {

      for (var i = 0; i < rounds; i++) {
        round(cluster, workers, "assign-" + i, replicas);
      }
    }
    Figures.print("load at the end", Figures.load());
  }

  private static void round(LocalCluster cluster, SimulatedFleet workers, String name, int replicas)
      throws IOException {
    var spec = SimulatedFleet.service(name, replicas);
    try (var client = cluster.leader().client()) {
      var start = System.nanoTime();
      client.post("/services/create", spec);
      LocalCluster.await(name + " is not assigned", 5, () -> workers.tasks() == replicas);
      var delivered = (System.nanoTime() - start) / 1e9;
      LocalCluster.await(
          name + " does not run", 50, () -> LocalCluster.running(client, name) == replicas);
      var running = (System.nanoTime() - start) / 1e9;
      requireAllAssigned(cluster, replicas);
      Figures.print(
          name + ", " + replicas + " tasks delivered to " + workers.size() + " workers",
          "%.2f s, %.0f tasks/s; all known to run after %.2f s"
              .formatted(delivered, replicas / delivered, running));
      remove(client, workers, name);
    }
  }

  /// Checks the workers' count against the cluster's state.
  private static void requireAllAssigned(LocalCluster cluster, int replicas) throws IOException {
    var leader = cluster.leader();
    var identity = new IdentityStore(leader.data().resolve("identity.pem")).load().orElseThrow();
    var tls = new NodeTls(identity, InstantSource.system());
    var assigned = 0;
    try (var channels = new ManagerChannels(tls.channelCredentials())) {
      var request = ListRequest.newBuilder().setKind(ObjectKind.OBJECT_KIND_TASK).build();
      var pages = ControlGrpc.newBlockingStub(channels.to(leader.rpc())).list(request);
      while (pages.hasNext()) {
        for (var object : pages.next().getObjectsList()) {
          assigned += isAssigned(object.getTask()) ? 1 : 0;
        }
      }
    }
    if (assigned != replicas) {
      throw new IOException(assigned + " tasks are assigned, not " + replicas);
    }
  }

  private static boolean isAssigned(Task task) {
    var state = task.getStatus().getState();
    return !task.getNodeId().isEmpty()
        && task.getDesiredState() == TaskState.TASK_STATE_RUNNING
        && state.getNumber() >= TaskState.TASK_STATE_ASSIGNED.getNumber()
        && state.getNumber() <= TaskState.TASK_STATE_RUNNING.getNumber();
  }

  private static void remove(EngineClient client, SimulatedFleet workers, String name)
      throws IOException {
    client.delete("/services/" + name);
    LocalCluster.await(name + " is not removed", () -> workers.tasks() == 0);
    LocalCluster.await(
        name + "'s tasks are not removed",
        500,
        () -> client.list(RequestTarget.of("/services").filter("name", name)).isEmpty());
  }
}
