package dev.skein.worker.agent;

import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.FileReference;
import dev.skein.model.task.TaskStates;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.TaskState;
import dev.skein.worker.agent.task.WorkerTask;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Decides what a node starts again if it finds no leader after a reboot.
///
/// A task starts with its former id, addresses and ports, so the other nodes' last tables lead to
/// it, and a returning leader has nothing to replace. The node can't know what a leader has decided
/// meanwhile, so it only starts what may run twice. Not thread-safe: owned by the agent's core.
public final class LeaderlessRestarts {
  /// Longer than a cluster needs to elect a leader after a power cut of all nodes.
  public static final Duration PATIENCE = Duration.ofSeconds(30);

  /// A task may fail because another has not started yet, so there are several rounds.
  static final int ROUNDS = 6;

  static final Duration PAUSE = Duration.ofSeconds(10);

  private Map<String, Network> networks = Map.of();
  private @Nullable Instant dueAt;
  private int rounds;

  /// Begins to wait for a leader.
  ///
  /// @param known the node's last table of networks
  void begin(NetworkUpdate known, Instant now) {
    networks =
        NetworkTable.EMPTY.with(known).networks().entrySet().stream()
            .collect(Collectors.toMap(Map.Entry::getKey, each -> each.getValue().network()));
    dueAt = now.plus(PATIENCE);
  }

  /// A leader has answered, so this daemon restarts nothing by itself.
  void end() {
    dueAt = null;
    networks = Map.of();
  }

  @Nullable Instant dueAt() {
    return dueAt;
  }

  /// Returns whether a round is due, and counts it.
  boolean takeRound(Instant now) {
    if (dueAt == null || now.isBefore(dueAt)) {
      return false;
    }
    dueAt = ++rounds < ROUNDS ? now.plus(PAUSE) : null;
    return true;
  }

  /// Whether the task has ended, although the managers last wanted it to run.
  static boolean isMissed(WorkerTask task) {
    return task.isInterrupted()
        && !task.gone()
        && TaskStates.isTerminal(task.state())
        && task.state() != TaskState.TASK_STATE_COMPLETE;
  }

  /// Why the task has to wait for a leader; null if it does not.
  @Nullable String obstacle(WorkerTask task) {
    var spec = task.spec();
    var owned = ReplicaTraits.of(task.assignment()).whyNotStartWithoutLeader();
    if (owned != null) {
      return "it %s, and another task may have replaced it by now".formatted(owned);
    }
    if (Defaults.restartCondition(spec.getRestartPolicy())
        == RestartCondition.RESTART_CONDITION_NONE) {
      return "its restart condition is none";
    }
    if (!FileReference.of(spec).isEmpty()) {
      return "it has secrets or configs, which a node does not keep on its disk";
    }
    for (var attachment : task.assignment().getTask().getAttachmentsList()) {
      var obstacle = obstacle(networks.get(attachment.getNetworkId()));
      if (obstacle != null) {
        return obstacle;
      }
    }
    return null;
  }

  private static @Nullable String obstacle(@Nullable Network network) {
    if (network == null) {
      return "this node has no record of one of its networks";
    }
    var name = network.getSpec().getName();
    if (Lans.isLan(network.getSpec())) {
      return "its address on the LAN %s may be in use by now".formatted(name);
    }
    return Networks.isEncrypted(network.getSpec())
        ? "the keys of its network %s come from the leader".formatted(name)
        : null;
  }
}
