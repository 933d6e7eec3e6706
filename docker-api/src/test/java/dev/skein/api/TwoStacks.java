package dev.skein.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Message;
import dev.skein.api.HttpClientSocket.Answer;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.host.file.BlobStore;
import dev.skein.manager.Bootstrap;
import dev.skein.manager.access.token.TokenService;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.alert.control.AlertService;
import dev.skein.manager.alert.send.ChannelSender;
import dev.skein.manager.capacity.report.CapacityService;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.capacity.usage.UsageService;
import dev.skein.manager.capacity.usage.UsageStore;
import dev.skein.manager.control.ControlService;
import dev.skein.manager.dashboard.DashboardService;
import dev.skein.manager.image.outdated.OutdatedImageService;
import dev.skein.manager.image.outdated.UpdateChecker;
import dev.skein.manager.image.service.ImageRecordsService;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.plan.loop.ControlLoop;
import dev.skein.manager.plan.loop.LoopMetrics;
import dev.skein.manager.plan.loop.Planners;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.manager.session.exec.ExecBroker;
import dev.skein.manager.session.feed.NodeSender;
import dev.skein.manager.session.log.LogBroker;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.backup.RepositoryKeys;
import dev.skein.manager.volume.backup.VolumeBackupService;
import dev.skein.manager.volume.service.ClusterVolumeService;
import dev.skein.manager.volume.service.CopyNodeSelector;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.access.TokenCredential;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import io.grpc.BindableService;
import io.grpc.ServerInterceptors;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/// The API before the leader's own services, in a cluster with the stacks `shop` and `treasury`.
/// Each has two revisions, an image, a failed task and a running one. Both are in the network
/// `proxy`. All values in them are marked. No node is connected.
final class TwoStacks implements AutoCloseable {
  /// In the secrets and in the login of a registry.
  static final String SECRET = "marked-secret";

  /// In all that viewers must not see.
  static final String VALUE = "marked-value";

  /// `$S` stands for the stack, and `$V` for a value.
  private static final String SERVICE =
      """
      {"Name": "$S_web", "Labels": {"com.docker.stack.namespace": "$S", "auth": "$V-label"},
       "Routes": [{"Host": "$S.example.com", "TargetPort": 80}],
       "TaskTemplate": {
         "Networks": [{"Target": "$S_net"}, {"Target": "proxy"}],
         "LogDriver": {"Name": "json-file", "Options": {"tag": "$V-option"}},
         "ContainerSpec": {
           "Image": "$S-web:1", "Command": ["$V-command"], "Args": ["$V-argument"],
           "Env": ["PASSWORD=$V-variable"], "Labels": {"auth": "$V-container"},
           "Healthcheck": {"Test": ["CMD", "$V-probe"]},
           "Mounts": [{"Type": "volume", "Source": "$S_data", "Target": "/data"}],
           "Configs": [{"ConfigName": "$S_conf", "File": {"Name": "/conf"}}],
           "Secrets": [{"SecretName": "$S_key", "File": {"Name": "key"}}]}}}
      """;

  final InMemoryStore store = new InMemoryStore();
  final ApiFixture api;

  private final InstantSource clock = InstantSource.system();
  private final SecureRandom random = new SecureRandom();
  private final IdSource ids = new IdSource(random);
  private final EventLog events = new EventLog(store, clock);
  private final ExecutorService logThread = Executors.newSingleThreadExecutor();
  private final UsageStore usage;
  private final HttpClientSocket client;

  TwoStacks(Path directory) throws Exception {
    usage = new UsageStore(directory.resolve("usage"));
    var callers = CallerInterceptor.forLocalCalls(FakeNode.ID).resolving(store, clock);
    api =
        ApiFixture.over(
            services().stream()
                .<BindableService>map(each -> () -> ServerInterceptors.intercept(each, callers))
                .toArray(BindableService[]::new));
    api.node.store = store;
    api.node.blobs = new BlobStore(directory.resolve("blobs"), 0);
    api.node.becomeManager();
    client = api.connect();
    bootstrap();
    var loop =
        new ControlLoop(
            store,
            () -> Planners.create(ids),
            clock,
            System::nanoTime,
            new LoopMetrics(System::nanoTime),
            _ -> {});
    try (loop) {
      loop.start(false);
      ok("POST", "/networks/create", "{\"Name\": \"proxy\", \"Driver\": \"overlay\"}");
      fill("shop");
      fill("treasury");
    }
    loop.awaitEnd();
    startTasks("shop");
    startTasks("treasury");
  }

