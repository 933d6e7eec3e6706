package dev.skein.bench.assign;

import com.google.gson.JsonObject;
import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.cli.format.Json;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.model.RealTime;
import dev.skein.state.ratis.ConnectionLimiter;
import dev.skein.worker.agent.Agent;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.logging.Level;
import java.util.logging.Logger;

/// Many simulated workers of one cluster.
@RealTime
public record SimulatedFleet(List<SimulatedWorker> workers) implements AutoCloseable {
  private static final int JOINS_AT_ONCE = 8;
  private static final int JOIN_ATTEMPTS_MAX = 30;
  private static final Duration JOIN_PAUSE = ConnectionLimiter.HANDSHAKE.dividedBy(5);

  // Referenced here, because a garbage-collected logger loses its level.
  private static final Logger AGENT_LOG = Logger.getLogger(Agent.class.getPackageName());

  /// Joins `count` workers and waits until all are connected.
  public static SimulatedFleet join(LocalCluster cluster, int count)
      throws IOException, InterruptedException, ExecutionException {
    // A thousand agents would log each change of the leader.
    AGENT_LOG.setLevel(Level.WARNING);

    var leader = cluster.leader();
    JoinToken token;
    try (var client = leader.client()) {
      token = JoinToken.parse(Json.text(client.object("/swarm"), "JoinTokens.Worker"));
    }
    var workers = new ArrayList<SimulatedWorker>();
    var start = System.nanoTime();
    try (var joining = Executors.newFixedThreadPool(JOINS_AT_ONCE)) {
      var joins = new ArrayList<Future<SimulatedWorker>>();
      for (var i = 0; i < count; i++) {
        var number = i;
        joins.add(joining.submit(() -> join(number, cluster, leader, token)));
      }
      for (var join : joins) {
        workers.add(join.get());
      }
    }
    LocalCluster.await(
        "not all workers are connected",
        () -> workers.stream().allMatch(SimulatedWorker::isConnected));
    Figures.print(
        "workers joined and connected",
        "%d in %.1f s".formatted(count, (System.nanoTime() - start) / 1e9));
    return new SimulatedFleet(workers);
  }

  /// Retries, because the leader may change on a busy machine. All workers also come from one
  /// address, whose handshakes the [ConnectionLimiter] limits.
  private static SimulatedWorker join(
      int number, LocalCluster cluster, DevNode leader, JoinToken token)
      throws IOException, InterruptedException {
    var asked = leader;
    for (var attempt = 1; ; attempt++) {
      try {
        return SimulatedWorker.join(number, asked.rpc(), token);
      } catch (StatusRuntimeException refused) {
        if (attempt == JOIN_ATTEMPTS_MAX
            || refused.getStatus().getCode() != Status.Code.UNAVAILABLE) {
          throw refused;
        }
        Thread.sleep(JOIN_PAUSE);
        asked = cluster.leader();
      }
    }
  }

  /// A service for these workers alone.
  static JsonObject service(String name, int replicas) {
    return ProcessServiceSpec.sleeping(name, replicas).on("node.role==worker").spec();
  }

  public List<Agent> agents() {
    return workers.stream().map(SimulatedWorker::agent).toList();
  }

  int size() {
    return workers.size();
  }

  /// Tasks assigned to these workers.
  int tasks() {
    return workers.stream().mapToInt(SimulatedWorker::tasks).sum();
  }

  @Override
  public void close() {
    workers.forEach(SimulatedWorker::close);
  }
}
