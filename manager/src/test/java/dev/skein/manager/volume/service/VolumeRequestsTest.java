package dev.skein.manager.volume.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.plan.World;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.backup.RepositoryKeys;
import dev.skein.manager.volume.backup.VolumeBackupService;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.plan.VolumeBackupPlanner;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.manager.volume.state.VolumeRenames;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.BackupVolumeRequest;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.ClusterVolumeQuery;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RenameVolumeRequest;
import dev.skein.proto.v1.RenamedVolume;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.SnapshotList;
import dev.skein.proto.v1.SnapshotQuery;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobQuery;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Backups, restores and renames through the leader's real services, admission and planners. The
/// stack `shop` of the deployer `ann` has its data on node `z`, as has the stack `bank`.
class VolumeRequestsTest {
  private static final Principal ANN =
      Principal.newBuilder()
          .setUser("ann")
          .setRole(UserRole.USER_ROLE_DEPLOYER)
          .addStacks("shop")
          .build();
  private static final Principal BOB = ANN.toBuilder().setUser("bob").build();

  private final World world = VolumeWorld.create("z");
  private final IdSource ids = new IdSource(new SplittableRandom(1));
  private final Map<String, Set<String>> disks = new HashMap<>();
  private final Map<String, String> labels = new HashMap<>();
  private final Set<String> failing = new HashSet<>();
  private final List<VolumeSnapshot> snapshots = new ArrayList<>();
  private final VolumeQueries questions = new VolumeQueries(this::answer, ids);
  private final MutationExecutor mutations =
      new MutationExecutor(
          world.store(), new Admission(List::of, new SecureRandom()), world::now, Runnable::run);
  private final ClusterVolumeService volumes =
      new ClusterVolumeService(world.store(), mutations, questions, Map::of, ids, world::now);
  private final VolumeBackupService backups =
      new VolumeBackupService(
          world.store(), mutations, questions, new UnusedKeys(), "z", ids, world::now);
  private Principal caller = ANN;

  private static final class UnusedKeys implements RepositoryKeys {
    @Override
    public Repository addWorkerKey(ClusterState state, Repository repository, boolean create) {
      throw new UnsupportedOperationException();
    }

    @Override
    public void reseal(ClusterState state, Repository repository) {
      throw new UnsupportedOperationException();
    }
  }

  @BeforeEach
  void deploy() {
    var secret = Config.newBuilder().setId("secret");
    secret.getSpecBuilder().setName("restic").setData(ByteString.copyFromUtf8("hunter2"));
    world.change(ChangeSets.create(Kinds.SECRET, secret.build()));
    var repository = Repository.newBuilder().setId("r");
    repository.getSpecBuilder().setName("nas").setUrl("/mnt/nas").setPasswordSecret("restic");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    addUser(ANN);
    disk("z");
    run("shop", "shop_db", "shop_data");
    run("bank", "bank_db", "bank_data");
    disk("z", "shop_data", "bank_data");
    VolumeWorld.join(world, "a");
    disk("a");
    world.pass(Duration.ofSeconds(1));
  }

  private void addUser(Principal principal) {
    var user = User.newBuilder().setId(ids.next());
    user.getSpecBuilder()
        .setName(principal.getUser())
        .setRole(principal.getRole())
        .addAllStacks(principal.getStacksList());
    world.change(ChangeSets.create(Kinds.USER, user.build()));
  }

  private void run(String stack, String service, String... mounts) {
    var spec = VolumeWorld.stateful(service, mounts).putLabels(Stacks.LABEL, stack);
    spec.getTaskTemplateBuilder().setRuntime("container").getContainerSpecBuilder().setImage("app");
    world.create(spec).work();
  }

  private void disk(String node, String... names) {
    var isNew = disks.put(node, Set.of(names)) == null;
    world.node(
        node,
        it -> {
          if (isNew) {
            it.getDescriptionBuilder()
                .addCapabilitiesBuilder()
                .setName("container")
                .setAvailable(true);
          }
          it.getDescriptionBuilder()
              .getVolumesBuilder()
              .clearWithData()
              .addAllWithData(List.of(names));
          return it;
        });
  }