  private List<BindableService> services() {
    var mutations =
        new MutationExecutor(store, new Admission(List::of, random), clock, Runnable::run);
    var stats = new ClusterStats(clock);
    var logs = new LogBroker(ids, clock);
    logs.begin(store, logThread, (_, _) -> false);
    NodeSender none = (_, _) -> CompletableFuture.completedFuture(false);
    var execs =
        new ExecBroker(
            store::state,
            none,
            new CopyNodeSelector(new VolumeQueries(none, new IdSource(new Random(1)))));
    execs.begin();
    var questions = new VolumeQueries((_, _) -> CompletableFuture.completedFuture(false), ids);
    var problems = new ProblemTracker(store, stats::fresh, List::of, clock, System::nanoTime);
    return List.of(
        new ControlService(
            store,
            mutations,
            List::of,
            _ -> CompletableFuture.allOf(),
            events,
            logs::logs,
            stats,
            problems,
            new VolumeQueries(
                (_, _) -> CompletableFuture.completedFuture(false), new IdSource(new Random(1))),
            ids,
            clock,
            Thread::startVirtualThread),
        execs,
        new ClusterVolumeService(store, mutations, questions, Map::of, ids, clock),
        new VolumeBackupService(store, mutations, questions, new UnusedKeys(), "", ids, clock),
        new DashboardService(store, List::of, events, stats, problems, clock),
        new UsageService(store, usage, clock),
        new CapacityService(store, usage, questions, mutations, ids, clock),
        new ImageRecordsService(store, mutations, clock),
        new OutdatedImageService(
            store,
            new UpdateChecker(
                (_, _) -> {
                  throw new IOException("this test has no registry");
                },
                Thread::startVirtualThread,
                clock)),
        new AlertService(store, mutations, new ChannelSender(Map.of()), List::of, ids, clock),
        new TokenService(store, mutations, random, clock));
  }

