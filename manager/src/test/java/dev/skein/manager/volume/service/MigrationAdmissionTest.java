package dev.skein.manager.volume.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.plan.VmWorld;
import dev.skein.proto.v1.Accelerator;
import dev.skein.proto.v1.MigrateTaskRequest;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VmSupport;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.IdSource;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class MigrationAdmissionTest {
  private final VmWorld lab = new VmWorld();
  private final World world = lab.world;

  private List<String> migrate(Task task, boolean cold) throws Rejection {
    var request = MigrateTaskRequest.newBuilder().setTask(task.getId()).setCold(cold).build();
    var tasks = new TaskFactory(new IdSource(new Random(7)));
    var admitted =
        new MigrationAdmission(request, "new", 0, tasks, world.now()).decide(world.state());
    admitted.changes().forEach(world::change);
    world.work();
    return admitted.warnings();
  }

  @Test
  void coldIsOnlyForWhatCannotMigrate() throws Rejection {
    var task = lab.start(VmWorld.machine("erp", "disk"));
    lab.join("a", _ -> {});

    assertThat(migrate(task, true)).isEmpty();
    assertThat(lab.job().getType()).isEqualTo(Migrations.TYPE);
    assertThatThrownBy(() -> migrate(task, true)).hasMessageContaining("has not finished");
  }

  @Test
  void aMachineWithVolumesMovesWithThem() throws Rejection {
    var task = lab.start(VmWorld.machine("erp", "disk").setVolumeDiscard(true));
    lab.join("a", VmSupport.Builder::clearCpuModels);

    assertThatThrownBy(() -> migrate(task, false)).hasMessageContainingAll("CPU model", "--cold");
    assertThat(migrate(task, true)).singleElement().asString().contains("has to stop");
    assertThat(lab.job().getType()).isEqualTo(VolumeJobType.VOLUME_JOB_TYPE_MOVE);
    assertThat(lab.job().getVolumesList()).containsExactly("disk");
  }

  @Test
  void aKeptDiskGoesToNoNodeThatCouldNotStartIt() {
    var spec = VmWorld.machine("erp", "disk");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().getMountsBuilder(0).setTarget("/");
    var task = lab.start(spec);
    lab.join("a", VmSupport.Builder::clearCpuModels);

    assertThatThrownBy(() -> migrate(task, true)).hasMessageContaining("no other node can take");
    lab.join("a", vm -> vm.setAccelerator(Accelerator.ACCELERATOR_EMULATION));
    assertThatCode(() -> migrate(task, true)).doesNotThrowAnyException();
  }

  @Test
  void anotherTaskIsReplaced() throws Rejection {
    world.nodes("a").create(World.replicated("web", 1)).work().nodes("b");

    assertThat(migrate(world.slot("web", 1), true))
        .singleElement()
        .asString()
        .contains("no virtual machine");
    assertThat(world.running("web")).containsExactly(world.task("new"));
    assertThat(world.task("new").getNodeId()).isEqualTo("b");
  }
}
