package dev.skein.manager.control;

import static dev.skein.manager.admission.Specs.manager;
import static dev.skein.manager.admission.Specs.peer;
import static dev.skein.manager.admission.Specs.worker;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.backup.RestoredState;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.rpc.CallThreads;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.DataSources;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.EventsRequest;
import dev.skein.proto.v1.GetRequest;
import dev.skein.proto.v1.LeadNodeRequest;
import dev.skein.proto.v1.ListExceptionsRequest;
import dev.skein.proto.v1.ListRequest;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Reachability;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.Version;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.state.StoreException;
import dev.skein.state.Tenant;
import dev.skein.state.Watch;
import dev.skein.state.ratis.PeerStatus;
import dev.skein.state.seal.Passphrase;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(180)
class ControlServiceTest {
  private static final Instant NOW = Instant.parse("2026-01-02T03:04:05Z");
  private static final List<PeerStatus> PEERS = List.of(peer("m1", true, true));

  private final AtomicInteger handOvers = new AtomicInteger();
  private final RacyStore store = new RacyStore();
  private final List<String> successors = new CopyOnWriteArrayList<>();
  private final List<String> askedNodes = new CopyOnWriteArrayList<>();
  private final Map<String, DataSources> dataOfNodes = new ConcurrentHashMap<>();
  private final VolumeQueries questions =
      new VolumeQueries(this::answer, new IdSource(new Random(1)));
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final EventLog events = new EventLog(store, InstantSource.fixed(NOW));
  private @Nullable Server server;
  private @Nullable ManagedChannel channel;

  /// A store on which others act between a decision and its proposal, or which fails.
  private static final class RacyStore implements ClusterStore {
    private final InMemoryStore store = new InMemoryStore();
    private final ArrayDeque<Runnable> beforeProposals = new ArrayDeque<>();
    private @Nullable StoreException failure;

    @Override
    public ClusterState state() {
      return store.state();
    }

    @Override
    public CompletableFuture<Long> propose(ChangeSet set) {
      if (failure != null) {
        return CompletableFuture.failedFuture(failure);
      }
      var other = beforeProposals.poll();
      if (other != null) {
        other.run();
      }
      return store.propose(set);
    }

    @Override
    public CompletableFuture<ClusterState> read() {
      return failure == null ? store.read() : CompletableFuture.failedFuture(failure);
    }

    @Override
    public Watch watch(Runnable available) {
      return store.watch(available);
    }
  }

  /// A node without an entry in [#dataOfNodes] has no session.
  private CompletableFuture<Boolean> answer(String node, DispatcherMessage message) {
    askedNodes.add(node);
    var found = dataOfNodes.get(node);
    var answer = VolumeAnswer.newBuilder().setId(message.getVolumeQuestion().getId());
    return CompletableFuture.completedFuture(
        found != null && questions.deliver(node, answer.setFound(found).build()));
  }

  @BeforeEach
  void serve() throws IOException {
    store.store.commit(
        ChangeSets.of(
            NOW,
            ChangeSets.create(Specs.cluster()),
            ChangeSets.create(manager("m1", "alpha")),
            ChangeSets.create(worker("w1", "beta"))));
    var random = new SecureRandom();
    var service =
        new ControlService(
            store,
            new MutationExecutor(
                store, new Admission(() -> PEERS, random), InstantSource.fixed(NOW), threads),
            () -> PEERS,
            nodeId -> {
              successors.add(nodeId);
              return CompletableFuture.allOf();
            },
            events,
            (request, observer) -> {
              observer.onNext(LogsResponse.newBuilder().setWarning(request.getRef()).build());
              observer.onCompleted();
            },
            new ClusterStats(InstantSource.fixed(NOW)),
            new ProblemTracker(store, Map::of, () -> PEERS, InstantSource.fixed(NOW), () -> 0),
            questions,
            new IdSource(random),
            InstantSource.fixed(NOW),
            threads);
    var name = InProcessServerBuilder.generateName();
    server =
        InProcessServerBuilder.forName(name)
            .directExecutor()
            .callExecutor(
                new CallThreads(
                    ControlService.NON_BLOCKING,
                    (_, _) -> true,
                    task -> {
                      handOvers.incrementAndGet();
                      threads.execute(task);
                    }))
            .addService(service)
            .intercept(CallerInterceptor.forLocalCalls("m1"))
            .build()
            .start();
    channel = InProcessChannelBuilder.forName(name).executor(threads).build();
  }

