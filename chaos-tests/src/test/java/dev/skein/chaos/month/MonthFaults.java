package dev.skein.chaos.month;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.LabNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;

/// Injects the month's faults from the catalogue, and keeps clients away from nodes that are gone.
final class MonthFaults {

  /// Longer than any fault of a month.
  private static final Duration DEADMAN = Duration.ofMinutes(5);

  private final MonthCluster cluster;
  private final MonthClients clients;
  private final Random random;

  MonthFaults(MonthCluster cluster, MonthClients clients, long seed) {
    this.cluster = cluster;
    this.clients = clients;
    random = new Random(seed);
  }

  /// The catalogue's fault for a kind of event. A reboot shuts its node down in order.
  static Fault fault(EventKind kind) {
    var name =
        switch (kind) {
          case TASK_CRASH -> "task.kill";
          case DAEMON_CRASH -> "kill";
          case STALL -> "pause";
          case SHORT_CUT, LONG_CUT, PAIR_CUT -> "partition";
          case NODE_DEATH -> "power.cut";
          case PACKET_LOSS -> "loss";
          case CPU_PRESSURE -> "cpu.pressure";
          case MEMORY_PRESSURE -> "memory.pressure";
          case DISK_HANG -> "disk.freeze";
          case DISK_FULL -> "disk.full";
          case DISK_READONLY -> "disk.readonly";
          case CONTAINERD_HANG -> "containerd.hang";
          case SHUTDOWN, REBOOT -> "shutdown";
          case POWER_CUT -> "power.cut.all";
          case DEPLOY, ROLLBACK, EDIT, SCALE, DRAIN, DAEMON_RESTART, CHECKPOINT, ADD_NODE ->
              throw new IllegalArgumentException(kind.label() + " is no fault");
        };
    return FaultCatalogue.find(name)
        .orElseThrow(() -> new IllegalStateException("the catalogue has no fault " + name));
  }

  Injection inject(EventKind kind, Victim victim) throws IOException {
    var fault = fault(kind);
    var options = FaultCatalogue.options(fault, victim.options());
    var effect = fault.effect(options);
    var node = victim.node();
    // All that passes through a lossy node is slow, whatever the cluster does.
    var leaves = effect != Fault.Effect.NODE_STAYS || kind == EventKind.PACKET_LOSS;
    var others =
        effect == Fault.Effect.ALL_NODES_LEAVE
            ? cluster.members().stream().map(LabNode::name).filter(it -> !it.equals(node)).toList()
            : List.<String>of();
    others.forEach(clients::avoid);
    if (leaves) {
      clients.avoid(node);
    }
    cluster.avoided().add(node);
    var lab = cluster.lab();
    var injection = fault.inject(new FaultTarget(lab, lab.node(node), options, DEADMAN, random));
    return () -> {
      others.forEach(clients::readmit);
      if (!leaves) {
        // Some faults end with a reboot.
        clients.avoid(node);
      }
      try {
        injection.end();
      } finally {
        clients.readmit(node);
        cluster.avoided().remove(node);
      }
    };
  }
}
