package dev.skein.manager.volume.service;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Empty;
import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.ClusterVolumeQuery;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.FailoverVolumeRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeVolumeRef;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobQuery;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import io.grpc.Context;
import io.grpc.stub.StreamObserver;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Node n1 has the volume `data` of replica `db.1`. Node n2 is empty.
class ClusterVolumeServiceTest {
  private static final Instant NOW = Instant.parse("2026-01-01T00:00:00Z");

  private final InMemoryStore store = new InMemoryStore();
  private final IdSource ids = new IdSource(new SplittableRandom(1));
  private final Map<String, VolumeInventory.Builder> disks = new HashMap<>();
  private final VolumeQueries questions = new VolumeQueries(this::answer, ids);
  private final ClusterVolumeService service =
      new ClusterVolumeService(
          store,
          new MutationExecutor(
              store, new Admission(List::of, new SecureRandom()), () -> NOW, Runnable::run),
          questions,
          Map::of,
          ids,
          () -> NOW);
  private final List<String> removed = new ArrayList<>();
  private Principal caller = Principals.LEADER;

  private CompletableFuture<Boolean> answer(String node, DispatcherMessage message) {
    var disk = disks.get(node);
    if (message.getVolumeQuestion().hasRemove()) {
      removed.add(node + "/" + message.getVolumeQuestion().getRemove());
    }
    var answer = VolumeAnswer.newBuilder().setId(message.getVolumeQuestion().getId());
    return CompletableFuture.completedFuture(
        disk != null && questions.deliver(node, answer.setInventory(disk).build()));
  }