  private void bootstrap() {
    var node = Node.newBuilder().setId(FakeNode.ID).setDescription(api.node.description());
    for (var name : List.of("container", Networks.OVERLAY_CAPABILITY)) {
      node.getDescriptionBuilder().addCapabilitiesBuilder().setName(name).setAvailable(true);
    }
    node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    node.getSpecBuilder()
        .setRole(NodeRole.NODE_ROLE_MANAGER)
        .setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE);
    node.getStatusBuilder().setState(NodeState.NODE_STATE_READY);
    node.getManagerStatusBuilder().setAddr("127.0.0.1:2377").setRaftId("r1");
    var cluster = Cluster.newBuilder().setId(ids.next()).build();
    var root = RootAuthority.create(clock.instant(), random);
    store.commit(Bootstrap.create(cluster, root, node.build(), clock.instant(), random));
  }

  private void fill(String stack) throws Exception {
    var config =
        """
        {"os": "linux", "architecture": "amd64", "rootfs": {"diff_ids": ["%s"]},
         "config": {"Labels": {"auth": "%s-%s-image"}}}
        """
            .formatted(digest(stack), VALUE, stack);
    var manifest =
        """
        {"schemaVersion": 2, "layers": [{"mediaType": "a/b", "digest": "%s", "size": %d}],
         "config": {"mediaType": "a/b", "digest": "%s", "size": %d}}
        """
            .formatted(upload(stack), stack.length(), upload(config), config.length());
    var image = "{\"Digest\": \"%s\", \"Tags\": [\"%s-web:1\"]}".formatted(upload(manifest), stack);
    ok("POST", "/skein/v1/images", image);
    var deploy = "/skein/v1/stacks/" + stack + "/deploy";
    ok("POST", deploy, file(stack, "first"));
    await(() -> !tasks(stack).isEmpty());
    ok("POST", deploy, file(stack, "second"));
    await(() -> service(stack).hasPreviousSpec());
  }

  private String upload(String content) throws IOException {
    ok("PUT", "/skein/v1/blobs/" + digest(content), content);
    return digest(content);
  }

  static String digest(String content) {
    return "sha256:" + Sha256.hex(content.getBytes(UTF_8));
  }

  /// The spec of a stack's service, with values that differ by the edition.
  static String spec(String stack, String edition) {
    return SERVICE.replace("$V", VALUE + "-$S-" + edition).replace("$S", stack);
  }

  /// The request that deploys a stack.
  static String file(String stack, String edition) {
    return """
    {"Content": {
       "Services": [{"Spec": %s}],
       "Networks": [{"Name": "$S_net", "Driver": "overlay", "Labels": {"auth": "%s"}}],
       "Configs": [{"Name": "$S_conf", "Data": "%s"}],
       "Secrets": [{"Name": "$S_key", "Data": "%s"}]},
     "RegistryAuths": {"$S_web": {"Username": "ci", "Password": "%s"}}}
    """
        .formatted(
            spec(stack, edition), VALUE, base64(VALUE + edition), base64(SECRET + edition), SECRET)
        .replace("$S", stack);
  }

  static String base64(String text) {
    return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
  }

  private void await(BooleanSupplier condition) throws InterruptedException {
    try (var watch = store.watch()) {
      while (!condition.getAsBoolean()) {
        var _ = watch.take();
      }
    }
  }

  /// The first task fails with an error that quotes values, and a copy of it runs.
  private void startTasks(String stack) {
    var first = tasks(stack).getFirst().toBuilder().setNodeId(FakeNode.ID);
    var running = first.clone().setId(ids.next()).setDesiredState(TaskState.TASK_STATE_RUNNING);
    running.getStatusBuilder().setState(TaskState.TASK_STATE_RUNNING).getContainerStatusBuilder();
    first
        .getStatusBuilder()
        .setState(TaskState.TASK_STATE_FAILED)
        .setErr(
            "no %s-%s-first-command; health check failed (3 of 3): %s-output"
                .formatted(VALUE, stack, VALUE));
    store.commit(
        ChangeSets.of(
            clock.instant(), ChangeSets.update(first.build()), ChangeSets.create(running.build())));
  }

  Service service(String stack) {
    return requireNonNull(store.state().serviceByName(stack + "_web"));
  }

  List<Task> tasks(String stack) {
    var service = store.state().serviceByName(stack + "_web");
    return service == null ? List.of() : List.copyOf(store.state().tasksOfService(service.getId()));
  }

  /// The ids of a stack's service, tasks, network, config, secret and image.
  List<String> ids(String stack) {
    var parts = Stacks.KINDS.stream().flatMap(kind -> ids(kind, stack));
    var image = requireNonNull(StoredImages.find(store.state(), stack + "-web:1"));
    return Stream.of(parts, tasks(stack).stream().map(Task::getId), Stream.of(image.getId()))
        .flatMap(each -> each)
        .toList();
  }

  private <M extends Message> Stream<String> ids(Kind<M> kind, String stack) {
    return Stacks.members(store.state(), kind, stack).values().stream().map(kind::id);
  }

  /// Makes a user, and returns its token.
  String user(String name, String rights) throws IOException {
    ok("POST", "/skein/v1/users", "{\"Name\": \"%s\", %s}".formatted(name, rights));
    var token = ok("POST", "/skein/v1/tokens", "{\"User\": \"%s\"}".formatted(name));
    var text = token.json().getAsJsonObject().get("Token").getAsString();
    // The first use would otherwise be recorded in the background, while tests watch for changes.
    var used = store.state().objects(Kinds.TOKEN).get(TokenCredential.parse(text).id()).toBuilder();
    used.setLastUsedAt(used.getCreatedAt());
    store.commit(
        ChangeSets.of(
            Times.instant(used.getCreatedAt()), ChangeSets.update(Kinds.TOKEN, used.build())));
    return text;
  }

  /// A request of the socket's admin that must succeed.
  Answer ok(String method, String uri, String body) throws IOException {
    client.sendRequest(method, uri, body);
    var answer = client.read();
    assertThat(answer.status()).as("%s: %s", uri, answer.body()).isBetween(200, 299);
    return answer;
  }

  Answer call(String token, String method, String uri, String body) throws IOException {
    try (var own = api.connect()) {
      own.send(
          "%s %s HTTP/1.1\r\nHost: skein\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s"
              .formatted(method, uri, token, body.length(), body));
      return own.read();
    }
  }

  @Override
  public void close() throws IOException {
    client.close();
    api.close();
    events.close();
    usage.close();
    logThread.close();
  }

  private static final class UnusedKeys implements RepositoryKeys {
    @Override
    public Repository addWorkerKey(ClusterState state, Repository repository, boolean create)
        throws IOException {
      throw new IOException("this test has no restic");
    }

    @Override
    public void reseal(ClusterState state, Repository repository) throws IOException {
      throw new IOException("this test has no restic");
    }
  }
}
