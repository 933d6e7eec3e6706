package dev.skein.manager.stack;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/// Interrupts a refresh on two nodes in each of its stages. The target must get all of the new data
/// or none, and the source must run on.
class CopyFaultsTest extends CopyWorld {
  /// One for the checkpoint, and three for each of the two restores.
  private static final int REPORTS = 7;

  enum Fault {
    NODE_DIES,
    JOB_IS_CANCELLED,
    TARGET_IS_STARTED,
    TARGET_IS_REMOVED,
    SOURCE_IS_REMOVED
  }

  static Stream<Arguments> interruptions() {
    return Stream.of(Fault.values())
        .flatMap(fault -> IntStream.of(0, 2, 4, 5).mapToObj(n -> Arguments.of(fault, n)));
  }

  @ParameterizedTest
  @MethodSource("interruptions")
  void theTargetGetsAllOfTheDataOrNone(Fault fault, int reports) throws Rejection {
    for (var stack : List.of("shop", "staging")) {
      write(stack);
      mount(stack + "_files", stack + "_uploads");
      constrain(stack + "_files", "node.hostname==a");
      constrain(stack + "_db", stack.equals("shop") ? "node.hostname==a" : "node.hostname==b");
      file.clearDataFrom();
      deployed();
    }
    var source = task("shop_db");
    file.getDataFromBuilder().setStack("shop");
    deploy();
    var restores = Stacks.latest(stack()).getCopy().getRestoresList();
    world.work();
    for (var i = 0; i < reports; i++) {
      assertThat(reportOne()).isTrue();
    }

    cause(fault);
    world.nodeState("b", NodeState.NODE_STATE_READY).changeLeader().work();
    for (var i = 0; reportOne(); i++) {
      assertThat(i).isLessThan(2 * REPORTS);
    }
    world.passWorking(ofSeconds(20));

    var switched = restores.stream().map(this::hasSwitched).distinct().toList();
    assertThat(switched).hasSize(1);
    assertThat(jobs()).isEmpty();
    if (fault != Fault.SOURCE_IS_REMOVED) {
      assertThat(task("shop_db")).isEqualTo(source);
    }
    if (fault != Fault.TARGET_IS_REMOVED) {
      assertThat(Stacks.members(world.state(), Kinds.SERVICE, "staging").values())
          .hasSize(3)
          .noneMatch(Service::getStopped);
      assertThat(stack().hasCopyOf()).isEqualTo(switched.getFirst());
      assertThat(status().getState())
          .as(status().toString())
          .isEqualTo(
              switched.getFirst()
                  ? DeploymentState.DEPLOYMENT_STATE_DEPLOYED
                  : DeploymentState.DEPLOYMENT_STATE_FAILED);
    }
  }

  private boolean hasSwitched(VolumeJob draft) {
    var job = world.state().objects(Kinds.VOLUME_JOB).get(draft.getId());
    return job != null && job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
  }

  /// Lets one job complete its phase. Returns false if none has work left.
  private boolean reportOne() {
    var open =
        Stream.concat(jobs().stream(), VolumeJobs.holding(world.state()).stream())
            .filter(job -> job.getSourceDoneValue() < job.getPhaseValue())
            .findFirst();
    open.ifPresent(job -> VolumeWorld.report(world, job.getId()));
    world.passWorking(ofSeconds(2));
    return open.isPresent();
  }

  private void cause(Fault fault) throws Rejection {
    switch (fault) {
      case NODE_DIES -> world.nodeState("b", NodeState.NODE_STATE_DOWN).pass(ofMinutes(2));
      case JOB_IS_CANCELLED -> {
        var job = jobs().getLast();
        if (job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING) {
          var cancelled = VolumeJobRules.cancelled(job, world.now());
          world.change(ChangeSets.update(Kinds.VOLUME_JOB, cancelled));
        }
      }
      case TARGET_IS_STARTED -> {
        var request = StopStartRequest.newBuilder().setStack("staging").setStart(true).build();
        new StopStartSteps(ReadScope.all(world.state()), request, world.now())
            .orders()
            .forEach(world::change);
      }
      case TARGET_IS_REMOVED -> commit(admission().remove(world.state(), "staging", false));
      case SOURCE_IS_REMOVED -> commit(admission().remove(world.state(), "shop", false));
    }
    world.passWorking(ofSeconds(2));
  }
}