  @BeforeEach
  void cluster() {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    commit(ChangeSets.create(cluster.build()));
    for (var id : List.of("n1", "n2")) {
      var node = Node.newBuilder().setId(id);
      node.getStatusBuilder().setState(NodeState.NODE_STATE_READY);
      node.getSpecBuilder().setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE);
      node.getDescriptionBuilder().setHostname(id).setFeatureLevel(FeatureLevels.PROGRAM);
      commit(ChangeSets.create(node.build()));
      disks.put(id, VolumeInventory.newBuilder().setFreeBytes(1 << 30).setFreeFiles(1_000));
    }
    var db = Service.newBuilder().setId("s").setSpecVersion(1);
    db.getSpecBuilder().setName("db");
    commit(ChangeSets.create(db.build()));
    claim("db", "data");
    volume("n1", "data");
  }

  private void commit(Change change) {
    store.commit(ChangeSets.of(NOW, change));
  }

  private void change(String id, Consumer<Node.Builder> edit) {
    var node = requireNonNull(store.state().node(id)).toBuilder();
    edit.accept(node);
    commit(ChangeSets.update(node.build()));
  }

  private void claim(String name, String volume) {
    change(
        "n1", node -> node.addVolumeClaimsBuilder().setService(name).setVolume(volume).addSlots(1));
  }

  private VolumeInventory.Builder disk(String node) {
    return requireNonNull(disks.get(node));
  }

  private StoredVolume.Builder volume(String node, String name) {
    return disk(node).addVolumesBuilder().setName(name).setBytes(100 << 20).setFiles(100);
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

  private static MoveVolumeRequest.Builder request() {
    return MoveVolumeRequest.newBuilder().setName("data").setTo("n2");
  }

  private VolumeJobList move(MoveVolumeRequest.Builder request) {
    return call(observer -> service.move(request.build(), observer));
  }

  private void refused(MoveVolumeRequest.Builder request, String reason) {
    var index = store.state().index();
    assertThatThrownBy(() -> move(request)).hasMessageContaining(reason);
    assertThat(store.state().index()).isEqualTo(index);
  }

  private VolumeJobList jobs() {
    return call(observer -> service.listJobs(VolumeJobQuery.getDefaultInstance(), observer));
  }

  private List<String> rows() {
    ClusterVolumeList list =
        call(observer -> service.list(ClusterVolumeQuery.getDefaultInstance(), observer));
    return Stream.concat(
            list.getWarningsList().stream(),
            list.getVolumesList().stream()
                .map(row ->
                    "%s %s %d %s %s%s"
                        .formatted(
                            row.getName(),
                            row.getNode(),
                            row.getBytes() >> 20,
                            row.getReplicasList(),
                            row.getStatus(),
                            row.getRetired().getId())
                        .strip()))
        .toList();
  }

  @Test
  void aMoveBecomesAJobThatCanBeCancelled() {
    assertThat(move(request().setDryRun(true)).getWarningsList()).isEmpty();
    assertThat(jobs().getJobsList()).isEmpty();

    var id = move(request()).getJobs(0).getJob().getId();

    var job = jobs().getJobs(0).getJob();
    assertThat(job.getBytes()).isEqualTo(100 << 20);
    assertThat(Times.duration(job.getKeepOld())).hasHours(24);
    assertThat(rows()).containsExactly("data n1 100 [db.1] moving to n2");
    refused(request(), "(job " + id + ") has not ended");
    change("n2", node -> node.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN));
    assertThat(jobs().getJobs(0).getProgress().getActivity())
        .isEqualTo("waiting for node n2, which is down");

    var query = VolumeJobQuery.newBuilder().setId(id.substring(0, 4)).build();
    VolumeJobList cancelled = call(observer -> service.cancelJob(query, observer));
    assertThat(cancelled.getJobs(0).getJob().getPhase())
        .isEqualTo(VolumeJobPhase.VOLUME_JOB_PHASE_FAILED);
  }

  @Test
  void whatMovesAlongIsNamedAndCounted() {
    claim("gone", "data");
    claim("gone", "logs");
    refused(request(), "also need volume logs, which node n1 lacks");
    volume("n1", "logs");

    var answer = move(request());

    assertThat(answer.getJobs(0).getJob().getBytes()).isEqualTo(200 << 20);
    assertThat(String.join("\n", answer.getWarningsList())).contains(": logs", ": db.1, gone.1");
  }

  @Test
  void aWrongRequestIsRefused() {
    refused(request().setName("nothing"), "volume nothing not found on any node");
    refused(request().setFrom("n2"), "volume data not found on node n2");
    refused(request().setTo("n9"), "node n9 not found");
    refused(request().setTo("n1"), "volume data is on node n1 already");
    refused(request().setBytesPerSecond(50), "give a unit");
    refused(request().setKeepOld(Times.proto(Duration.ofDays(366))), "0 to 365 days");
  }

  @Test
  void aCopyMakesNoSecondVolumeWhileTheNodeOfTheFirstIsSilent() throws Exception {
    change("n1", node -> node.getDescriptionBuilder().getVolumesBuilder().addWithData("seeds"));
    disks.remove("n1");
    var selector = new CopyNodeSelector(questions);
    var copy = CopyRequest.newBuilder().setVolume("seeds").setInward(true);

    assertThatThrownBy(() -> selector.locate(store.state(), caller, copy.build()))
        .hasMessageContainingAll("volume seeds is on node n1", "--node");
    assertThat(selector.locate(store.state(), caller, copy.setNode("n2").build()).getNode())
        .isEqualTo("n2");
  }

  @Test
  void aVolumeOfTheTargetIsNeverOverwritten() {
    volume("n2", "data");

    refused(request(), "the nodes n1, n2 each have a volume data: choose one with --from");
    refused(request().setFrom("n1"), "skein volume rm --node self data");
  }

  @Test
  void theTargetNeedsRoomWithAReserve() {
    disk("n2").setFreeBytes(109 << 20);
    refused(request(), "needs 110 MiB, with a reserve of 10%, and 109 MiB are free");
    disk("n2").setFreeBytes(110 << 20).setFreeFiles(109);
    refused(request(), "needs 110 inodes");
  }

  @Test
  void anUnfitVolumeOrNodeIsRefused() {
    var data = disk("n1").getVolumesBuilder(0);
    data.addContainers("once");
    refused(request(), "container once on node n1 uses volume data");
    data.setExternal(true);
    refused(request(), "has driver options");
    disks.remove("n2");
    refused(request(), "node n2: it is down");
    change(
        "n2",
        node -> node.getSpecBuilder().setAvailability(NodeAvailability.NODE_AVAILABILITY_PAUSE));
    refused(request(), "node n2 is paused or drained");
  }

  @Test
  void aSilentNodesVolumesAreKnownByItsClaims() {
    disks.remove("n1");
    volume("n2", "data");
    disk("n2").addRetiredBuilder().setName("data").setId("old");

    assertThat(rows())
        .containsExactly(
            "volumes may be missing of node n1: it is down, or has no session with the leader",
            "data n1 -1 [db.1] node does not answer",
            "data n2 100 []",
            "data n2 -1 [] old");
    refused(request(), "choose one with --from");
  }

  @Test
  void aViewerSeesNeitherABackupsCommandNorItsOutput() {
    var job = VolumeJob.newBuilder().setId("j").setType(VolumeJobType.VOLUME_JOB_TYPE_BACKUP);
    job.setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_FAILED).setMessage("wrong password sesame");
    job.setSourceNodeId("n1").addVolumes("data").getBackupBuilder().addCommand("sesame");
    job.addClaimsBuilder().setService("db").setVolume("data").addSlots(1);
    commit(ChangeSets.create(Kinds.VOLUME_JOB, job.build()));
    assertThat(jobs().toString()).contains("sesame");

    caller = Principal.newBuilder().setRole(UserRole.USER_ROLE_VIEWER).build();

    ClusterVolumeList list =
        call(observer -> service.list(ClusterVolumeQuery.getDefaultInstance(), observer));
    assertThat(list.getVolumes(0).getBackupProblem()).startsWith("failed").doesNotContain("sesame");
    assertThat(jobs().toString()).contains("FAILED").doesNotContain("sesame");
    refused(request(), "needs the role admin");
  }

  @Test
  void otherMovesToTheTargetTakeRoom() {
    disk("n2").setFreeBytes(200 << 20);
    volume("n1", "logs");
    var _ = move(request().setName("logs"));
    refused(
        request(), "needs 110 MiB, with a reserve of 10%, and 100 MiB are free once other jobs");
  }

  /// Node n2 has a standby whose latest round, if any, is 40 s old.
  private void standby(int rounds) {
    var job = VolumeJob.newBuilder().setId("standby").addVolumes("data");
    job.setType(VolumeJobType.VOLUME_JOB_TYPE_STANDBY).setSourceNodeId("n1").setTargetNodeId("n2");
    job.setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING);
    if (rounds > 0) {
      job.getRoundBuilder().setNumber(rounds).setInstant(Times.timestamp(NOW.minusSeconds(40)));
    }
    commit(ChangeSets.create(Kinds.VOLUME_JOB, job.build()));
  }

  private VolumeJobList failover(boolean dryRun) {
    var request = FailoverVolumeRequest.newBuilder().setName("data").setDryRun(dryRun).build();
    return call(observer -> service.failover(request, observer));
  }

  @Test
  void aMoveToACompleteStandbyNeedsNoRoomForAnotherCopy() {
    standby(1);
    disk("n2").setFreeBytes(1 << 20);
    assertThat(move(request()).getJobs(0).getJob().getStandbyId()).isEqualTo("standby");
  }

  @Test
  void aMoveToAnIncompleteStandbyNeedsRoom() {
    standby(0);
    disk("n2").setFreeBytes(1 << 20);
    refused(request(), "has no room");
  }

  @Test
  void anAdminsFailoverSaysTheAgeAndBeginsOnce() {
    standby(1);
    assertThatThrownBy(() -> failover(false)).hasMessageContaining("is not down");
    change("n1", node -> node.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN));
    var index = store.state().index();
    assertThat(Times.duration(failover(true).getJobs(0).getRoundAge())).hasSeconds(40);
    caller = Principal.newBuilder().setUser("ada").setRole(UserRole.USER_ROLE_DEPLOYER).build();
    assertThatThrownBy(() -> failover(false)).hasMessageContaining("needs the role admin");
    assertThat(store.state().index()).isEqualTo(index);

    caller = Principals.LEADER;
    var id = failover(false).getJobs(0).getJob().getId();

    var job = requireNonNull(store.state().objects(Kinds.VOLUME_JOB).get(id));
    assertThat(job.getStandbyId()).isEqualTo("standby");
    assertThat(job.getSourceLost()).isTrue();
    assertThatThrownBy(() -> failover(false)).hasMessageContaining("is under way");
  }

  private void remove(NodeVolumeRef.Builder ref) {
    this.<Empty>call(observer -> service.remove(ref.build(), observer));
  }

  @Test
  void anAdminRemovesAVolumeOfAnyNodeUnlessAServiceNeedsIt() {
    var db = requireNonNull(store.state().service("s")).toBuilder();
    var container = db.getSpecBuilder().getTaskTemplateBuilder().getContainerSpecBuilder();
    container.addMountsBuilder().setType(MountType.MOUNT_TYPE_VOLUME).setSource("data");
    commit(ChangeSets.update(db.build()));
    var ref = NodeVolumeRef.newBuilder().setNode("n1").setName("data");

    assertThatThrownBy(() -> remove(ref)).hasMessageContaining("--ignore-services --node n1 data");
    assertThatThrownBy(() -> remove(ref.clone().setNode("n2"))).hasMessageContaining("no such");
    remove(ref.clone().setNode("n2").setForce(true));
    caller = Principal.newBuilder().setUser("ci").setRole(UserRole.USER_ROLE_DEPLOYER).build();
    assertThatThrownBy(() -> remove(ref.setIgnoreServices(true))).hasMessageContaining("admin");
    assertThat(removed).isEmpty();

    caller = Principals.LEADER;
    remove(ref);
    assertThat(removed).containsExactly("n1/data");
  }
}