  @AfterEach
  void stop() throws InterruptedException {
    events.close();
    Objects.requireNonNull(channel).shutdownNow().awaitTermination(10, TimeUnit.SECONDS);
    Objects.requireNonNull(server).shutdownNow().awaitTermination(10, TimeUnit.SECONDS);
    threads.close();
  }

  @Test
  void oneRequestClosesTheExceptionsOfThousandsOfServices() throws Exception {
    var count = 2_100;
    for (var i = 0; i < count; i++) {
      var service = Service.newBuilder().setId("s" + i).addUnconfirmedExceptions("metadata");
      service
          .getSpecBuilder()
          .setName("s" + i)
          .addAllTaskFirewallAllow(List.of("metadata", "ports"));
      store.store.commit(ChangeSets.of(NOW, ChangeSets.create(service.build())));
    }
    var control = ControlGrpc.newBlockingV2Stub(channel);

    var closed =
        control.settleExceptions(SettleExceptionsRequest.newBuilder().setClose(true).build());

    assertThat(closed.getSettled()).isEqualTo(count);
    assertThat(closed.getWarningsList()).singleElement().asString().contains("metadata service");
    var pages = control.listExceptions(ListExceptionsRequest.getDefaultInstance());
    var left = new ArrayList<String>();
    for (var page = pages.read(); page != null; page = pages.read()) {
      page.getExceptionsList().forEach(entry -> left.add(entry.getName()));
    }
    assertThat(left).hasSize(count).containsOnly("ports");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void nodesInspectNoPathOfARefusedRequest(boolean asStack) throws Throwable {
    var spec = ServiceSpec.newBuilder().setName("shop_web").putLabels(Tenant.LABEL, "shop");
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .setImage("web")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_BIND)
        .setSource("/srv/private")
        .setTarget("/data");
    var stack = DeployStackRequest.newBuilder().setName("shop");
    stack.getContentBuilder().addServicesBuilder().setSpec(spec);
    ThrowingConsumer<ControlGrpc.ControlBlockingV2Stub> request =
        asStack
            ? as -> as.deployStack(stack.build())
            : as -> as.createService(CreateServiceRequest.newBuilder().setSpec(spec).build());
    var deployer =
        Principal.newBuilder()
            .setUser("dora")
            .setRole(UserRole.USER_ROLE_DEPLOYER)
            .addStacks("shop");

    assertThatThrownBy(
            () -> request.accept(control().withInterceptors(Principals.vouching(deployer::build))))
        .hasMessageContaining("permission denied");
    assertThat(askedNodes).isEmpty();

    // Afterwards, a node could report the new task's files as data that it had before.
    var askedBeforeCommit = new CopyOnWriteArrayList<String>();
    store.beforeProposals.add(() -> askedBeforeCommit.addAll(askedNodes));
    request.accept(control());
    assertThat(askedBeforeCommit).containsExactly("m1", "w1");
    assertThat(askedNodes).containsExactly("m1", "w1");
  }

