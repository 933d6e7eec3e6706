package dev.skein.manager.volume.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RepositorySpec;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Repositories, their secrets, and the services that name them.
class VolumeBackupRulesTest {
  private final World world = VolumeWorld.create("z");
  private final Admission admission = new Admission(List::of, new SecureRandom());

  VolumeBackupRulesTest() throws Rejection {
    create(secret("password", "first"));
    create(repository("nas", "/backups"));
  }

  private List<String> apply(Mutation mutation) throws Rejection {
    var admitted = admission.admit(world.state(), mutation);
    admitted.changes().forEach(world::change);
    return admitted.warnings();
  }

  private void create(Object object) throws Rejection {
    var id = "id" + world.state().index();
    apply(
        new Mutation.CreateObject(CreateObjectRequest.newBuilder().setObject(object).build(), id));
  }

  private List<String> create(ServiceSpec.Builder spec) throws Rejection {
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    return apply(new Mutation.CreateService(request, spec.getName(), world.now()));
  }

  private void remove(ObjectKind kind, String ref) throws Rejection {
    apply(
        new Mutation.RemoveObject(
            RemoveObjectRequest.newBuilder().setKind(kind).setRef(ref).build()));
  }

  private static Object secret(String name, String data) {
    var spec = ConfigSpec.newBuilder().setName(name).setData(ByteString.copyFromUtf8(data));
    return Kinds.SECRET.wrap(Config.newBuilder().setSpec(spec).build());
  }

  private static Object repository(String name, String url) {
    var spec = RepositorySpec.newBuilder().setName(name).setUrl(url).setPasswordSecret("password");
    return Kinds.REPOSITORY.wrap(Repository.newBuilder().setSpec(spec).build());
  }