  private CompletableFuture<Boolean> answer(String node, DispatcherMessage message) {
    var disk = disks.get(node);
    if (disk == null) {
      return CompletableFuture.completedFuture(false);
    }
    var question = message.getVolumeQuestion();
    var answer = VolumeAnswer.newBuilder().setId(question.getId()).addAllSnapshots(snapshots);
    disk.forEach(name -> answer.getInventoryBuilder().addVolumesBuilder().setName(name));
    if (failing.contains(node) && !question.hasInventory()) {
      answer.setError("/mnt/nas is unplugged");
    } else if (question.hasRename()) {
      var rename = question.getRename();
      labels.put(rename.getTo(), rename.getStack());
      disk(
          node,
          disk.stream()
              .map(it -> it.equals(rename.getFrom()) ? rename.getTo() : it)
              .toArray(String[]::new));
    }
    return CompletableFuture.completedFuture(questions.deliver(node, answer.build()));
  }

  private <A> A call(Consumer<StreamObserver<A>> call) {
    var answer = new CompletableFuture<A>();
    var observer =
        new StreamObserver<A>() {
          @Override
          public void onNext(A value) {
            answer.complete(value);
          }

          @Override
          public void onError(Throwable failure) {
            answer.completeExceptionally(failure);
          }

          @Override
          public void onCompleted() {}
        };
    Context.current().withValue(Principals.CURRENT, caller).run(() -> call.accept(observer));
    return answer.join();
  }

  private VolumeJob.Builder draft(String volume) {
    var group = VolumeGroup.of(world.state(), "z", volume);
    return VolumeBackupPlanner.draft(
        world.state(), group, VolumeBackupConfig.newBuilder().setKeepLast(1).build());
  }

  private VolumeSnapshot.Builder snapshot(String id, String volume) {
    world.pass(Duration.ofSeconds(1));
    return draft(volume).getSnapshotsBuilder(0).setId(id).setTime(Times.timestamp(world.now()));
  }

  private void add(VolumeSnapshot.Builder snapshot) {
    snapshots.addFirst(snapshot.build());
  }

  private List<String> listed() {
    SnapshotList list = call(it -> backups.listSnapshots(SnapshotQuery.getDefaultInstance(), it));
    return list.getSnapshotsList().stream().map(VolumeSnapshot::getId).toList();
  }

  private VolumeJobList restore(String text) throws IOException {
    var request = TextFormat.parse(text, RestoreVolumeRequest.class);
    return call(it -> backups.restore(request, it));
  }

  private VolumeJobList backUp(String volume) {
    return call(it -> backups.backup(BackupVolumeRequest.newBuilder().setName(volume).build(), it));
  }

  private VolumeJobList jobs(String id) {
    return call(it -> volumes.listJobs(VolumeJobQuery.newBuilder().setId(id).build(), it));
  }

  private RenamedVolume rename(String from, String to) {
    return call(it ->
        volumes.rename(RenameVolumeRequest.newBuilder().setName(from).setNewName(to).build(), it));
  }

  private void stop(String service) {
    world.scale(service, 0).work().passWorking(Duration.ofMinutes(1));
  }

  @Test
  void aDeployerSeesOnlyTheSnapshotsOfTheirStacksInThisCluster() {
    add(snapshot("own", "shop_data"));
    add(snapshot("of-0.9.0", "shop_data").clearStack().clearDeployerIds());
    add(snapshot("bank", "bank_data"));
    add(snapshot("bank-0.9.0", "bank_data").clearStack());
    add(snapshot("other-cluster", "shop_data").setSwarm("other"));
    add(snapshot("overlapping", "shop_data").setStack("shop_db"));
    add(snapshot("bind", "shop_data").clearStack().clearClaims());

    assertThat(listed()).containsExactly("of-0.9.0", "own");
    caller = Principals.LEADER;
    assertThat(listed()).hasSize(7);
  }

