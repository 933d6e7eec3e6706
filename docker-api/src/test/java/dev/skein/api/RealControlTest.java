package dev.skein.api;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.manager.Bootstrap;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.control.ControlService;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.query.EventLog;
import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.ImagesGrpc;
import dev.skein.proto.v1.ManagerStatus;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.NodeStatus;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RegistryRequest;
import dev.skein.proto.v1.ResolvedImage;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.state.ChangeSets;
import dev.skein.state.IdSource;
import dev.skein.state.InMemoryStore;
import dev.skein.state.SnapshotCodec;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Docker's CLI, the API and the managers' own control API over the replicated state.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("programs")
class RealControlTest {
  private final InMemoryStore store = new InMemoryStore();
  private final EventLog events = new EventLog(store, InstantSource.system());
  private final DyingLeaders leaders = new DyingLeaders();
  private final List<Principal> principals = new CopyOnWriteArrayList<>();
  private ApiFixture api;
  private DockerCli docker;

  @BeforeEach
  void start() throws Exception {
    var random = new SecureRandom();
    var admission = new Admission(List::of, random);
    var control =
        new ControlService(
            store,
            new MutationExecutor(store, admission, InstantSource.system(), Runnable::run),
            List::of,
            nodeId -> CompletableFuture.allOf(),
            events,
            (request, observer) ->
                observer.onError(
                    Status.UNIMPLEMENTED.withDescription("no logs here").asException()),
            new ClusterStats(InstantSource.system()),
            new ProblemTracker(store, Map::of, List::of, InstantSource.system(), System::nanoTime),
            new VolumeQueries(
                (_, _) -> CompletableFuture.completedFuture(false), new IdSource(new Random(1))),
            new IdSource(new Random(3)),
            InstantSource.system(),
            task -> Thread.ofVirtual().start(task));
    api =
        ApiFixture.over(() ->
            ServerInterceptors.intercept(
                control,
                leaders,
                notingPrincipals(),
                CallerInterceptor.forLocalCalls(FakeNode.ID)));
    docker = new DockerCli(api.socket);
    store.commit(
        Bootstrap.create(
            Cluster.newBuilder().setId("clusterxxxxxxxxxxxxxxxxxx").build(),
            RootAuthority.create(Instant.now(), random),
            Node.newBuilder()
                .setId(FakeNode.ID)
                .setSpec(
                    NodeSpec.newBuilder()
                        .setRole(NodeRole.NODE_ROLE_MANAGER)
                        .setAvailability(NodeAvailability.NODE_AVAILABILITY_ACTIVE))
                .setDescription(api.node.description())
                .setStatus(NodeStatus.newBuilder().setState(NodeState.NODE_STATE_READY))
                .setManagerStatus(
                    ManagerStatus.newBuilder().setAddr("127.0.0.1:2377").setRaftId("r1"))
                .build(),
            Instant.now(),
            random));
    api.node.becomeManager();
  }

