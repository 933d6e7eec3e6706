package dev.skein.manager.volume.backup;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.backup.query.RepositoryPasswordProblems;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.SaveRepositoryRequest;
import dev.skein.proto.v1.SavedRepository;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import io.grpc.Context;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Follows repositories through an upgrade and a change of the password. `SealedStateTest` has the
/// same steps with restic.
class RepositoryKeyReconcilerTest implements RepositoryKeys {
  private static final Instant NOW = Instant.parse("2026-03-05T12:00:00Z");

  private final InMemoryStore store = new InMemoryStore();
  private final RepositoryKeyReconciler reconciler =
      new RepositoryKeyReconciler(store, this, "m1", () -> NOW);
  private final List<String> calls = new ArrayList<>();
  private boolean isReachable = true;

  RepositoryKeyReconcilerTest() {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.OLDEST_PEER);
    cluster.getSpecBuilder().getBackupBuilder().setSchedule("@daily").setRepository("nas");
    commit(ChangeSets.create(cluster.build()));
    for (var name : List.of("old", "new")) {
      var secret = Config.newBuilder().setId(name);
      secret.getSpecBuilder().setName(name).setData(ByteString.copyFromUtf8(name + " passphrase"));
      commit(ChangeSets.create(Kinds.SECRET, secret.build()));
    }
    commit(ChangeSets.create(Kinds.REPOSITORY, draft("nas", "old").setResticId("abc").build()));
  }

  @Override
  public Repository addWorkerKey(ClusterState state, Repository repository, boolean create)
      throws IOException {
    if (!isReachable) {
      throw new IOException("no route");
    }
    var keyring = RepositoryPasswords.keyring(state, repository).clearError().clearFailedAt();
    var key = "key for " + repository.getSpec().getPasswordSecret();
    keyring.setWorkerPassword(ByteString.copyFromUtf8(key));
    return repository.toBuilder().setKeyring(keyring).build();
  }

  @Override
  public void reseal(ClusterState state, Repository repository) {
    calls.add("reseal");
  }

  private static Repository.Builder draft(String name, String secret) {
    var repository = Repository.newBuilder().setId(name);
    repository.getSpecBuilder().setName(name).setUrl("/" + name).setPasswordSecret(secret);
    return repository;
  }

  private void commit(Change change) {
    store.commit(ChangeSets.of(NOW, change));
  }

  private void admit(Mutation mutation) throws Rejection {
    var admitted = new Admission(List::of, new SecureRandom()).admit(store.state(), mutation);
    store.commit(ChangeSets.of(NOW, admitted.changes()));
  }

  private Repository stored(String id) {
    return requireNonNull(store.state().objects(Kinds.REPOSITORY).get(id));
  }

  private void upgrade() {
    var cluster = store.state().clusterOrEmpty().toBuilder();
    commit(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build()));
  }

  private void add(String name, String secret) throws Rejection {
    var object = Kinds.REPOSITORY.wrap(draft(name, secret).build());
    admit(
        new Mutation.CreateObject(
            CreateObjectRequest.newBuilder().setObject(object).build(), name));
  }

  private void usePassword(String secret) throws Rejection {
    var asked = draft("nas", secret).setVersion(stored("nas").getVersion()).build();
    var request = UpdateObjectRequest.newBuilder().setRef("nas");
    admit(
        new Mutation.UpdateObject(
            request.setObject(Kinds.REPOSITORY.wrap(asked)).build(), "", NOW));
  }

  private boolean isDue(String id, Instant last) {
    return RepositoryKeyReconciler.isDue(store.state(), stored(id), last, NOW);
  }

  private String workersGet(String name) throws Rejection {
    return RepositoryCredentials.forNode(store.state(), name, "w1").getPassword().toStringUtf8();
  }

  private List<String> problems() {
    return RepositoryPasswordProblems.of(new Observation(store.state(), Map.of(), List.of(), NOW))
        .stream()
        .map(Problem::getText)
        .toList();
  }

  /// Runs `repository update --password-secret`.
  private SavedRepository save(String secret) throws Exception {
    var ids = new IdSource(new Random(1));
    var admission = new Admission(List::of, new SecureRandom());
    var service =
        new VolumeBackupService(
            store,
            new MutationExecutor(store, admission, () -> NOW, Runnable::run),
            new VolumeQueries((_, _) -> CompletableFuture.completedFuture(false), ids),
            this,
            "m1",
            ids,
            () -> NOW);
    var request =
        SaveRepositoryRequest.newBuilder()
            .setRef("nas")
            .setVersion(stored("nas").getVersion())
            .setSpec(draft("nas", secret).getSpec())
            .build();
    var admin = Principal.newBuilder().setRole(UserRole.USER_ROLE_ADMIN).build();
    return Context.ROOT.withValue(Principals.CURRENT, admin).call(() -> service.save(request));
  }

  @Test
  void aNewPasswordIsNoReasonToWarnAboutTheDirectory() throws Exception {
    upgrade();

    assertThat(save("old").getWarningsList()).isEmpty();
    assertThat(save("new").getWarningsList()).singleElement().asString().contains("re-encrypts");
  }

  @Test
  void aPasswordThatOpensNothingIsRefusedWithTheMissingStep() {
    upgrade();
    isReachable = false;

    assertThatThrownBy(() -> save("new")).hasMessageContaining("restic key add");
    assertThatThrownBy(() -> save("old")).hasMessageEndingWith("no route");
  }

  @Test
  void nothingChangesWhileTheClusterCanRollBack() throws Rejection {
    usePassword("new");
    add("second", "new");

    assertThat(isDue("nas", Instant.EPOCH)).isFalse();
    assertThat(store.state().objects(Kinds.REPOSITORY).values()).noneMatch(Repository::hasKeyring);
    assertThat(workersGet("nas")).isEqualTo("new passphrase");
    assertThat(problems()).isEmpty();
  }

  @Test
  void backupsContinueWhileAnUpgradedRepositoryIsUnreachable() throws Rejection {
    upgrade();
    isReachable = false;
    reconciler.reconcile("nas");

    assertThat(workersGet("nas")).isEqualTo("old passphrase");
    assertThat(problems()).singleElement().asString().contains("no route");
    assertThat(isDue("nas", NOW)).isFalse();
    assertThat(isDue("nas", NOW.minus(RepositoryKeyReconciler.RETRY_INTERVAL))).isTrue();

    isReachable = true;
    reconciler.reconcile("nas");
    assertThat(workersGet("nas")).isEqualTo("key for old");
    assertThat(calls).as("nothing is resealed unasked").isEmpty();
  }

  @Test
  void theFirstBackupToAnUpgradedRepositoryNeedsNoResticOnTheLeader() throws Rejection {
    add("unused", "old");
    upgrade();
    isReachable = false;
    reconciler.reconcile("unused");
    var job = VolumeJob.newBuilder().setId("j").setType(VolumeJobType.VOLUME_JOB_TYPE_BACKUP);
    job.setSourceNodeId("w1").addVolumes("data");
    job.setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
        .getBackupBuilder()
        .setRepository("unused");
    commit(ChangeSets.create(Kinds.VOLUME_JOB, job.build()));
    assertThat(isDue("unused", NOW)).isTrue();

    reconciler.reconcile("unused");

    assertThat(workersGet("unused")).isEqualTo("old passphrase");
  }

  @Test
  void aFailureGivesWorkersNoPasswordThatTheyHaveNotSeen() throws Rejection {
    upgrade();
    usePassword("new");
    isReachable = false;

    reconciler.reconcile("nas");

    assertThatThrownBy(() -> workersGet("nas")).hasMessageContaining("no key for workers yet");
  }

  @Test
  void aPasswordThatWorkersHaveSeenIsAProblemUntilItIsReplaced() throws Rejection {
    upgrade();
    reconciler.reconcile("nas");
    assertThat(problems()).singleElement().asString().contains("have seen", "--password-secret");

    usePassword("new");
    assertThatThrownBy(() -> workersGet("nas")).hasMessageContaining("no key for workers yet");
    reconciler.reconcile("nas");
    assertThat(workersGet("nas")).isEqualTo("key for new");
    assertThat(problems()).singleElement().asString().contains("Keep the previous password");
    assertThat(isDue("nas", NOW)).isTrue();
    reconciler.reconcile("nas");
    assertThat(calls).containsExactly("reseal");
    assertThat(problems()).isEmpty();
    assertThat(isDue("nas", NOW)).isFalse();

    usePassword("old");
    assertThat(RepositoryPasswords.isExposed(store.state(), stored("nas"))).isTrue();
  }

  @Test
  void anotherRepositoryWithThatPasswordTakesNoClusterBackup() throws Rejection {
    upgrade();
    add("second", "old");
    var update = UpdateClusterRequest.newBuilder();
    update.setVersion(store.state().clusterOrEmpty().getVersion());
    update.getSpecBuilder().getBackupBuilder().setSchedule("@daily").setRepository("second");

    assertThatThrownBy(() -> admit(new Mutation.UpdateCluster(update.build(), NOW)))
        .hasMessageContaining("workers have seen the password of repository second");
  }

  @Test
  void anUncheckedRepositoryIsNotCreatedUnaskedAndKeepsItsPassword() throws Rejection {
    upgrade();
    add("second", "new");

    assertThat(isDue("second", Instant.EPOCH)).isFalse();
    assertThatThrownBy(() -> workersGet("second")).hasMessageContaining("no key for workers yet");
  }

  private void mount(String secret) throws Rejection {
    var request = CreateServiceRequest.newBuilder();
    var spec = request.getSpecBuilder().setName("uses-" + secret);
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("restic");
    container
        .addSecretsBuilder()
        .setSecretId(secret)
        .setSecretName(secret)
        .getFileBuilder()
        .setName("p");
    admit(new Mutation.CreateService(request.build(), spec.getName(), NOW));
  }

  @Test
  void noServiceTakesThePasswordOfClusterBackupsToAWorker() throws Rejection {
    upgrade();
    mount("old");
    usePassword("new");

    assertThatThrownBy(() -> mount("new")).hasMessageContaining("password of repository nas");
    assertThatThrownBy(() -> usePassword("old")).hasMessageContaining("service uses-old");
  }

  @Test
  void aPasswordStaysExposedAfterTheServiceThatHadIt() throws Rejection {
    upgrade();
    add("second", "new");
    commit(
        ChangeSets.update(Kinds.REPOSITORY, stored("second").toBuilder().setResticId("x").build()));
    reconciler.reconcile("second");

    mount("new");
    assertThat(isDue("second", NOW)).isTrue();
    reconciler.reconcile("second");
    commit(ChangeSets.remove(Kinds.SERVICE, "uses-new"));

    assertThat(RepositoryPasswords.isExposed(store.state(), stored("second"))).isTrue();
  }
}
