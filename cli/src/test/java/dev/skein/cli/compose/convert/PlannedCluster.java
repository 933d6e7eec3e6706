package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.loop.ControlCore;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.StackAdmission;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.function.Consumer;

/// The leader's admission and planners on a state in memory, whose tasks do what they are told.
final class PlannedCluster {
  private static final int SECONDS_OF_A_DEPLOYMENT = 40;

  private final IdSource ids = new IdSource(new Random(1));
  private final ControlCore core = new ControlCore(Planners.create(ids), ClusterState.empty());
  private Instant now = Instant.parse("2026-01-01T00:00:00Z");

  /// The nodes whose names begin with `m` are managers.
  PlannedCluster(String... nodes) {
    var cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM);
    change(ChangeSets.create(cluster.build()));
    List.of(nodes).forEach(this::join);
  }

  ClusterState state() {
    return core.state();
  }

  Instant now() {
    return now;
  }

  void join(String name) {
    var node = Node.newBuilder().setId(name);
    var role = name.startsWith("m") ? NodeRole.NODE_ROLE_MANAGER : NodeRole.NODE_ROLE_WORKER;
    node.setRole(role)
        .getSpecBuilder()
        .setRole(role)
        .setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    if (role == NodeRole.NODE_ROLE_MANAGER) {
      node.getManagerStatusBuilder().setRaftId(name);
    }
    node.getStatusBuilder().setState(NodeState.NODE_STATE_READY);
    var description = node.getDescriptionBuilder();
    description.setHostname(name).setFeatureLevel(FeatureLevels.PROGRAM);
    for (var capability : List.of("container", Networks.OVERLAY_CAPABILITY)) {
      description.addCapabilitiesBuilder().setName(capability).setAvailable(true);
    }
    change(ChangeSets.create(node.build()));
  }

  void edit(String name, Consumer<Node.Builder> edit) {
    var node = Objects.requireNonNull(state().node(name)).toBuilder();
    edit.accept(node);
    change(ChangeSets.update(node.build()));
  }

  void deploy(Converted file) throws Rejection {
    assertThat(file.errors()).isEmpty();
    var admin = Principal.newBuilder().setRole(UserRole.USER_ROLE_ADMIN).build();
    var request =
        DeployStackRequest.newBuilder().setName("shop").setContent(file.conversion().content());
    new StackAdmission(ids, admin, now)
        .deploy(state(), request.build())
        .changes()
        .forEach(this::change);
    work();
  }

  /// Lets the planners and the tasks go on for as long as a deployment takes.
  void work() {
    for (var second = 0; second < SECONDS_OF_A_DEPLOYMENT; second++) {
      now = now.plusSeconds(1);
      for (var round = 0; round < 20 && core.hasWork(now); round++) {
        commit(core.plan(now));
      }
      for (var task : state().tasks().values()) {
        var status = task.getStatus().getState();
        var next =
            TaskStates.wantsToRun(task) ? task.getDesiredState() : TaskState.TASK_STATE_SHUTDOWN;
        if (!TaskStates.isBefore(status, TaskState.TASK_STATE_ASSIGNED)
            && !TaskStates.isTerminal(status)
            && TaskStates.isBefore(status, next)) {
          var report = TaskStatus.newBuilder().setState(next).setTimestamp(Times.timestamp(now));
          change(ChangeSets.status(task, report.build()));
        }
      }
    }
  }

  void change(Change change) {
    commit(List.of(ChangeSets.of(now, change)));
  }

  private void commit(List<ChangeSet> sets) {
    var before = state();
    var applied = before.apply(before.index() + 1, sets);
    if (!applied.changes().isEmpty()) {
      core.observe(new Commit(before.index() + 1, before, applied.state(), applied.changes()));
    }
  }
}