  private ServerInterceptor notingPrincipals() {
    return new ServerInterceptor() {
      @Override
      public <Q, R> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
        principals.add(Principals.CURRENT.get());
        return next.startCall(call, headers);
      }
    };
  }

  @AfterEach
  void stop() throws Exception {
    try {
      showEverything();
    } finally {
      api.close();
      events.close();
    }
  }

  /// Has the OpenAPI document judge the objects that the test has left.
  private void showEverything() throws Exception {
    try (var client = api.connect()) {
      for (var path :
          "swarm info nodes services?status=1 tasks networks configs secrets".split(" ", -1)) {
        assertThat(client.get("/v1.47/" + path).status()).isEqualTo(200);
      }
    }
  }

  @Test
  void theSwarmIsShownAndItsTokensRotated() throws Exception {
    var token = docker.ok("swarm", "join-token", "-q", "worker");
    assertThat(token).startsWith("SWMTKN-1-");
    assertThat(docker.ok("swarm", "join-token", "--rotate", "-q", "worker"))
        .startsWith("SWMTKN-1-")
        .isNotEqualTo(token);
    assertThat(docker.ok("swarm", "update", "--dispatcher-heartbeat", "3s"))
        .contains("Swarm updated.");
    assertThat(docker.ok("info", "-f", "{{.Swarm.Cluster.Spec.Dispatcher.HeartbeatPeriod}}"))
        .isEqualTo("3s");
    assertThat(docker.ok("swarm", "ca")).contains("BEGIN CERTIFICATE");
    assertThat(docker.ok("info", "-f", "{{len .Swarm.Cluster.TLSInfo.CertIssuerPublicKey}}"))
        .isEqualTo("91");
  }

  @Test
  void theRoutesRootIsMadeBeforeTheFirstRouteAndIsAlwaysTheSame() throws Exception {
    try (var client = api.connect()) {
      var root = client.get("/skein/v1/routes/ca").body();
      assertThat(root).contains("BEGIN CERTIFICATE").doesNotContain("PRIVATE KEY");
      var index = store.state().index();
      assertThat(client.get("/skein/v1/routes/ca").body()).isEqualTo(root);
      assertThat(store.state().index()).isEqualTo(index);
      assertThat(client.get("/skein/v1/routes").body().strip()).isEqualTo("{\"Routes\":[]}");
    }
  }

  @Test
  void routesAreListedAcrossPages() throws Exception {
    try (var client = api.connect()) {
      for (var service = 0; service < 11; service++) {
        var routes = new StringJoiner(",");
        for (var i = 0; i < 10; i++) {
          routes.add(
              "{\"Host\":\"s%d.example.com\",\"Path\":\"/p%d\",\"TargetPort\":80}"
                  .formatted(service, i));
        }
        var spec =
            "{\"Name\":\"s%d\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}},\"Routes\":[%s]}"
                .formatted(service, routes);
        index(client.request("POST", "/services/create", spec));
      }
      var listed = JsonParser.parseString(client.get("/skein/v1/routes").body()).getAsJsonObject();
      assertThat(listed.getAsJsonArray("Routes")).hasSize(110);
      assertThat(listed.getAsJsonArray("Routes").get(0).toString())
          .contains(
              "\"URL\":\"https://s0.example.com/p0\"",
              "\"HealthyReplicas\":0,\"WantedReplicas\":1,\"TLS\":\"acme\"",
              "skein swarm update --acme-agree-terms");
    }
  }

  @Test
  void theLeaderLearnsWhoAsksAndFillsInTheCounts() throws Exception {
    api.node.replica = store.state();
    try (var client = api.connect()) {
      var spec = "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}}}";
      var version = index(client.request("POST", "/services/create", spec));
      api.node.replica = store.state();
      index(client.request("POST", "/services/web/update?version=" + version, spec));
      assertThat(specOf(client.get("/services/web")).get("Mode"))
          .hasToString("{\"Replicated\":{\"Replicas\":1}}");
    }
    var user = api.monitor.records.getFirst().getUser();
    assertThat(user).startsWith("uid=");
    assertThat(principals)
        .containsOnly(Principal.newBuilder().setUser(user).setRole(api.node.role).build());
    assertThat(api.monitor.records.getLast().getDetailsList()).as("what changed").isEmpty();
  }

  /// The index of a change is the version that it gave to the object.
  @Test
  void anAnswerTellsTheRaftIndexThatItIsTrueAt() throws Exception {
    try (var client = api.connect()) {
      var spec =
          """
          {"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"skein/process","Args":["true"]}},
           "Mode":{"Replicated":{"Replicas":0}}}
          """;
      var created = index(client.request("POST", "/services/create", spec));
      var read = client.get("/services/web");
      assertThat(versionOf(read)).isEqualTo(created);
      assertThat(index(read)).isGreaterThanOrEqualTo(created);
      assertThat(client.get("/services").json().getAsJsonArray()).containsExactly(read.json());
      var updated = index(client.request("POST", "/services/web/update?version=" + created, spec));
      assertThat(updated).isGreaterThan(index(read));
      assertThat(versionOf(client.get("/services/web"))).isEqualTo(updated);
      var listed = client.get("/services");
      assertThat(index(listed)).isGreaterThanOrEqualTo(updated);
      assertThat(listed.headers()).containsEntry("content-type", "application/json");
      assertThat(listed.body()).contains("\"Version\":{\"Index\":" + updated + "}");
      assertThat(index(client.request("DELETE", "/services/web", ""))).isGreaterThan(updated);
      assertThat(client.get("/services/web").headers()).doesNotContainKey("x-skein-index");
    }
  }

  /// A client of Docker's reads a spec and sends back what it knows of it.
  @Test
  void whatDockersApiLacksIsKeptOnItsPathsAndRemovedOnOurs() throws Exception {
    try (var client = api.connect()) {
      var spec =
          """
          {"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"skein/process","Args":["true"]}},
           "Mode":{"Replicated":{"Replicas":0}}%s}
          """;
      var created =
          index(
              client.request("POST", "/services/create", spec.formatted(",\"MaxUnavailable\":1")));
      var known = spec.formatted("");
      var version =
          index(client.request("POST", "/v1.41/services/web/update?version=" + created, known));
      assertThat(specOf(client.get("/services/web")).get("MaxUnavailable").getAsLong()).isOne();
      index(client.request("POST", "/services/web/update?version=" + version, known));
      assertThat(specOf(client.get("/services/web")).has("MaxUnavailable")).isFalse();
    }
  }

  /// Dockerd fills these in, and its clients read them without asking.
  @Test
  void whatTheUserLeftOutIsShownAsWhatHolds() throws Exception {
    api.node.replica = store.state();
    try (var client = api.connect()) {
      var created =
          client.request(
              "POST",
              "/v1.47/services/create",
              """
              {"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"skein/process","Args":["true"],
               "Unknown":1}},"Mode":{"Replicated":{"Replicas":0}},
               "EndpointSpec":{"Ports":[{"TargetPort":80,"PublishedPort":8080}]}}
              """);
      assertThat(created.json().getAsJsonObject().get("Warnings").isJsonNull()).isTrue();
      var endpoint = specOf(client.get("/services/web")).getAsJsonObject("EndpointSpec");
      assertThat(endpoint.toString())
          .contains("\"Mode\":\"vip\"", "\"Protocol\":\"tcp\"", "\"PublishMode\":\"ingress\"");
      var swarm = specOf(client.get("/swarm"));
      assertThat(swarm.getAsJsonObject("Orchestration").get("TaskHistoryRetentionLimit").getAsInt())
          .isEqualTo(5);
      assertThat(swarm.getAsJsonObject("Dispatcher").get("HeartbeatPeriod").getAsLong())
          .isPositive();
      assertThat(client.get("/nodes").body()).contains("\"TrustRoot\":\"-----BEGIN CERTIFICATE");
    }
  }

  @Test
  void networksBesideTheTaskTemplateCountUnlessItHasItsOwn() throws Exception {
    var front = docker.ok("network", "create", "-d", "overlay", "front");
    var back = docker.ok("network", "create", "-d", "overlay", "back");
    var spec =
        """
        {"Name":"web","Networks":[{"Target":"front","Aliases":["www"]}],
         "TaskTemplate":{"ContainerSpec":{"Image":"a"},"Networks":[%s]}}
        """;
    try (var client = api.connect()) {
      var version = index(client.request("POST", "/v1.41/services/create", spec.formatted("")));
      assertThat(specOf(client.get("/services/web")).toString()).contains(front, "www");

      var update = "/v1.41/services/web/update?rollback=none&version=" + version;
      index(client.request("POST", update, spec.formatted("{\"Target\":\"back\"}")));
      assertThat(specOf(client.get("/services/web")).toString())
          .contains(back)
          .doesNotContain(front);
    }
  }

  private static final class RegistryIsDown extends ImagesGrpc.ImagesImplBase {
    @Override
    public void resolve(RegistryRequest request, StreamObserver<ResolvedImage> caller) {
      caller.onError(Status.UNKNOWN.withDescription("connection refused").asException());
    }
  }

  @Test
  void aServiceKeepsItsDigestOnlyIfTheLookupOfItsTagFails() throws Exception {
    var name = InProcessServerBuilder.generateName();
    var images = InProcessServerBuilder.forName(name).addService(new RegistryIsDown()).build();
    images.start();
    var local = InProcessChannelBuilder.forName(name).build();
    api.node.local = local;
    try {
      updateWhileTheRegistryIsDown();
    } finally {
      api.node.local = null;
      local.shutdownNow();
      images.shutdownNow();
    }
  }

  /// Docker's client sends a tag that it can't look up without a digest.
  private void updateWhileTheRegistryIsDown() throws Exception {
    var pinned = "app:1@sha256:" + "a".repeat(64);
    var id = docker.ok("service", "create", "-d", "--no-resolve-image", "--name=web", pinned);

    var kept = docker.run("service", "update", "-d", "--image=app:1", "--env-add=A=1", "web");
    assertThat(container(id).getImage()).isEqualTo(pinned);
    assertThat(container(id).getEnvList()).containsExactly("A=1");
    assertThat(kept.err()).contains("web keeps sha256:aaa", "connection refused");

    try (var client = api.connect()) {
      var change = "/skein/v1/services/web/change";
      assertThat(client.request("POST", change, "{\"Image\": \"app:1\"}").body())
          .contains("web keeps sha256:aaa");
    }
    assertThat(container(id).getImage()).isEqualTo(pinned);

    var sent = "app:1@sha256:" + "b".repeat(64);
    docker.ok("service", "update", "-d", "--image=" + sent, "web");
    assertThat(container(id).getImage()).isEqualTo(sent);

    docker.ok("service", "update", "-d", "--no-resolve-image", "--image=app:1", "web");
    assertThat(container(id).getImage()).isEqualTo("app:1");
  }

  private ContainerSpec container(String service) {
    var spec = requireNonNull(store.state().service(service)).getSpec();
    return spec.getTaskTemplate().getContainerSpec();
  }

  /// Prometheus joins a service's virtual IPs with its ports, and a task's ports with its node.
  @Test
  void aServiceThatOnlyPublishesAPortHasTargetsForPrometheus() throws Exception {
    var id = docker.ok("service create -d --no-resolve-image --name web -p 8080:80 a".split(" "));
    var service = requireNonNull(store.state().service(id)).toBuilder();
    service.getEndpointBuilder().addAllPorts(service.getSpec().getEndpointSpec().getPortsList());
    store.commit(ChangeSets.of(Instant.now(), ChangeSets.update(service.build())));
    run(id, 1);
    changeTask(task -> task.addPortsBuilder().setTargetPort(80).setPublishedPort(21_000));

    try (var client = api.connect()) {
      assertThat(client.get("/v1.41/services").body())
          .contains("\"VirtualIPs\":[{\"NetworkID\":\"ingress\",\"Addr\":\"127.0.0.1/32\"}]");
      assertThat(client.get("/v1.41/tasks").body())
          .contains("\"PublishedPort\":21000,\"Protocol\":\"tcp\",\"PublishMode\":\"ingress\"");
      assertThat(client.get("/tasks").body()).as("Skein's client").doesNotContain("21000");
    }
    assertThat(docker.ok("service", "ps", "web")).doesNotContain("21000");
  }

  @Test
  void dockersClientGivesUpOnAJobThatHasFailedForGood() throws Exception {
    var create = "service create -d --name once --mode replicated-job --restart-condition none";
    var id = docker.ok((create + " skein/process false").split(" "));
    run(id, 1);
    assertThat(docker.ok("service", "inspect", "once")).doesNotContain("UpdateStatus");

    changeTask(task -> task.setState(TaskState.TASK_STATE_FAILED));
    assertThat(docker.fails("service", "update", "--label-add", "a=b", "once"))
        .contains("the job has failed: 0 of 1 tasks have completed");
  }

  @Test
  void aRotationWithAnEmptySpecKeepsTheSettings() throws Exception {
    try (var client = api.connect()) {
      var update = "/v1.41/swarm/update?version=";
      var spec = "{\"TaskDefaults\":{\"LogDriver\":{\"Options\":{\"max-size\":\"%s\"}}}}";
      var version = versionOf(client.get("/swarm"));
      assertThat(client.request("POST", update + version, spec.formatted("big")).message())
          .startsWith("TaskDefaults: invalid log option max-size 'big'");
      version = index(client.request("POST", update + version, spec.formatted("1m")));

      version = index(client.request("POST", update + version + "&rotateWorkerToken=True", "{}"));
      assertThat(specOf(client.get("/swarm")).toString()).contains("\"max-size\":\"1m\"");

      index(client.request("POST", update + version, "{\"TaskDefaults\":{}}"));
      assertThat(specOf(client.get("/swarm")).has("TaskDefaults")).isFalse();
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          "Privileges":{"SELinuxContext":{"Disable":true}}  | "SELinuxContext":{"Disable":true}
          "Privileges":{"SELinuxContext":{"Disable":false}} | "ContainerSpec":{"Image":"a"}
          "Privileges":{"SELinuxContext":{"Type":"spc_t"}}  | containers get no SELinux labels
          "Mounts":[{"Type":"tmpfs","Target":"/t","TmpfsOptions":{"Options":[["exec"]]}}] | [["exec"]]
          "Mounts":[{"Type":"tmpfs","Target":"/t","TmpfsOptions":{"Options":[["dev"]]}}]  | tmpfs option 'dev'
          """)
  void aSettingOfDockersIsStoredOrRefusedWithItsReason(String setting, String shown)
      throws Exception {
    var spec =
        "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\",%s}}}"
            .formatted(setting);
    try (var client = api.connect()) {
      var created = client.request("POST", "/v1.47/services/create", spec);
      assertThat((created.status() == 201 ? client.get("/services/web") : created).body())
          .contains(shown);
    }
  }

  private void changeTask(Consumer<TaskStatus.Builder> change) {
    var task = requireNonNull(store.state().task("task1xxxxxxxxxxxxxxxxxxxx")).toBuilder();
    change.accept(task.getStatusBuilder());
    store.commit(ChangeSets.of(Instant.now(), ChangeSets.update(task.build())));
  }

  private static JsonObject specOf(HttpClientSocket.Answer answer) {
    return answer.json().getAsJsonObject().getAsJsonObject("Spec");
  }

  private static long index(HttpClientSocket.Answer answer) {
    assertThat(answer.status()).as(answer.body()).isLessThan(300);
    return Long.parseLong(answer.headers().get("x-skein-index"));
  }

  private static long versionOf(HttpClientSocket.Answer answer) {
    return answer.json().getAsJsonObject().getAsJsonObject("Version").get("Index").getAsLong();
  }

  @Test
  void aManagerShowsHowFarItsOwnCopyIsAndADigestOfIt() throws Exception {
    try (var client = api.connect()) {
      assertThat(client.get("/skein/v1/state").status()).isEqualTo(503);
      api.node.replica = store.state();
      var answer = client.get("/skein/v1/state");
      var json = answer.json().getAsJsonObject();
      assertThat(json.get("Index").getAsLong()).isEqualTo(store.state().index());
      assertThat(json.get("Digest").getAsString()).isEqualTo(SnapshotCodec.digest(store.state()));
      assertThat(index(answer)).isEqualTo(store.state().index());
    }
  }

  @Test
  void nodesAreShownAndChanged() throws Exception {
    assertThat(docker.ok("node", "ls")).contains(FakeNode.ID + " *", "m1", "Ready", "Active");
    docker.ok("node", "update", "--label-add", "zone=a", "--availability", "pause", "m1");
    assertThat(docker.ok("node", "ls", "--filter", "node.label=zone=a", "-q"))
        .isEqualTo(FakeNode.ID);
    assertThat(docker.ok("node", "ls", "--filter", "role=worker", "-q")).isEmpty();
    assertThat(docker.fails("node", "ls", "--filter", "foo=bar")).contains("invalid filter 'foo'");
    assertThat(docker.fails("node", "demote", "m1")).contains("manager");
    assertThat(docker.fails("node", "rm", "m1")).contains("manager");
  }

  @Test
  void aServiceLivesFromCreateToRemove() throws Exception {
    var since = Long.toString(Instant.now().getEpochSecond() - 1);
    var id =
        docker.ok(
            """
            service create -d -q --name web --replicas 2 --publish 8080:80
            --constraint node.role==manager --env A=b --restart-delay 1s
            --stop-grace-period 2s --stop-signal INT --label tier=front skein/process sleep
            100
            """
                .split("\\s"));
    assertThat(docker.ok("service", "ls")).contains("web", "replicated", "0/2", "skein/process");
    assertThat(docker.ok("service", "ls", "-q", "--filter", "label=tier=front"))
        .isEqualTo(id.substring(0, 12));
    run(id, 1);
    assertThat(docker.ok("service", "ls")).contains("1/2");
    assertThat(docker.ok("service", "ps", "web")).contains("web.1", "m1", "Running", "sleeping");
    assertThat(docker.ok("node", "ps", "self")).contains("web.1");
    assertThat(docker.fails("service", "create", "-d", "--name", "web", "skein/process", "a"))
        .contains("web");
    assertThat(
            docker.fails("service create -d --name other -p 8080:80 skein/process a".split("\\s")))
        .contains("8080");
    assertThat(
            docker.fails("service", "create", "-d", "--constraint", "node.x", "skein/process", "a"))
        .contains("node.x");

    docker.ok("service", "scale", "-d", "web=5");
    docker.ok("service", "update", "-d", "--env-add", "C=d", "--publish-rm", "80", "web");
    assertThat(docker.ok("service", "inspect", "--pretty", "web"))
        .contains("Replicas:\t5", "A=b", "C=d")
        .doesNotContain("PublishedPort");
    docker.ok("service", "rollback", "-d", "web");
    assertThat(
            docker.ok(
                "service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Env}}", "web"))
        .isEqualTo("[A=b]");
    docker.ok("service", "rm", "web");
    assertThat(docker.ok("service", "ls", "-q")).isEmpty();
    assertThat(docker.fails("service", "ps", "web")).contains("no such service: web");

    var until = Long.toString(Instant.now().getEpochSecond() + 1);
    var seen =
        docker
            .ok(
                "events",
                "--since",
                since,
                "--until",
                until,
                "--filter",
                "type=service",
                "--format",
                "{{json .}}")
            .lines()
            .map(line -> JsonParser.parseString(line).getAsJsonObject().get("Action").getAsString())
            .toList();
    assertThat(seen).startsWith("create").endsWith("remove").contains("update");
    assertThat(docker.fails("events", "--filter", "foo=bar")).contains("invalid filter 'foo'");
  }

  @Test
  void aConfigLivesFromCreateToRemove() throws Exception {
    var since = Long.toString(Instant.now().getEpochSecond() - 1);
    var file = Files.writeString(api.directory.resolve("motd"), "hello\n");
    var id = docker.ok("config", "create", "--label", "tier=front", "motd", file.toString());
    assertThat(docker.ok("config", "ls", "--format", "{{.ID}} {{.Name}} {{.Labels}}"))
        .isEqualTo(id + " motd tier=front");
    assertThat(docker.ok("config", "ls", "-q", "--filter", "label=tier=back")).isEmpty();
    assertThat(docker.ok("config", "inspect", "--pretty", "MOTD")).contains(id, "hello");
    assertThat(docker.fails("config", "create", "Motd", file.toString()))
        .contains("config Motd already exists");
    assertThat(docker.fails("config", "create", "-x", file.toString())).contains("-x");
    assertThat(docker.fails("config", "create", "a/b", file.toString()))
        .contains("invalid config name 'a/b'");

    // The largest that Docker allows is more than other objects may have.
    Files.write(file, new byte[(1_000 << 10) - 1]);
    docker.ok("config", "create", "large", file.toString());
    Files.write(file, new byte[1_000 << 10]);
    assertThat(docker.fails("config", "create", "larger", file.toString()))
        .contains("less than 1024000 bytes");

    try (var client = api.connect()) {
      var version = versionOf(client.get("/configs/motd"));
      var path = "/configs/motd/update?version=" + version;
      var changed = "{\"Name\":\"motd\",\"Labels\":{\"a\":\"b\"},\"Data\":\"%s\"}";
      assertThat(
              client
                  .request("POST", path, changed.formatted("eA==").replace("motd", "other"))
                  .body())
          .contains("config motd can't be renamed");
      index(client.request("POST", path, changed.formatted("aGVsbG8K")));
      assertThat(client.request("POST", path, changed.formatted("aGVsbG8K")).body())
          .contains("update out of sequence");
    }
    docker.ok("config", "rm", "motd", "large");
    assertThat(docker.ok("config", "ls", "-q")).isEmpty();
    assertThat(docker.fails("config", "rm", "motd")).contains("config motd not found");
    var until = Long.toString(Instant.now().getEpochSecond() + 1);
    var format = "{{.Action}} {{.Actor.Attributes.name}}";
    var filter = "config=motd";
    assertThat(
            docker.ok(
                "events", "--since", since, "--until", until, "-f", filter, "--format", format))
        .isEqualTo("create motd\nupdate motd\nremove motd");
  }

  /// Stands for scheduler and agent: a task of the service runs on the node.
  private void run(String serviceId, int slot) {
    store.commit(
        ChangeSets.of(
            Instant.now(),
            ChangeSets.create(
                Task.newBuilder()
                    .setId("task1xxxxxxxxxxxxxxxxxxxx")
                    .setServiceId(serviceId)
                    .setSlot(slot)
                    .setNodeId(FakeNode.ID)
                    .setSpecVersion(1)
                    .setDesiredState(TaskState.TASK_STATE_RUNNING)
                    .setStatus(
                        TaskStatus.newBuilder()
                            .setState(TaskState.TASK_STATE_RUNNING)
                            .setErr("sleeping"))
                    .build())));
  }

  @Test
  void networksAreCreatedFilteredAndPruned() throws Exception {
    docker.ok(
        "network create -d overlay --ipv6 --label keep=1 --subnet 10.5.0.0/24 --gateway 10.5.0.9 front"
            .split(" "));
    docker.ok("network create -d overlay front2".split(" "));
    assertThat(docker.fails("network create -d overlay front".split(" ")))
        .contains("already exists");
    assertThat(docker.fails("network create -d ipvlan plain".split(" ")))
        .contains("use --driver overlay", "macvlan");
    assertThat(docker.fails("network create -d macvlan plain".split(" ")))
        .contains("needs the option parent");
    assertThat(docker.fails("network create -d macvlan --config-from own plain".split(" ")))
        .contains("-o parent.HOSTNAME=");
    assertThat(docker.fails("network rm host".split(" "))).contains("pre-defined");
    assertThat(docker.fails("network ls -f colour=red".split(" "))).contains("invalid filter");

    assertThat(docker.ok("network", "inspect", "front"))
        .contains("\"Gateway\": \"10.5.0.9\"", "::/64");
    assertThat(docker.ok("network ls -q -f name=^front$".split(" ")).lines()).hasSize(1);
    assertThat(docker.ok("network ls -f scope=swarm --format {{.Name}}".split(" ")).lines())
        .containsExactly("front", "front2", "ingress");
    assertThat(docker.ok("network prune -f --filter until=1h".split(" "))).isEmpty();
    assertThat(docker.ok("network prune -f --filter label!=keep".split(" ")).lines())
        .containsExactly("Deleted Networks:", "front2");
  }

  @Test
  void mistakesThatDockerAcceptsInAStackFileOnlyWarn(@TempDir Path directory) throws Exception {
    var stack =
        """
        services:
          app:
            image: app
            healthcheck: {test: [CMD-SHELL, pg_isready, -U, app]}
            volumes: ["cloud:/data"]
            configs: [{source: settings, mode: 0644}]
            deploy:
              mode: global
              placement: {max_replicas_per_node: 1}
              rollback_config: {failure_action: rollback}
              resources: {limits: {memory: 8M}, reservations: {memory: 16M}}
        volumes: {cloud: {driver: local}}
        configs: {settings: {file: stack.yml}}
        """;
    var file = Files.writeString(directory.resolve("stack.yml"), stack).toString();
    docker.ok("stack", "deploy", "--resolve-image=never", "-c", file, "s");

    assertThat(docker.run("service", "update", "-d", "s_app").err())
        .contains("CMD-SHELL", "max-per-node", "paused", "below its reservation");

    Files.writeString(Path.of(file), stack.replace("0644", "644"));
    assertThat(docker.run("stack", "deploy", "--resolve-image=never", "-c", file, "s").err())
        .contains("Error response", "write 0644");

    Files.writeString(Path.of(file), stack.replace("driver: local", "driver: rclone"));
    assertThat(docker.run("stack", "deploy", "--resolve-image=never", "-c", file, "s").err())
        .contains("Error response", "volume driver rclone is not available");
  }

  @Test
  void eventsGoOnWithoutGapsOrRepeatsWhenLeadersDie() throws Exception {
    leaders.dying = true;
    var process = docker.start("events", "--filter", "type=node", "--format", "{{.Actor.ID}}");
    try (var lines = process.inputReader()) {
      // The first leader dies before any event, the next ones between the events of one commit.
      leaders.deaths.acquire();
      var ids = new ArrayList<String>();
      for (var commit = 0; commit < 3; commit++) {
        var nodes = new ArrayList<Change>();
        for (var i = 0; i < 3; i++) {
          ids.add("n" + commit + i);
          nodes.add(ChangeSets.create(Node.newBuilder().setId(ids.getLast()).build()));
        }
        store.commit(ChangeSets.of(Instant.now(), nodes));
      }
      assertThat(lines.lines().limit(ids.size()).toList()).isEqualTo(ids);
      assertThat(leaders.deaths.availablePermits()).isGreaterThan(1);
    } finally {
      process.destroy();
    }
  }

  /// Breaks the n-th stream of events after n messages.
  private static final class DyingLeaders implements ServerInterceptor {
    final Semaphore deaths = new Semaphore(0);
    volatile boolean dying;
    private final AtomicInteger streams = new AtomicInteger();

    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      return next.startCall(
          new SimpleForwardingServerCall<>(call) {
            private int left = -1;

            @Override
            public void sendMessage(R message) {
              if (!dying || !(message instanceof Event)) {
                super.sendMessage(message);
                return;
              }
              left = left < 0 ? streams.incrementAndGet() : left;
              if (left > 0) {
                super.sendMessage(message);
                if (--left == 0) {
                  super.close(Status.UNAVAILABLE, new Metadata());
                  deaths.release();
                }
              }
            }
          },
          headers);
    }
  }
}
