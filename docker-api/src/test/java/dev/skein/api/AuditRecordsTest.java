package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Wait;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AlertTestResult;
import dev.skein.proto.v1.AlertTestResults;
import dev.skein.proto.v1.AlertsGrpc;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterVolumesGrpc;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.RearrangeResponse;
import dev.skein.proto.v1.RearrangementState;
import dev.skein.proto.v1.Reboot;
import dev.skein.proto.v1.RebootResponse;
import dev.skein.proto.v1.RebootState;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StopStartResponse;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.UpgradesGrpc;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.VolumeBackupsGrpc;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobCode;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import io.grpc.BindableService;
import io.grpc.MethodDescriptor;
import io.grpc.ServerServiceDefinition;
import io.grpc.ServiceDescriptor;
import io.grpc.stub.ServerCalls;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The outcomes and names in the audit log, with a leader that gives prepared responses.
class AuditRecordsTest {
  private static final String W1 = "a1".repeat(12);
  private static final String W2 = "b2".repeat(12);
  private static final String JOB = "c3".repeat(12);
  private static final String TOKEN = "d4".repeat(12);
  private static final String ALICE = "e5".repeat(12);
  private static final String TASK = "f6".repeat(12);

  private final InMemoryStore store = new InMemoryStore();
  private final Cluster.Builder cluster =
      Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM);
  private volatile List<Message> responses = List.of();
  private ApiFixture api;

  @BeforeEach
  void start() throws IOException {
    api =
        ApiFixture.over(
            Stream.of(
                    AlertsGrpc.getServiceDescriptor(),
                    ClusterVolumesGrpc.getServiceDescriptor(),
                    ControlGrpc.getServiceDescriptor(),
                    UpgradesGrpc.getServiceDescriptor(),
                    VolumeBackupsGrpc.getServiceDescriptor())
                .map(this::prepared)
                .toArray(BindableService[]::new));
    api.node.store = store;
    api.node.becomeManager();
    var web = Service.newBuilder().setId("web");
    web.getSpecBuilder().setName("shop_web").putLabels(Tenant.LABEL, "shop");
    commit(
        ChangeSets.create(cluster.build()),
        ChangeSets.create(node(W1, "w1")),
        ChangeSets.create(node(W2, "w2")),
        ChangeSets.create(web.build()));
  }

  @AfterEach
  void stop() throws IOException {
    api.close();
  }

  @ParameterizedTest
  @CsvSource({
    "VOLUME_JOB_PHASE_DONE, VOLUME_JOB_CODE_UNSPECIFIED, done",
    "VOLUME_JOB_PHASE_FAILED, VOLUME_JOB_CODE_UNSPECIFIED, failed: job failed",
    "VOLUME_JOB_PHASE_FAILED, VOLUME_JOB_CODE_CANCELLED, failed: cancelled"
  })
  void aBackupHasBegunUntilItsJobEnds(VolumeJobPhase phase, VolumeJobCode code, String outcome)
      throws IOException {
    var job = startJob();
    post("/skein/v1/volumes/data/backup", "{}");
    assertThat(outcomes()).containsExactly("volume.backup data begun");

    put(Kinds.VOLUME_JOB, job.setPhase(phase).setMessageCode(code).setMessage("hunter2").build());
    awaitOutcomes("volume.backup data begun", "volume.backup data " + outcome);
    var end = api.monitor.records.getLast();
    assertThat(end.toBuilder().clearOutcome().clearReason().build())
        .isEqualTo(api.monitor.records.getFirst().toBuilder().clearOutcome().build());
    assertThat(end.getDetailsList()).contains("Job=" + JOB);
  }

  @Test
  void aJobThatDisappearsHasAnUnknownOutcome() throws IOException {
    var _ = startJob();
    post("/skein/v1/volumes/data/backup", "{}");
    commit(ChangeSets.remove(Kinds.VOLUME_JOB, JOB));
    awaitOutcomes("volume.backup data begun", "volume.backup data unknown: no result");
  }

  @Test
  void cancellingAJobIsDoneAndNamesItsVolume() throws IOException {
    var _ = startJob();
    post("/skein/v1/volume-jobs/" + JOB + "/cancel", "");
    assertThat(outcomes()).containsExactly("volume-job.cancel data done");
  }

  @ParameterizedTest
  @CsvSource({
    "stacks/shop/deploy, DEPLOYMENT_STATE_DEPLOYED, stack.deploy shop, done",
    "stacks/shop/deploy, DEPLOYMENT_STATE_FAILED, stack.deploy shop, failed: deployment failed",
    "stacks/shop/rollback, DEPLOYMENT_STATE_SUPERSEDED, stack.rollback shop, failed: superseded",
    "services/web/edit, DEPLOYMENT_STATE_FAILED, service.edit shop_web, failed: deployment failed"
  })
  void aDeploymentHasBegunUntilItsRevisionEnds(
      String path, DeploymentState state, String subject, String outcome) throws IOException {
    put(Kinds.STACK, stack(DeploymentState.DEPLOYMENT_STATE_DEPLOYING));
    respond(DeployStackResponse.newBuilder().setRevision(2).setIndex(store.state().index()));
    post("/skein/v1/" + path, "{}");
    assertThat(outcomes()).containsExactly(subject + " begun");

    put(Kinds.STACK, stack(state));
    awaitOutcomes(subject + " begun", subject + " " + outcome);
  }

  @Test
  void anUnchangedDeploymentHasOneRecord() throws IOException {
    put(Kinds.STACK, stack(DeploymentState.DEPLOYMENT_STATE_DEPLOYED));
    respond(DeployStackResponse.newBuilder().setRevision(2));
    post("/skein/v1/stacks/shop/deploy", "{}");
    assertThat(outcomes()).containsExactly("stack.deploy shop done");
  }

  @Test
  void aRebootAndARebalanceHaveBegunUntilTheyEnd() throws IOException {
    cluster.getRebootBuilder().setId("r").setState(RebootState.REBOOT_STATE_DRAINING);
    cluster
        .getRearrangementBuilder()
        .setId("m")
        .setState(RearrangementState.REARRANGEMENT_STATE_MOVING);
    put(Kinds.CLUSTER, cluster.build());
    respond(
        RebootResponse.newBuilder().setReboot(Reboot.newBuilder().setId("r")),
        RearrangeResponse.newBuilder().setId("m"));
    post("/skein/v1/swarm/reboot", "{\"Nodes\": [\"" + W1 + "\"]}");
    post("/skein/v1/swarm/rebalance", "");
    post("/skein/v1/swarm/reboot", "{\"Stop\": true}");
    assertThat(api.monitor.records.getFirst().getDetailsList()).contains("Nodes=w1");

    cluster.getRebootBuilder().setState(RebootState.REBOOT_STATE_FAILED);
    cluster.getRearrangementBuilder().setState(RearrangementState.REARRANGEMENT_STATE_COMPLETED);
    put(Kinds.CLUSTER, cluster.build());
    awaitOutcomes(
        "node.reboot begun",
        "swarm.rebalance begun",
        "node.reboot done",
        "node.reboot failed: reboot failed",
        "swarm.rebalance done");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          volumes/restore        | {"Name": "data", "DryRun": true}
          volumes/data/move      | {"DryRun": true}
          volumes/data/failover  | {"DryRun": true}
          volumes/data/revert    | {"DryRun": true}
          tasks/erp/migrate      | {"DryRun": true}
          stacks/shop/deploy     | {"DryRun": true}
          stacks/shop/rollback   | {"DryRun": true}
          stacks/shop/compose    | {"File": "{}"}
          services/web/edit      | {"DryRun": true}
          secrets/key/edit       | {"DryRun": true}
          swarm/reboot           | {"DryRun": true}
          swarm/rebalance?dryRun=1 | ''
          """)
  void aDryRunIsPreviewed(String path, String body) throws IOException {
    post("/skein/v1/" + path, body);
    assertThat(outcomes()).singleElement().asString().endsWith(" previewed");
  }

  @Test
  void aChangeCannotPoseAsADryRun() throws IOException {
    post("/skein/v1/alerts/mute?dryRun=1", "{}");
    assertThat(outcomes()).containsExactly("alert.mute done");
    assertThat(api.monitor.records.getFirst().getDetailsList()).doesNotContain("dryRun=1");
  }

  @Test
  void aFailureInsideASuccessfulResponseIsAFailure() throws IOException {
    var start = StopStartResponse.newBuilder();
    start.addServicesBuilder().setState(StackServiceState.STACK_SERVICE_STATE_FAILED);
    respond(
        AlertTestResults.newBuilder()
            .addResults(AlertTestResult.newBuilder().setChannel("chat"))
            .addResults(AlertTestResult.newBuilder().setChannel("ops").setError("HTTP 500")),
        Repository.newBuilder().setCheckError("a pack is missing"),
        VolumeJobList.newBuilder().addProblems("db must keep waiting"),
        start);
    post("/skein/v1/alerts/test", "{}");
    post("/skein/v1/repositories/nas/check", "");
    post("/skein/v1/volumes/restore", "{\"AllLost\": true}");
    post("/skein/v1/stacks/shop/start", "{}");

    assertThat(outcomes())
        .containsExactly(
            "alert.test failed: not sent",
            "repository.check nas failed: check failed",
            "volume.restore failed: incomplete",
            "stack.start shop failed: service failed");
    assertThat(api.monitor.records.getFirst().getDetailsList())
        .containsExactly("Sent=chat", "NotSent=ops");
  }

  @Test
  void aStreamThatEndsWithAnErrorHasFailed() throws IOException {
    post("/skein/v1/swarm/recover", "{\"Source\": {\"URL\": \"/srv/backups\"}}");
    awaitOutcomes("swarm.recover begun", "swarm.recover failed: error");
  }

  @Test
  void aStreamThatCompletesIsDone() throws IOException {
    post("/skein/v1/swarm/backup", "{\"Passphrase\": \"%s\"}".formatted("YWJj".repeat(8)));
    awaitOutcomes("swarm.backup begun", "swarm.backup done");
  }

  @Test
  void aMoveNamesItsNodesWhetherOrNotTheRequestDoes() throws IOException {
    var _ = startJob();
    post("/skein/v1/volumes/data/move", "{\"From\": \"%s\", \"To\": \"%s\"}".formatted(W1, W2));
    post("/skein/v1/volumes/data/move", "{}");
    assertThat(api.monitor.records)
        .hasSize(2)
        .allSatisfy(record ->
            assertThat(record.getDetailsList()).containsExactly("From=w1", "To=w2", "Job=" + JOB));
  }

  @Test
  void aRecordHasTheNameOfWhatTheRequestCallsByItsId() throws IOException {
    var alice = User.newBuilder().setId(ALICE);
    alice.getSpecBuilder().setName("alice");
    put(Kinds.USER, alice.build());
    put(Kinds.TOKEN, Token.newBuilder().setId(TOKEN).setUserId(ALICE).setUser("alice").build());
    var task = Task.newBuilder().setId(TASK).setServiceId("web").setSlot(2);
    put(Kinds.TASK, task.setDesiredState(TaskState.TASK_STATE_RUNNING).build());

    try (var client = api.connect()) {
      client.request("DELETE", "/skein/v1/tokens/" + TOKEN.substring(0, 5), "");
      client.request("POST", "/skein/v1/tokens", "{\"User\": \"" + ALICE + "\"}");
      client.request("POST", "/skein/v1/tasks/" + TASK + "/migrate", "{\"To\": \"" + W2 + "\"}");
      client.request("POST", "/skein/v1/services/" + TASK + "/exec", "{\"Cmd\": [\"sh\"]}");
      client.request("POST", "/skein/v1/nodes/" + W1.substring(0, 12) + "/lead", "");
      client.request("DELETE", "/skein/v1/nodes/" + W1 + "/retired-volumes/old", "");
      client.request("POST", "/skein/v1/volumes/restore", "{\"LostNode\": \"" + W1 + "\"}");
      // A short name may happen to be the start of an ID.
      client.request("POST", "/skein/v1/services/f6/exec", "{\"Cmd\": [\"sh\"]}");
    }

    assertThat(api.monitor.records.getFirst().getId()).isEqualTo(TOKEN);
    assertThat(api.monitor.records)
        .map(
            each -> "%s %s %s".formatted(each.getAction(), each.getTarget(), each.getDetailsList()))
        .containsExactly(
            "token.remove alice []",
            "token.create alice []",
            "task.migrate shop_web.2 [To=w2]",
            "service.exec shop_web.2 [Program=sh]",
            "node.lead w1 []",
            "volume.discard old [Node=w1]",
            "volume.restore  [Lost=w1]",
            "service.exec f6 [Program=sh]");
  }

  private VolumeJob.Builder startJob() {
    var job =
        VolumeJob.newBuilder()
            .setId(JOB)
            .addVolumes("data")
            .setSourceNodeId(W1)
            .setTargetNodeId(W2)
            .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING);
    put(Kinds.VOLUME_JOB, job.build());
    var list = VolumeJobList.newBuilder();
    list.addJobsBuilder().setJob(job.build());
    respond(list);
    return job;
  }

  private static Stack stack(DeploymentState state) {
    var stack = Stack.newBuilder().setId("stack");
    stack.getSpecBuilder().setName("shop");
    stack.addRevisionsBuilder().setNumber(1).setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYED);
    stack.addRevisionsBuilder().setNumber(2).setState(state);
    return stack.build();
  }

  private static Node node(String id, String hostname) {
    var node = Node.newBuilder().setId(id);
    node.getDescriptionBuilder().setHostname(hostname);
    return node.build();
  }

  /// Creates or replaces an object.
  private <M extends Message> void put(Kind<M> kind, M object) {
    var old = store.state().objects(kind).get(kind.id(object));
    if (old == null) {
      commit(ChangeSets.create(kind, object));
      return;
    }
    var version = object.getDescriptorForType().findFieldByName("version");
    var current = object.toBuilder().setField(version, kind.version(old)).build();
    @SuppressWarnings("unchecked") // A builder builds the type that it came from.
    var typed = (M) current;
    commit(ChangeSets.update(kind, typed));
  }

  private void commit(Change... changes) {
    var _ = store.commit(ChangeSets.of(Instant.EPOCH, changes));
  }

  private void post(String uri, String body) throws IOException {
    try (var client = api.connect()) {
      client.sendRequest("POST", uri, body);
      var answer = client.read();
      assertThat(answer.status()).as(answer.body()).isEqualTo(200);
    }
  }

  private List<String> outcomes() {
    return api.monitor.records.stream().map(AuditRecordsTest::outcome).toList();
  }

  private static String outcome(AuditRecord record) {
    return (record.getAction() + " " + record.getTarget()).strip()
        + " "
        + LetterCase.lower(record.getOutcome().name().replace("AUDIT_OUTCOME_", ""))
        + (record.getReason().isEmpty() ? "" : ": " + record.getReason());
  }

  private void awaitOutcomes(String... expected) {
    var _ = Wait.upTo(Duration.ofSeconds(20)).until(() -> outcomes().size() >= expected.length);
    assertThat(outcomes()).containsExactly(expected);
  }

  private void respond(Message.Builder... prepared) {
    responses = Stream.of(prepared).map(Message.Builder::build).toList();
  }

  /// Each method returns the prepared response of its type, or else an empty one.
  private BindableService prepared(ServiceDescriptor service) {
    var definition = ServerServiceDefinition.builder(service);
    service.getMethods().forEach(method -> addMethod(definition, method));
    return definition::build;
  }

  private <Q, A> void addMethod(
      ServerServiceDefinition.Builder service, MethodDescriptor<Q, A> method) {
    var empty = method.parseResponse(InputStream.nullInputStream());
    service.addMethod(
        method,
        ServerCalls.asyncUnaryCall((_, caller) -> {
          var found = responses.stream().filter(empty.getClass()::isInstance).findFirst();
          caller.onNext(
              found
                  .map(each -> method.parseResponse(each.toByteString().newInput()))
                  .orElse(empty));
          caller.onCompleted();
        }));
  }
}
