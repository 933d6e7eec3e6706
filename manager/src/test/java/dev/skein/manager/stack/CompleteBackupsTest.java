package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Times;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Backups and checkpoints cover each written mount, unless the user excludes it. The service `db`
/// has a named volume, and a bind mount at `/files`.
class CompleteBackupsTest extends ReviewedStack {
  @BeforeEach
  void mountAVolumeAndAPath() {
    mount("db", "data");
    bind(spec("db"), "/files");
  }

  private static void bind(ServiceSpec.Builder spec, String target) {
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_BIND)
        .setSource("/srv" + target)
        .setTarget(target);
  }

  private void addRepository() {
    var repository = Repository.newBuilder().setId("nas");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
  }

  /// Stores what an earlier release has accepted.
  private void scheduleWithoutTheBindMount() throws Rejection {
    addRepository();
    deployed();
    spec("db").getVolumeBackupBuilder().setRepository("nas").setSchedule("@yearly");
    var old = service("db").toBuilder();
    old.getSpecBuilder().setVolumeBackup(spec("db").getVolumeBackup());
    world.change(ChangeSets.update(old.build()));
  }

  private void update(Consumer<ServiceSpec.Builder> change) throws Rejection {
    carryOut(updating("db", change));
  }

  @Test
  void aNewScheduleMustIncludeOrExcludeABindMount() throws Rejection {
    addRepository();
    var backup = spec("db").getVolumeBackupBuilder().setSchedule("@yearly");
    assertThatThrownBy(this::dryRun)
        .hasMessageContainingAll("--backup-include /files", "--backup-exclude /files")
        .hasMessageContaining("exclude: [/files]");

    backup.addInclude("/files").addExclude("/files/");
    assertThatThrownBy(this::dryRun).hasMessageContaining("both include and exclude");
    backup.clearExclude();
    deployed();
  }

  @Test
  void anExistingScheduleStaysUntilItOrTheMountsChange() throws Rejection {
    scheduleWithoutTheBindMount();
    container("db").addEnv("V=2");
    deployed();
    update(spec -> spec.getVolumeBackupBuilder().setKeepLast(3));

    assertThatThrownBy(() -> update(spec -> spec.getVolumeBackupBuilder().setSchedule("@daily")))
        .hasMessageContaining("--backup-exclude-add /files");
    assertThatThrownBy(() -> update(spec -> bind(spec, "/new")))
        .hasMessageContaining("skein.backup-exclude=/new")
        .hasMessageNotContaining("/files");
    update(spec -> bind(spec.putLabels("skein.backup-exclude", "/new"), "/new"));
  }

  @Test
  void aRollbackMayBringBackAScheduleThatOmitsAMount() throws Rejection {
    scheduleWithoutTheBindMount();
    container("db").addEnv("V=2");
    deployed();
    container("db").removeMounts(1);
    deployed();

    rollBack(0);
    finish();

    assertThat(service("db").getSpec().getTaskTemplate().getContainerSpec().getMountsCount())
        .isEqualTo(2);
  }

  @Test
  void aDeploymentKeepsTheExclusionThatACommandHasAdded() throws Rejection {
    scheduleWithoutTheBindMount();
    deployed();
    update(spec -> spec.getVolumeBackupBuilder().addExclude("/files"));

    deployed();

    assertThat(service("db").getSpec().getVolumeBackup().getExcludeList())
        .containsExactly("/files");
    assertThatThrownBy(() -> update(spec -> spec.getVolumeBackupBuilder().clearExclude()))
        .hasMessageContaining("would omit /files");
  }

  @Test
  void aVolumeOfTheNodeCannotBeExcluded() {
    spec("db").getVolumeBackupBuilder().addExclude(container("db").getMounts(0).getTarget());
    assertThatThrownBy(this::dryRun).hasMessageContaining("can't exclude");
  }

  @Test
  void onlyAServiceWithDataLosesTheScheduleOfItsStack() throws Rejection {
    addRepository();
    container("db").clearMounts();
    mount("db", "data");
    for (var name : List.of("db", "web")) {
      spec(name).getVolumeBackupBuilder().setSchedule("@yearly").setInherited(true);
    }
    deployed();
    var before = world.state();
    for (var name : List.of("db", "web")) {
      var changed = service(name).toBuilder();
      changed.getSpecBuilder().clearVolumeBackup();
      world.change(ChangeSets.update(changed.build()));
    }

    assertThat(Losses.texts(ChangeReview.of(before, world.state())))
        .singleElement()
        .asString()
        .contains("db loses its backup schedule");
  }

  @Test
  void aServiceWhoseImageHasItsOnlyVolumeMayHaveASchedule() throws Rejection {
    addRepository();
    container("db").clearMounts();
    spec("db").getVolumeBackupBuilder().setSchedule("@yearly");
    deployed();
    assertThat(service("db").getSpec().getVolumeBackup().getRepository()).isEqualTo("nas");
  }

  @Test
  void aCheckpointThatLacksAMountNeedsConsentOrAnExclusionButNoRepository() throws Rejection {
    deployed();
    file.setCheckpointKeep(Times.proto(Duration.ofDays(1)));
    assertThat(dryRun().answer().getLossesList()).as("nothing changes").isEmpty();

    container("db").addEnv("V=2");
    var losses = dryRun().answer().getLossesList();
    assertThatThrownBy(() -> Losses.requireAccepted(null, losses))
        .hasMessageContaining("--accept-losses checkpoint");
    assertThat(Losses.texts(losses)).singleElement().asString().contains("exclude: [/files]");

    spec("db").getVolumeBackupBuilder().addExclude("/files");
    assertThat(dryRun().answer().getLossesList()).isEmpty();
  }
}
