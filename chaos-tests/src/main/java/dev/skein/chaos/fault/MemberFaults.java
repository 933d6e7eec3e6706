package dev.skein.chaos.fault;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.chaos.workload.ManagerEndpoint.Question;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/// Managers that are demoted or made the leader; nodes that are drained.
final class MemberFaults {

  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private MemberFaults() {}

  static List<Fault> all() {
    return List.of(
        Fault.of(
            "demote",
            "A manager is demoted, and promoted again",
            "Removes the manager from the Raft group and deletes its state. When the"
                + " fault ends, the manager rejoins and receives the full state.",
            MemberFaults::demote),
        Fault.of(
            "drain",
            "A node is drained, then reactivated",
            "Moves the tasks on the node to other eligible nodes. A published service"
                + " loses no requests if its replicas shut down gracefully"
                + " (docs/guides/graceful-shutdown.md).",
            MemberFaults::drain),
        new Fault(
            "lead",
            "Leadership is transferred to this manager",
            "Transfers leadership to the node. Writes in progress are acknowledged or"
                + " rejected, never lost. The interruption is much shorter than after a leader"
                + " crash.",
            List.of(),
            false,
            List.of(),
            MemberFaults::lead));
  }

  private static Injection demote(FaultTarget target) throws IOException {
    var node = target.member();
    var deadman =
        target.arm(List.of(target.cluster().command(node, "node", "promote", node.name())));
    setRole(target.cluster(), node, "worker");
    return () -> {
      setRole(target.cluster(), node, "manager");
      deadman.disarm();
    };
  }

  private static Injection drain(FaultTarget target) throws IOException {
    var node = target.member();
    var undo =
        target.cluster().command(node, "node", "update", "--availability", "active", node.name());
    var deadman = target.arm(List.of(undo));
    set(target.cluster(), node, "Availability", "drain");
    return () -> {
      set(target.cluster(), node, "Availability", "active");
      deadman.disarm();
    };
  }

  /// Sets a field of a node's specification.
  private static void set(ChaosCluster cluster, ChaosNode node, String field, String value)
      throws IOException {
    insist(
        cluster,
        "the %s of %s is set to %s".formatted(field, node.name(), value),
        client -> {
          var now = client.object("/nodes/" + node.name());
          var spec = now.getAsJsonObject("Spec");
          spec.addProperty(field, value);
          var version = Json.number(now, "Version.Index", 0);
          return client.post("/nodes/" + Json.text(now, "ID") + "/update?version=" + version, spec);
        });
  }

  /// Sets a node's role, and waits until its daemon has adopted it.
  private static void setRole(ChaosCluster cluster, ChaosNode node, String role)
      throws IOException {
    set(cluster, node, "Role", role);
    cluster.await(
        node.name() + " is a " + role,
        PATIENCE,
        () ->
            cluster.object("/nodes/" + node.name()).has("ManagerStatus") == role.equals("manager"));
  }

  private static Injection lead(FaultTarget target) throws IOException {
    var path = "/skein/v1/nodes/" + target.member().name() + "/lead";
    // Refused during an election, or while the node is far behind.
    insist(target.cluster(), target.member().name() + " leads", client -> client.post(path, null));
    return () -> {};
  }

  /// Repeats a request until a manager accepts it.
  private static void insist(ChaosCluster cluster, String goal, Question<?> request)
      throws IOException {
    cluster.await(goal, PATIENCE, () -> cluster.ask(request) != null);
  }
}
