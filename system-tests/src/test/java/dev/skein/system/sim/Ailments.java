package dev.skein.system.sim;

import dev.skein.model.node.NodeConditions;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodePart;
import dev.skein.worker.agent.task.TaskEffect;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Set;

/// The half-failures of one node, which leave its daemon alive. A node without any draws no random
/// number here.
final class Ailments {
  private static final Duration RETRANSMISSION = Duration.ofMillis(200);
  private static final int RETRANSMISSIONS_MAX = 4;
  private static final int SLOWDOWN = 5;

  private final Set<Kind> present = EnumSet.noneOf(Kind.class);
  private final Chance chance;

  enum Kind {
    /// Every fifth packet is lost, and TCP sends it again after a pause that doubles.
    LOSS,
    /// The daemon's messages are late, and the runtime's operations are slow.
    PRESSURE,
    /// Writes of tasks, steps of volume jobs and the runtime's operations wait.
    HUNG_DISK,
    /// Writes of tasks, arriving copies and preparations of tasks fail.
    UNWRITABLE_DISK,
    /// Comes with [#UNWRITABLE_DISK] if the disk is not full, but read-only.
    READ_ONLY_DISK,
    /// The runtime's operations wait.
    HUNG_RUNTIME
  }

  Ailments(Chance chance) {
    this.chance = chance;
  }

  void set(Kind kind, boolean on) {
    var _ = on ? present.add(kind) : present.remove(kind);
  }

  boolean has(Kind kind) {
    return present.contains(kind);
  }

  /// How long a real node takes to notice an ailment.
  static Duration noticedAfter(Kind kind) {
    return Duration.ofSeconds(kind == Kind.HUNG_DISK ? 22 : kind == Kind.HUNG_RUNTIME ? 8 : 2);
  }

  /// What a node reports that has noticed its ailments.
  NodeChecks checks() {
    var checks = NodeChecks.newBuilder();
    if (!canWrite()) {
      var failure =
          has(Kind.READ_ONLY_DISK) ? NodeAilment.NODE_AILMENT_FAILS : NodeAilment.NODE_AILMENT_FULL;
      var ailment = has(Kind.HUNG_DISK) ? NodeAilment.NODE_AILMENT_HANGS : failure;
      checks.addConditions(NodeConditions.of(NodePart.NODE_PART_DISK, ailment, "its disk fails"));
    }
    if (has(Kind.HUNG_RUNTIME)) {
      checks.addConditions(
          NodeConditions.of(
              NodePart.NODE_PART_RUNTIME, NodeAilment.NODE_AILMENT_FAILS, "its runtime hangs"));
    }
    return checks.build();
  }

  boolean canWrite() {
    return !has(Kind.HUNG_DISK) && !has(Kind.UNWRITABLE_DISK);
  }

  /// Whether the operation waits. The daemon probes a task's port without the disk and the runtime.
  boolean blocks(TaskEffect operation) {
    return operation != TaskEffect.PROBE && (has(Kind.HUNG_DISK) || has(Kind.HUNG_RUNTIME));
  }

  /// The time that an operation takes now, given its usual time.
  Duration slowed(Duration usual) {
    return has(Kind.PRESSURE) ? usual.multipliedBy(SLOWDOWN) : usual;
  }

  /// Draws the additional delay of a message to or from the node.
  Duration lag() {
    var lag = has(Kind.PRESSURE) ? chance.millis(0, 500) : Duration.ZERO;
    for (var lost = 0; has(Kind.LOSS) && lost < RETRANSMISSIONS_MAX && chance.in(5); lost++) {
      lag = lag.plus(RETRANSMISSION.multipliedBy(1L << lost));
    }
    return lag;
  }
}