  @Test
  void aReusedStackNameGivesTheNextTeamNeitherTheSnapshotsNorTheirRetention() {
    add(snapshot("earlier", "shop_data"));
    add(snapshot("earlier-0.9.0", "shop_data").clearStack().clearDeployerIds());
    var end = world.now();
    world.removeService("shop_db").work().passWorking(Duration.ofMinutes(1));
    disk("z", "bank_data");
    world
        .state()
        .objects(Kinds.OWNERSHIP)
        .values()
        .forEach(
            it -> world.change(ChangeSets.remove(Kinds.OWNERSHIP, it.getId(), it.getVersion())));
    addUser(BOB);
    disks.remove("a");
    world.removeNode("a");
    run("shop", "shop_db", "shop_data");
    add(snapshot("later", "shop_data"));

    assertThat(listed()).containsExactly("later", "earlier");
    caller = BOB;
    assertThat(listed()).containsExactly("later");
    assertThat(Times.instant(draft("shop_data").getRetentionSince()))
        .isAfter(end)
        .isBefore(world.now());
    world.node("z", it -> it.setDescription(it.getDescription().toBuilder().setFeatureLevel(13)));
    assertThat(draft("shop_data").getBackup().getKeepLast()).isZero();
  }

  @Test
  void aDeployerRestoresOnlyFromAndToTheirOwnVolumes() throws IOException {
    add(snapshot("own", "shop_data"));
    add(snapshot("bank", "bank_data"));
    add(snapshot("other-cluster", "shop_data").setSwarm("other"));
    Map.of(
            "name: 'bank_data' as: 'shop_copy'", "none of your stacks",
            "name: 'shop_data' as: 'bank_data' overwrite: true", "none of your stacks",
            "name: 'shop_data' as: 'bank_db.1.anonymous-0123456789ab'", "none of your stacks",
            "name: 'shop_data' snapshot: 'bank' overwrite: true", "has no snapshot",
            "name: 'shop_data' snapshot: 'other-cluster' overwrite: true", "has no snapshot",
            "name: 'shop_data' paths: '../x' overwrite: true", "invalid path",
            "name: 'shop_data' to: 'a' overwrite: true", "only an admin may move")
        .forEach((request, reason) ->
            assertThatThrownBy(() -> restore(request)).hasMessageContaining(reason));

    var restored = restore("name: 'shop_data' overwrite: true dry_run: true");
    assertThat(restored.getJobs(0).getJob().getSnapshots(0).getId()).isEqualTo("own");
    assertThat(restored.getWarningsList()).isEmpty();

    disks.remove("z");
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work();
    var lost = restore("all_lost: true");
    assertThat(lost.getJobsList())
        .flatMap(it -> it.getJob().getVolumesList())
        .containsExactly("shop_data");
    assertThat(lost.toString()).doesNotContain("bank");
  }

