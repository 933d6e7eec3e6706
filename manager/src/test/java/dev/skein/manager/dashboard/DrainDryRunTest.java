package dev.skein.manager.dashboard;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.plan.VmWorld;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.VolumeJobType;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DrainDryRunTest {
  @Test
  void thePreviewSaysWhichMachinesMigrate() {
    var lab = new VmWorld();
    var tied = VmWorld.machine("tied").setVolumeDiscard(true);
    tied.getTaskTemplateBuilder().getVmBuilder().addArguments("-no-hpet");
    lab.start(tied);
    lab.start(VmWorld.machine("erp", "disk"));
    lab.join("a", _ -> {});
    var state = lab.world.state();
    var context =
        new ViewContext(
            ReadScope.all(state),
            new Observation(state, Map.of(), List.of(), lab.world.now()),
            List::of);

    var preview = new DrainDryRun(context, Objects.requireNonNull(state.node("z")), true).preview();

    assertThat(preview.getStepsList())
        .extracting(step -> step.getTask() + ">" + step.getTo() + ": " + step.getRemark())
        .containsExactlyInAnyOrder(
            "erp.1>a: migrates live",
            "tied.1>a: the service is unavailable until it has started there");
    assertThat(preview.getWarningsList())
        .singleElement()
        .asString()
        .startsWith("tied.1 can't migrate");
  }

  @Test
  void aReplicaGoesToItsStandbyIfItHasFailoverOrTheDrainMovesVolumes() {
    var world = VolumeWorld.create("z");
    world.create(VolumeWorld.withStandby("db", "data", true));
    world.create(VolumeWorld.withStandby("files", "docs", false)).work();
    VolumeWorld.join(world, "b");
    VolumeWorld.completeRounds(world);
    VolumeWorld.join(world, "a");
    var state = world.work().state();
    var seen = new Observation(state, Map.of(), List.of(), world.now());
    var context = new ViewContext(ReadScope.all(state), seen, List::of);
    var owner = Objects.requireNonNull(state.node("z"));

    assertThat(new DrainDryRun(context, owner, false).preview().getStepsList())
        .extracting(step -> step.getTask() + ">" + step.getTo())
        .containsExactlyInAnyOrder("db.1>b", "files.1>");
    assertThat(new DrainDryRun(context, owner, true).preview().getStepsList())
        .extracting(step -> step.getTask() + ">" + step.getTo())
        .containsExactlyInAnyOrder("db.1>b", "files.1>b");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a", "b"})
  void aMoveThatIsUnderWayKeepsItsTarget(String target) throws Rejection {
    var world = VolumeWorld.create("z");
    world.create(VolumeWorld.stateful("db", "data")).work();
    VolumeWorld.join(world, "a");
    VolumeWorld.join(world, "b");
    VolumeWorld.begin(
        world, VolumeWorld.draft("m", VolumeJobType.VOLUME_JOB_TYPE_MOVE, target), "z", "data");
    var state = world.state();
    var seen = new Observation(state, Map.of(), List.of(), world.now());
    var context = new ViewContext(ReadScope.all(state), seen, List::of);

    var preview = new DrainDryRun(context, Objects.requireNonNull(state.node("z")), true).preview();

    assertThat(preview.getStepsList()).extracting(step -> step.getTo()).containsExactly(target);
  }
}
