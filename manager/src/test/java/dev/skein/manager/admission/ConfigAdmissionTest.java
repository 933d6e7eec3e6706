package dev.skein.manager.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.reap.SecretVersionReaper;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.FileReferenceRules;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.ReplicatedJob;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

final class ConfigAdmissionTest {
  private static final Instant NOW = Instant.parse("2026-01-02T03:04:05Z");

  private final InMemoryStore store = new InMemoryStore();
  private final Admission admission = new Admission(List::of, new SecureRandom());

  @BeforeEach
  void aConfig() throws Rejection {
    commit(
        List.of(
            ChangeSets.create(
                Specs.cluster().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM).build())));
    commit(
        admit(
            new Mutation.CreateObject(
                CreateObjectRequest.newBuilder()
                    .setObject(Kinds.CONFIG.wrap(config("one")))
                    .build(),
                "v1")));
  }

  @Test
  void aFormerVersionStaysAsLongAsARollbackMayNeedIt() throws Rejection {
    commit(create(using("motd")));
    rotate("v2", "2".repeat(1_000_000));
    assertThat(versions()).containsExactly("v1", "v2");
    rotate("v3", "3".repeat(1_000_000));
    assertThat(versions()).containsExactly("v2", "v3");
    assertThat(used()).isEqualTo("v3");

    commit(
        admit(
            new Mutation.UpdateService(
                UpdateServiceRequest.newBuilder().setRef("web").setRollback(true).build(), NOW)));
    assertThat(used()).isEqualTo("v2");
    assertThat(ObjectLookup.object(store.state(), Kinds.CONFIG, "v2").getSpec().getData().size())
        .isEqualTo(1_000_000);
    assertThatThrownBy(this::remove)
        .hasMessage("config 'motd' is in use by the following service: web");
    rotate("v4", "four");
    assertThat(used()).isEqualTo("v4");

    commit(
        admit(new Mutation.RemoveService(RemoveServiceRequest.newBuilder().setRef("web").build())));
    commit(remove());
    assertThat(versions()).isEmpty();
  }

  @Test
  void aRollbackUndoesOverlappingRotationsAndUpdatesTogether() throws Rejection {
    commit(create(using("motd")));
    commit(List.of(ChangeSets.create(Specs.task("t1", "s1", 1, "", TaskState.TASK_STATE_PENDING))));
    rotate("v2", "two");
    rotate("v3", "three");
    var changed = ObjectLookup.service(store.state(), "web").getSpec().toBuilder();
    changed.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("A=b");
    commit(
        admit(
            new Mutation.UpdateService(
                UpdateServiceRequest.newBuilder().setRef("web").setSpec(changed).build(), NOW)));
    rotate("v4", "four");

    assertThat(ObjectLookup.service(store.state(), "web").getPreviousSpec())
        .isEqualTo(using("motd").build());
    assertThat(versions()).containsExactly("v1", "v4");
  }

  @Test
  void theSameDataMakesNoVersion() throws Rejection {
    rotate("v2", "one");
    assertThat(versions()).containsExactly("v1");
  }

  @Test
  void aJobGetsTheNewVersionWithoutRunningAgain() throws Rejection {
    var job = using("motd");
    job.getModeBuilder().setReplicatedJob(ReplicatedJob.getDefaultInstance());
    commit(create(job));
    var before = ObjectLookup.service(store.state(), "web").getJobStatus();
    rotate("v2", "two");
    assertThat(used()).isEqualTo("v2");
    assertThat(ObjectLookup.service(store.state(), "web").getJobStatus()).isEqualTo(before);
  }

  @Test
  void aRemovalConflictsWithAUserThatOvertookIt() throws Rejection {
    var removal = remove();
    commit(create(using("motd")));
    assertThatThrownBy(() -> commit(removal)).hasMessageContaining("is in use");
  }

  @Test
  void aNewUserConflictsWithARemovalThatOvertookIt() throws Rejection {
    var creation = create(using("motd"));
    commit(remove());
    assertThatThrownBy(() -> commit(creation)).hasMessageContaining("config motd does not exist");
    assertThatThrownBy(() -> create(using("motd"))).hasMessageContaining("config not found: motd");
  }

  @Test
  void targetsStayInsideAndApart() {
    for (var target : List.of("", "/", ".", "../x", "a/../../x", "a/", "a\0b", "x".repeat(256))) {
      assertThatThrownBy(() -> create(using(target))).hasMessageContaining("invalid target");
    }
    assertThatThrownBy(() -> create(using("a", "/a/b"))).hasMessageContaining("conflicting target");
    var many =
        IntStream.rangeClosed(0, FileReferenceRules.REFERENCES_MAX)
            .mapToObj(Integer::toString)
            .toArray(String[]::new);
    assertThatThrownBy(() -> create(using(many))).hasMessageContaining("exceed the limit");
  }

  private static Config config(String data) {
    return Config.newBuilder()
        .setSpec(ConfigSpec.newBuilder().setName("motd").setData(ByteString.copyFromUtf8(data)))
        .build();
  }

  private static ServiceSpec.Builder using(String... targets) {
    var spec = Specs.web().toBuilder();
    for (var target : targets) {
      spec.getTaskTemplateBuilder()
          .getContainerSpecBuilder()
          .addConfigsBuilder()
          .setConfigId("v1")
          .setConfigName("motd")
          .getFileBuilder()
          .setName(target);
    }
    return spec;
  }

  private List<Change> create(ServiceSpec.Builder spec) throws Rejection {
    return admit(
        new Mutation.CreateService(
            CreateServiceRequest.newBuilder().setSpec(spec).build(), "s1", NOW));
  }

  private List<Change> remove() throws Rejection {
    return admit(
        new Mutation.RemoveObject(
            RemoveObjectRequest.newBuilder()
                .setKind(ObjectKind.OBJECT_KIND_CONFIG)
                .setRef("motd")
                .build()));
  }

  private void rotate(String id, String data) throws Rejection {
    commit(
        admit(
            new Mutation.UpdateObject(
                UpdateObjectRequest.newBuilder()
                    .setRef("motd")
                    .setObject(Kinds.CONFIG.wrap(config(data)))
                    .build(),
                id,
                NOW)));
    commit(
        new SecretVersionReaper()
            .plan(store.state(), DirtyKeys.everythingIn(store.state()), NOW)
            .changes());
  }

  private List<String> versions() {
    return store.state().objects(Kinds.CONFIG).values().stream().map(Config::getId).toList();
  }

  private String used() throws Rejection {
    return FileReference.of(ObjectLookup.service(store.state(), "web").getSpec().getTaskTemplate())
        .getFirst()
        .id();
  }

  private List<Change> admit(Mutation mutation) throws Rejection {
    return admission.admit(store.state(), mutation).changes();
  }

  private void commit(List<Change> changes) {
    store.commit(ChangeSets.of(NOW, changes));
  }
}