  @Test
  void aDeployerBacksUpAndFollowsOnlyTheirOwnVolumes() {
    assertThatThrownBy(() -> backUp("bank_data")).hasMessageContaining("none of your stacks");
    caller = Principals.LEADER;
    var foreign = backUp("bank_data").getJobs(0).getJob().getId();
    caller = ANN;
    var own = backUp("shop_data").getJobs(0).getJob();
    var failed =
        VolumeJobs.failed(
            VolumeWorld.job(world, own.getId()), "no /mnt/nas for hunter2", world.now());
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, failed));

    assertThat(jobs("").getJobsList())
        .map(it -> it.getJob().getMessage())
        .containsExactly("no <hidden> for <hidden>");
    assertThatThrownBy(() -> jobs(foreign)).hasMessageContaining("not found");
    assertThatThrownBy(() ->
            this.<VolumeJobList>call(
                it -> volumes.cancelJob(VolumeJobQuery.newBuilder().setId(foreign).build(), it)))
        .hasMessageContaining("not found");
    failing.addAll(List.of("a", "z"));
    assertThatThrownBy(this::listed)
        .hasMessageContaining("can't be opened")
        .hasMessageNotContaining("/mnt/nas");
  }

  @Test
  void aDeployerDoesNotFreezeOrStopAnotherStackThroughASharedVolume() {
    add(snapshot("own", "shop_data"));
    run("bank", "bank_reader", "shop_data");

    assertThatThrownBy(() -> backUp("shop_data")).hasMessageContaining("outside your stacks");
    assertThatThrownBy(() -> restore("name: 'shop_data' overwrite: true"))
        .hasMessageContaining("outside your stacks");
    assertThatThrownBy(() -> rename("shop_data", "shop_new"))
        .hasMessageContaining("outside your stacks");
  }

  @Test
  void aServiceWaitsForTheNewNameOfItsVolumeAndThenFindsItsData() {
    assertThatThrownBy(() -> rename("shop_data", "shop_pg"))
        .hasMessageContaining("skein service stop shop_db");
    stop("shop_db");

    assertThat(rename("shop_data", "shop_pg").getWaitingServicesList()).containsExactly("shop_db");

    assertThat(disks.get("z")).containsExactlyInAnyOrder("shop_pg", "bank_data");
    var record = world.state().objects(Kinds.OWNERSHIP).get(Owners.VOLUME + "shop_pg");
    assertThat(Objects.requireNonNull(record).getProvisional()).isFalse();
    world.scale("shop_db", 1).work();
    assertThat(world.running("shop_db")).isEmpty();
    assertThat(world.slot("shop_db", 1).getStatus().toString()).contains("was renamed to shop_pg");
    var before = world.state();
    mount("shop_pg");
    assertThat(ChangeReview.of(before, world.state())).isEmpty();
    world.passWorking(Duration.ofMinutes(1));
    assertThat(world.running("shop_db")).map(Task::getNodeId).containsExactly("z");

    // A rollback brings the old name back.
    mount("shop_data");
    world.passWorking(Duration.ofMinutes(1));
    assertThat(world.running("shop_db"))
        .noneMatch(it -> it.getSpecVersion() == world.service("shop_db").getSpecVersion());
    stop("shop_db");
    var _ = rename("shop_pg", "shop_data");
    world.scale("shop_db", 1).work();
    assertThat(world.running("shop_db")).map(Task::getNodeId).containsExactly("z");
  }

  @Test
  void aDeployerListsOnlyTheVolumesThatTheyMayBackUp() {
    ClusterVolumeList list = call(it -> volumes.list(ClusterVolumeQuery.getDefaultInstance(), it));

    assertThat(list.getVolumesList()).map(ClusterVolume::getName).containsExactly("shop_data");
    assertThat(list.toString()).doesNotContain("bank");
  }

  @Test
  void aLostNodeIsRestoredFromTheBackupBeforeARename() throws IOException {
    add(snapshot("before", "shop_data"));
    stop("shop_db");
    var _ = rename("shop_data", "shop_pg");
    mount("shop_pg");
    world.scale("shop_db", 1).work();
    disks.remove("z");
    world.nodeState("z", NodeState.NODE_STATE_DOWN).work();

    var restored = restore("all_lost: true");

    assertThat(restored.getProblemsList()).isEmpty();
    var job = restored.getJobs(0).getJob();
    assertThat(job.getVolumesList()).containsExactly("shop_pg");
    assertThat(job.getSnapshotsList())
        .map(it -> it.getId() + " " + it.getVolume())
        .containsExactly("before shop_pg");
  }

  @Test
  void aVolumeTakesItsSecretsAndItsLabelToAStackThatIsNotDeployedYet() {
    caller = Principals.LEADER;
    generate("bank_password", "bank");
    generate("shop_password", "shop");
    world.removeService("bank_db").work().passWorking(Duration.ofMinutes(1));

    var _ = rename("bank_data", "bank_pg");
    var _ = rename("bank_pg", "the_news_pg");

    assertThat(labels).isEqualTo(Map.of("bank_pg", "bank", "the_news_pg", "the_news"));
    assertThat(world.state().objects(Kinds.SECRET).values())
        .filteredOn(it -> it.getRenamedVolumesList().contains("the_news_pg"))
        .map(Config::getId)
        .containsExactly("bank_password");
  }

  @Test
  void aRestoreWarnsOfAGeneratedSecretThatIsNewerThanTheSnapshot() throws IOException {
    add(snapshot("older", "shop_data"));
    world.pass(Duration.ofSeconds(1));
    generate("shop_password", "shop");
    world.update(
        "shop_db",
        spec -> {
          var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
          var secret = container.addSecretsBuilder().setSecretName("shop_password");
          secret.setSecretId("shop_password").getFileBuilder().setName("password");
          return spec;
        });
    world.passWorking(Duration.ofMinutes(1));
    var request = "name: 'shop_data' overwrite: true dry_run: true";

    assertThat(restore(request).getWarningsList())
        .singleElement()
        .asString()
        .contains("generated secret shop_password is newer");
    add(snapshot("newer", "shop_data"));
    assertThat(restore(request).getWarningsList()).isEmpty();
  }

  @Test
  void aRenameEndsTheStandbyAndNoCheckpointBringsTheOldNameBack() {
    world.update("shop_db", spec -> spec.setStandby(StandbyConfig.getDefaultInstance())).work();
    assertThat(VolumeStandbys.of(world.state(), "z", "shop_data")).hasSize(1);
    var checkpoint =
        VolumeCheckpoint.newBuilder().setId("c").setNodeId("z").addVolumes("shop_data");
    checkpoint.addAllClaims(VolumeGroup.of(world.state(), "z", "shop_data").claims());
    stop("shop_db");

    var _ = rename("shop_data", "shop_pg");
    mount("shop_pg");
    world.scale("shop_db", 1).work().passWorking(Duration.ofMinutes(1));

    assertThat(VolumeStandbys.of(world.state(), "z", "shop_data")).isEmpty();
    assertThat(VolumeStandbys.of(world.state(), "z", "shop_pg")).hasSize(1);
    var rules = new CheckpointRules(world.state(), world.now());
    assertThatThrownBy(() -> rules.revert("job", checkpoint.build()))
        .hasMessageContaining("skein volume rename shop_pg shop_data");
  }

  private void generate(String name, String stack) {
    var secret = Config.newBuilder().setId(name);
    secret.getSpecBuilder().setName(name).setGenerate(true).putLabels(Stacks.LABEL, stack);
    secret.getSpecBuilder().setData(ByteString.copyFromUtf8("value"));
    world.change(ChangeSets.create(Kinds.SECRET, secret.build()));
  }

  private void mount(String volume) {
    world.update(
        "shop_db",
        spec -> {
          spec.getTaskTemplateBuilder()
              .getContainerSpecBuilder()
              .getMountsBuilder(0)
              .setSource(volume);
          return spec;
        });
  }

  @Test
  void aRenameThatOneNodeFailsBlocksBothNamesUntilItIsRepeated() {
    stop("shop_db");
    disk("a", "shop_data");
    failing.add("z");
    assertThatThrownBy(() -> rename("shop_data", "shop_pg"))
        .hasMessageContaining("repeat the command");
    mount("shop_pg");
    world.scale("shop_db", 1).work();
    assertThat(world.running("shop_db")).isEmpty();

    failing.clear();
    assertThat(rename("shop_data", "shop_pg").getNodesList()).containsExactlyInAnyOrder("a", "z");
    assertThat(world.work().running("shop_db")).map(Task::getNodeId).containsExactly("z");
  }

  @Test
  void aRefusedRenameChangesNothing() {
    stop("shop_db");
    disk("a", "shop_taken");
    assertThatThrownBy(() -> rename("shop_data", "shop_taken"))
        .hasMessageContaining("node a already has");
    assertThatThrownBy(() -> rename("shop_data", "bank_new"))
        .hasMessageContaining("none of your stacks");
    assertThatThrownBy(() -> rename("bank_data", "shop_new"))
        .hasMessageContaining("none of your stacks");
    assertThatThrownBy(() -> rename("shop_none", "shop_new")).hasMessageContaining("not found");
    assertThatThrownBy(() -> rename("shop_data", "../x"))
        .hasMessageContaining("invalid volume name");
    disk("a", "shop_data");
    world.node("a", it -> it.setDescription(it.getDescription().toBuilder().setFeatureLevel(13)));
    assertThatThrownBy(() -> rename("shop_data", "shop_new"))
        .hasMessageContaining("upgrade it first");
    disks.remove("a");
    assertThatThrownBy(() -> rename("shop_data", "shop_new"))
        .hasMessageContaining("does not respond");

    assertThat(disks.get("z")).contains("shop_data");
    assertThat(VolumeRenames.all(world.state())).isEmpty();
  }
}