  /// Creates a service, and returns the update that gives it a mount whose data is on `w1`.
  private UpdateServiceRequest.Builder addingMount(MountType type, String source) throws Exception {
    var cluster = Objects.requireNonNull(store.state().cluster()).toBuilder();
    store.store.commit(
        ChangeSets.of(
            NOW, ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build())));
    dataOfNodes.put("m1", DataSources.getDefaultInstance());
    dataOfNodes.put(
        "w1", DataSources.newBuilder().addPaths("/srv/pg").addDockerVolumes("pg").build());
    var spec = ServiceSpec.newBuilder().setName("shop_db").putLabels(Tenant.LABEL, "shop");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("db");
    control().createService(CreateServiceRequest.newBuilder().setSpec(spec).build());
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(type)
        .setSource(source)
        .setTarget("/data");
    return UpdateServiceRequest.newBuilder().setRef("shop_db").setSpec(spec);
  }

  @Test
  void anUpdateThatAddsABindMountSendsTheServiceToItsFiles() throws Exception {
    var update = addingMount(MountType.MOUNT_TYPE_BIND, "/srv/pg").build();
    var goes = "shop_db goes to node beta, which has files in /srv/pg";

    assertThat(control().previewServiceUpdate(update).getWarningsList()).contains(goes);
    assertThat(control().updateService(update).getWarningsList()).contains(goes);

    assertThat(Objects.requireNonNull(store.state().node("w1")).getVolumeClaimsList())
        .map(claim -> claim.getService() + " " + claim.getVolume())
        .containsExactly("shop_db /srv/pg");
    askedNodes.clear();
    control().updateService(update);
    assertThat(askedNodes).as("an update that adds no mount").isEmpty();
  }

  @Test
  void anUpdateNeedsConsentToAddAnEmptyVolumeBesideDockersData() throws Exception {
    var update = addingMount(MountType.MOUNT_TYPE_VOLUME, "pg");

    assertThatThrownBy(() -> control().updateService(update.build()))
        .hasMessageContaining("--accept-losses data");

    update.getSpecBuilder().putLabels("skein.accept-losses", "data");
    assertThat(control().updateService(update.build()).getWarningsList())
        .anyMatch(warning -> warning.startsWith("volume pg starts empty"));
  }

  @Test
  void nodesInspectNoPathOfARefusedUpdate() throws Exception {
    var update = addingMount(MountType.MOUNT_TYPE_BIND, "/srv/pg").build();
    var deployer =
        Principal.newBuilder()
            .setUser("dora")
            .setRole(UserRole.USER_ROLE_DEPLOYER)
            .addStacks("shop");
    var control = control().withInterceptors(Principals.vouching(deployer::build));

    assertThatThrownBy(() -> control.updateService(update))
        .hasMessageContaining("permission denied");
    assertThatThrownBy(() -> control.previewServiceUpdate(update))
        .hasMessageContaining("permission denied");
    assertThat(askedNodes).isEmpty();
  }

  @Test
  void aStackWhoseDataNeedsSeveralChangeSetsBeginsWithTheLast() throws Exception {
    var cluster = Objects.requireNonNull(store.state().cluster()).toBuilder();
    store.store.commit(
        ChangeSets.of(
            NOW, ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build())));
    var request = DeployStackRequest.newBuilder().setName("shop");
    request.getContentBuilder().addServicesBuilder().setSpec(Specs.web());
    for (var name : List.of("a", "b", "c")) {
      request
          .getContentBuilder()
          .addConfigsBuilder()
          .setName(name)
          .setData(ByteString.copyFrom(new byte[900 << 10]));
    }
    var before = store.state().index();
    var dryRun = control().deployStack(request.clone().setDryRun(true).build());
    assertThat(store.state().index()).isEqualTo(before);

    assertThat(control().deployStack(request.build()))
        .isEqualTo(dryRun.toBuilder().setIndex(before + 3).build());
    assertThat(control().deployStack(request.build()).getRevision()).isEqualTo(1);
    assertThat(store.state().index()).isEqualTo(before + 3);
    control().removeStack(StackRequest.newBuilder().setName("shop").build());
    assertThat(store.state().objects(Kinds.STACK_DEFINITION).values()).isEmpty();
  }

  @Test
  void aServiceIsCreatedFoundUpdatedAndRemoved() throws Exception {
    var id = create();
    assertThat(id).hasSize(IdSource.LENGTH);
    var service = get(ObjectKind.OBJECT_KIND_SERVICE, "web").getService();
    assertThat(service.getId()).isEqualTo(id);
    assertThat(service.getCreatedAt()).isEqualTo(Times.timestamp(NOW));
    var version =
        control()
            .updateService(
                UpdateServiceRequest.newBuilder()
                    .setRef(id)
                    .setVersion(service.getVersion())
                    .setSpec(Specs.web().toBuilder().putLabels("a", "b"))
                    .build())
            .getVersion();
    assertThat(get(ObjectKind.OBJECT_KIND_SERVICE, id).getService().getVersion())
        .isEqualTo(version);
    control().removeService(RemoveServiceRequest.newBuilder().setRef("web").build());
    assertThat(failure(() -> get(ObjectKind.OBJECT_KIND_SERVICE, id)))
        .isEqualTo("NOT_FOUND service " + id + " not found");
  }

  @Test
  void whoWantsSomethingWhateverTheVersionIsNotToldOfConflicts() throws Exception {
    create();
    store.beforeProposals.add(this::touchWeb);
    store.beforeProposals.add(this::touchWeb);
    control().removeService(RemoveServiceRequest.newBuilder().setRef("web").build());
    assertThat(store.state().serviceByName("web")).isNull();
  }

  @Test
  void whoGaveAVersionIsToldThatItIsOutOfSequence() throws Exception {
    create();
    var seen = Objects.requireNonNull(store.state().serviceByName("web")).getVersion();
    store.beforeProposals.add(this::touchWeb);
    assertThat(failure(() -> update(seen))).isEqualTo("ABORTED update out of sequence");
    assertThat(failure(() -> update(seen))).isEqualTo("ABORTED update out of sequence");
  }

  @Test
  void aNameThatIsTakenMeanwhileIsToldAsSuch() {
    store.beforeProposals.add(() -> createBy("someone else"));
    assertThat(failure(this::create)).startsWith("ALREADY_EXISTS name conflicts");
  }

  @Test
  void aChangeNeitherBlocksNorLeavesTheNetworkThread() throws Exception {
    var stored = new CompletableFuture<Boolean>();
    store.beforeProposals.add(() -> {
      var _ = stored.orTimeout(30, TimeUnit.SECONDS).join();
    });
    // In process, the calling thread is the network thread.
    var answer =
        ControlGrpc.newFutureStub(Objects.requireNonNull(channel))
            .createService(CreateServiceRequest.newBuilder().setSpec(Specs.web()).build());
    assertThat(answer).isNotDone();
    stored.complete(true);
    var id = answer.get().getId();
    assertThat(handOvers).hasValue(0);
    assertThat(get(ObjectKind.OBJECT_KIND_SERVICE, id).hasService()).isTrue();
    assertThat(handOvers).hasPositiveValue();
  }

  @Test
  void aChangeThatWaitedPastItsDeadlineIsNotBegun() throws Exception {
    var admission = new Admission(() -> PEERS, new SecureRandom());
    var mutations = new MutationExecutor(store, admission, InstantSource.fixed(NOW), threads);
    var request = CreateServiceRequest.newBuilder().setSpec(Specs.web()).build();
    // An expired deadline schedules nothing on the pool.
    try (var late =
        Context.ROOT.withDeadlineAfter(-1, TimeUnit.SECONDS, ForkJoinPool.commonPool())) {
      var done = late.call(() -> mutations.submit(new Mutation.CreateService(request, "s1", NOW)));
      assertThat(done.handle((_, failure) -> failure).get())
          .isInstanceOfSatisfying(
              StoreException.UnavailableException.class, e -> assertThat(e.begun()).isFalse());
    }
    assertThat(store.state().serviceByName("web")).isNull();
  }

  @Test
  void admissionRefusesWhatThePrincipalsRoleDoesNotAllow() throws Exception {
    var create =
        new Mutation.CreateService(
            CreateServiceRequest.newBuilder().setSpec(Specs.web()).build(), "s1", NOW);
    var remove =
        new Mutation.RemoveNode(
            RemoveNodeRequest.newBuilder().setRef("beta").setForce(true).build());

    assertThatThrownBy(() -> commitAs(UserRole.USER_ROLE_VIEWER_VALUE, create))
        .hasMessageContaining("needs the role deployer, which tls=CN=alice does not have");
    assertThatThrownBy(() -> commitAs(99, create))
        .as("a newer program's role")
        .hasMessageStartingWith("permission denied");
    assertThatThrownBy(() -> commitAs(UserRole.USER_ROLE_DEPLOYER_VALUE, create))
        .hasMessageContaining("only an admin may set TaskSpec.runtime to process");
    commitAs(UserRole.USER_ROLE_ADMIN_VALUE, create);
    assertThatThrownBy(() -> commitAs(UserRole.USER_ROLE_DEPLOYER_VALUE, remove))
        .hasMessageContaining("needs the role admin");
    commitAs(UserRole.USER_ROLE_ADMIN_VALUE, remove);

    assertThat(store.state().serviceByName("web")).isNotNull();
    assertThat(store.state().node("w1")).isNull();
  }

  private void commitAs(int role, Mutation mutation) throws Exception {
    var admission = new Admission(() -> PEERS, new SecureRandom());
    var mutations = new MutationExecutor(store, admission, InstantSource.fixed(NOW), threads);
    var alice = Principal.newBuilder().setUser("tls=CN=alice").setRoleValue(role).build();
    Context.ROOT.withValue(Principals.CURRENT, alice).call(() -> mutations.commit(mutation));
  }

  @Test
  void aBugInAChangeEndsItsCall() {
    store.beforeProposals.add(() -> {
      throw new StackOverflowError();
    });
    assertThat(failure(this::create)).startsWith("UNKNOWN");
  }

  @Test
  void aManagerThatDoesNotLeadAnswersNothing() {
    store.failure = new StoreException.NotLeaderException("raft-2");
    assertThat(failure(this::create)).startsWith("UNAVAILABLE").contains("raft-2");
    assertThat(failure(() -> get(ObjectKind.OBJECT_KIND_NODE, "alpha"))).startsWith("UNAVAILABLE");
    assertThat(failure(() -> list(ObjectKind.OBJECT_KIND_NODE))).startsWith("UNAVAILABLE");
    // Also what it would refuse: its state may be an old one.
    assertThat(failure(() -> update(Version.newBuilder().setIndex(99).build())))
        .startsWith("UNAVAILABLE");
  }

  @Test
  void leadershipIsHandedToManagersOnly() throws Exception {
    var _ = control().leadNode(LeadNodeRequest.newBuilder().setRef("alpha").build());
    assertThat(successors).containsExactly("m1");
    assertThat(
            failure(() -> control().leadNode(LeadNodeRequest.newBuilder().setRef("beta").build())))
        .isEqualTo("FAILED_PRECONDITION node beta is not a manager: promote it first");
    assertThat(successors).hasSize(1);
  }

  @Test
  void aManagersLeadershipAndReachabilityAreFilledIn() throws Exception {
    var status = get(ObjectKind.OBJECT_KIND_NODE, "alpha").getNode().getManagerStatus();
    assertThat(status.getLeader()).isTrue();
    assertThat(status.getReachability()).isEqualTo(Reachability.REACHABILITY_REACHABLE);
    assertThat(get(ObjectKind.OBJECT_KIND_NODE, "beta").getNode().hasManagerStatus()).isFalse();
  }

  @Test
  void theRootsPrivateKeyIsNeverAnswered() throws Exception {
    var stored = Objects.requireNonNull(store.state().cluster()).getRootCa().getKey();
    assertThat(stored).isNotEmpty();
    assertThat(get(ObjectKind.OBJECT_KIND_CLUSTER, "").toString()).doesNotContain(stored);
    assertThat(list(ObjectKind.OBJECT_KIND_CLUSTER)).doesNotContain(stored);
    var updated =
        control()
            .updateCluster(UpdateClusterRequest.newBuilder().setRotateWorkerToken(true).build());
    assertThat(updated.toString()).doesNotContain(stored);
    assertThat(updated.getCluster().getJoinTokens().getWorker()).isNotEmpty();
  }

  @Test
  void theKeysOfRoutesAreInBackupsAndInNoAnswer() throws Exception {
    var key = "a-private-key";
    var after = store.state().index();
    var cluster = Objects.requireNonNull(store.state().cluster()).toBuilder();
    store.store.commit(
        ChangeSets.of(
            NOW, ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build())));
    cluster = Objects.requireNonNull(store.state().cluster()).toBuilder();
    cluster.getRouteAuthorityBuilder().setKey(key);
    cluster.getAcmeAccountBuilder().setKey(key);
    var certificate = Certificate.newBuilder().setId("c1");
    certificate.getSpecBuilder().setName("a.test");
    certificate.getIssuedBuilder().setChain("a-chain").setKey(key);
    certificate.getOrderBuilder().setKey(key);
    store.store.commit(ChangeSets.of(NOW, ChangeSets.update(cluster.build())));
    store.store.commit(
        ChangeSets.of(NOW, ChangeSets.create(Kinds.CERTIFICATE, certificate.build())));

    var rotation = UpdateClusterRequest.newBuilder().setRotateWorkerToken(true).build();
    var answers =
        new StringBuilder()
            .append(get(ObjectKind.OBJECT_KIND_CLUSTER, ""))
            .append(get(ObjectKind.OBJECT_KIND_CERTIFICATE, "a.test"))
            .append(list(ObjectKind.OBJECT_KIND_CLUSTER))
            .append(list(ObjectKind.OBJECT_KIND_CERTIFICATE))
            .append(control().updateCluster(rotation));
    create();
    try (var context = Context.current().withCancellation()) {
      var request = EventsRequest.newBuilder().setAfterIndex(after).build();
      var stream = context.call(() -> control().events(request));
      while (!answers.toString().contains("type: \"service\"")) {
        answers.append(Objects.requireNonNull(stream.read()));
      }
    }
    assertThat(answers).contains("a-chain").doesNotContain(key);

    var passphrase = new Passphrase("a long passphrase".getBytes(StandardCharsets.UTF_8));
    var file = new ByteArrayOutputStream();
    ClusterBackup.of(store.state(), NOW).write(file, passphrase, new SecureRandom());
    var backup = ClusterBackup.read(new ByteArrayInputStream(file.toByteArray()), passphrase);
    var restored =
        RestoredState.cluster(
            backup,
            RestoreRequest.newBuilder().setDropNodes(true).build(),
            NOW,
            new SecureRandom());
    assertThat(restored.getRouteAuthority().getKey()).isEqualTo(key);
    assertThat(restored.getAcmeAccount().getKey()).isEqualTo(key);
    assertThat(backup.state().objects(Kinds.CERTIFICATE).values())
        .extracting(Certificate::getIssued)
        .containsExactly(certificate.getIssued());
  }

  @Test
  void aListIsStreamed() throws Exception {
    assertThat(list(ObjectKind.OBJECT_KIND_NODE)).contains("alpha", "beta");
    assertThat(failure(() -> list(ObjectKind.OBJECT_KIND_UNSPECIFIED)))
        .isEqualTo("INVALID_ARGUMENT cannot list objects of kind 0");
  }

  @Test
  void eventsComeAsTheyHappenAndCanBeResumed() throws Exception {
    var after = store.state().index();
    try (var context = Context.current().withCancellation()) {
      var stream =
          context.call(
              () -> control().events(EventsRequest.newBuilder().setAfterIndex(after).build()));
      create();
      var event = Objects.requireNonNull(stream.read());
      assertThat(event.getType() + " " + event.getAction()).isEqualTo("service create");
      var resumed =
          context.call(() ->
              control().events(EventsRequest.newBuilder().setAfterIndex(event.getIndex()).build()));
      control().removeService(RemoveServiceRequest.newBuilder().setRef("web").build());
      assertThat(Objects.requireNonNull(resumed.read()).getAction()).isEqualTo("remove");
      assertThat(Objects.requireNonNull(stream.read()).getAction()).isEqualTo("remove");
    }
  }

  @Test
  void eventsUntilATimeThatIsOverEndTheStream() throws Exception {
    create();
    // The log follows the store on its own thread: wait until it has the event.
    var cursor = events.fromOldest();
    while (cursor.next(10, TimeUnit.SECONDS.toNanos(20)).stream()
        .noneMatch(event -> event.getType().equals("service"))) {
      assertThat(events.isClosed()).isFalse();
    }
    var stream =
        control()
            .events(
                EventsRequest.newBuilder()
                    .setSince(Times.timestamp(NOW.minusSeconds(60)))
                    .setUntil(Times.timestamp(NOW))
                    .build());
    var types = new ArrayList<String>();
    for (var event = stream.read(); event != null; event = stream.read()) {
      types.add(event.getType());
    }
    assertThat(types).contains("service");
  }

  @Test
  void logsAreTheLogSourcesAffair() throws Exception {
    var stream = control().logs(LogsRequest.newBuilder().setRef("web").build());
    assertThat(Objects.requireNonNull(stream.read()).getWarning()).isEqualTo("web");
    assertThat(stream.read()).isNull();
  }

  // ---- The world

  private ControlGrpc.ControlBlockingV2Stub control() {
    return ControlGrpc.newBlockingV2Stub(Objects.requireNonNull(channel))
        .withDeadlineAfter(30, TimeUnit.SECONDS);
  }

  private String create() throws StatusException {
    return control()
        .createService(CreateServiceRequest.newBuilder().setSpec(Specs.web()).build())
        .getId();
  }

  private void createBy(String id) {
    store.store.commit(
        ChangeSets.of(
            NOW, ChangeSets.create(Service.newBuilder().setId(id).setSpec(Specs.web()).build())));
  }

  private Version update(Version version) throws StatusException {
    return control()
        .updateService(
            UpdateServiceRequest.newBuilder()
                .setRef("web")
                .setVersion(version)
                .setSpec(Specs.web())
                .build())
        .getVersion();
  }

  /// Somebody else changes the service.
  private void touchWeb() {
    var service = Objects.requireNonNull(store.state().serviceByName("web")).toBuilder();
    service.getSpecBuilder().putLabels("touched", "at " + service.getVersion().getIndex());
    store.store.commit(ChangeSets.of(NOW, ChangeSets.update(service.build())));
  }

  private dev.skein.proto.v1.Object get(ObjectKind kind, String ref) throws StatusException {
    return control().get(GetRequest.newBuilder().setKind(kind).setRef(ref).build()).getObject();
  }

  private String list(ObjectKind kind) throws StatusException, InterruptedException {
    var stream = control().list(ListRequest.newBuilder().setKind(kind).build());
    var text = new StringBuilder();
    for (var page = stream.read(); page != null; page = stream.read()) {
      text.append(page);
    }
    return text.toString();
  }

  private interface Call {
    Object run() throws StatusException, InterruptedException;
  }

  private static String failure(Call call) {
    try {
      return "answered " + call.run();
    } catch (StatusException failure) {
      Status status = failure.getStatus();
      return status.getCode() + " " + status.getDescription();
    } catch (InterruptedException interrupted) {
      throw new AssertionError(interrupted);
    }
  }
}