  private static ServiceSpec.Builder backedUp(String name) {
    var spec = VolumeWorld.stateful(name, "data");
    spec.getTaskTemplateBuilder().clearRuntime().getContainerSpecBuilder().setImage("db");
    spec.getVolumeBackupBuilder();
    return spec;
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          volume_backup { schedule: "61 * * * *" }                          | out of range
          volume_backup { timezone: "UTC" }                                 | no schedule
          volume_backup { repository: "other" }                             | choose one of nas
          volume_backup { keep_last: 4294967295 }                           | at most 10000
          volume_backup { consistency: BACKUP_CONSISTENCY_COMMAND }         | needs the command
          volume_backup { consistency: BACKUP_CONSISTENCY_STOP command: "a" } | runs no command
          volume_backup { command: ["dump", ">", "file"] }                  | sh -c
          volume_roaming: true                                              | roaming
          mode { global {} }                                                | it is global
          """)
  void wrongSettingsAreRefused(String change, String reason) throws Exception {
    var spec = backedUp("db").mergeFrom(TextFormat.parse(change, ServiceSpec.class));
    assertThatThrownBy(() -> create(spec)).hasMessageContaining(reason);
  }

  @Test
  void theOnlyRepositoryIsTheDefaultAndStaysSo() throws Rejection {
    create(backedUp("db"));
    create(repository("second", "/other"));
    var update = UpdateServiceRequest.newBuilder().setRef("db").setSpec(backedUp("db"));
    update.getSpecBuilder().getVolumeBackupBuilder().setSchedule("@daily");
    apply(new Mutation.UpdateService(update.build(), world.elapse(Duration.ofDays(3)).now()));

    var service = world.service("db");
    assertThat(service.getSpec().getVolumeBackup().getRepository()).isEqualTo("nas");
    assertThat(Times.instant(service.getBackupsSince())).isEqualTo(world.now());
    assertThat(service.getSpecVersion()).isEqualTo(1);
    var sharer = backedUp("sharer");
    assertThatThrownBy(() -> create(sharer)).hasMessageContaining("several repositories");
    sharer.getVolumeBackupBuilder().setRepository("second");
    assertThat(create(sharer)).anyMatch(warning -> warning.contains("only one setting applies"));
  }

  @Test
  void onlyANewConflictOfSettingsNeedsConsent() throws Rejection {
    create(backedUp("db"));
    var sharer = backedUp("sharer");
    sharer.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("other");
    sharer.getVolumeBackupBuilder().setSchedule("@hourly");
    var request = CreateServiceRequest.newBuilder().setSpec(sharer).build();
    var created =
        admission.admit(world.state(), new Mutation.CreateService(request, "id", world.now()));
    assertThatThrownBy(() -> Losses.requireAccepted(null, created.losses()))
        .hasMessageContaining("--accept-losses backup");

    created.changes().forEach(world::change);
    var update =
        UpdateServiceRequest.newBuilder().setRef("sharer").setSpec(sharer.putLabels("a", "b"));
    var updated =
        admission.admit(world.state(), new Mutation.UpdateService(update.build(), world.now()));
    assertThat(updated.losses()).isEmpty();
    assertThat(updated.warnings()).anyMatch(it -> it.contains("only one setting applies"));
  }

  @Test
  void whatBackupsNeedCanNotBeTakenAway() throws Rejection {
    create(backedUp("db"));
    var rotation =
        UpdateObjectRequest.newBuilder().setRef("password").setObject(secret("password", "new"));

    assertThatThrownBy(() -> apply(new Mutation.UpdateObject(rotation.build(), "v2", world.now())))
        .hasMessageContaining("restic key add");
    assertThatThrownBy(() -> remove(ObjectKind.OBJECT_KIND_SECRET, "password"))
        .hasMessageEndingWith("in use by the repository nas");
    assertThatThrownBy(() -> remove(ObjectKind.OBJECT_KIND_REPOSITORY, "nas"))
        .hasMessageEndingWith("the backups of db");

    world.removeService("db");
    remove(ObjectKind.OBJECT_KIND_REPOSITORY, "nas");
    remove(ObjectKind.OBJECT_KIND_SECRET, "password");
  }

  @Test
  void aPasswordInAUrlIsNotRepeated() {
    for (var url : List.of("sftp://bob:hunter2@host/path", "s3:https://key:hunter2@host/bucket")) {
      assertThatThrownBy(() -> create(repository("x", url))).hasMessageNotContaining("hunter2");
      assertThatThrownBy(() -> create(repository(url, "/x"))).hasMessageNotContaining("hunter2");
    }
  }

  @Test
  void aDeployerMaySetBackupsOfItsOwnVolumesButNotUseTheirSecrets() throws Rejection {
    var deployer =
        Principal.newBuilder().setUser("ci").setRole(UserRole.USER_ROLE_DEPLOYER).addStacks("shop");
    deployer.addSharesBuilder().setKind(ShareKind.SHARE_KIND_SECRET).setName("password");
    var spec = backedUp("shop_db").putLabels(Stacks.LABEL, "shop");
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.getMountsBuilder(0).setSource("shop_data");
    var request = CreateServiceRequest.newBuilder().setSpec(spec);
    var _ =
        admission.admit(
            world.state(),
            deployer.build(),
            new Mutation.CreateService(request.build(), "s", world.now()));

    deployer.addSharesBuilder().setKind(ShareKind.SHARE_KIND_VOLUME).setName("blog_data");
    container.getMountsBuilder(0).setSource("blog_data");
    var foreign = new Mutation.CreateService(request.setSpec(spec).build(), "s", world.now());
    assertThatThrownBy(() -> admission.admit(world.state(), deployer.build(), foreign))
        .hasMessageContaining("only an admin may set backups of the shared volume blog_data");

    container.addSecretsBuilder().setSecretName("password").getFileBuilder().setName("p");
    var reading = new Mutation.CreateService(request.setSpec(spec).build(), "s", world.now());
    assertThatThrownBy(() -> admission.admit(world.state(), deployer.build(), reading))
        .hasMessageContaining("opens a repository");
  }
}
