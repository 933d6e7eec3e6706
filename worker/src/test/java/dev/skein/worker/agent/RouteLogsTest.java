package dev.skein.worker.agent;

import static dev.skein.worker.agent.log.request.TestRequestLog.line;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.log.RequestFilters;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LoggedRequest;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.worker.agent.log.request.RequestSearcher;
import dev.skein.worker.agent.log.request.TestRequestLog;
import dev.skein.worker.agent.log.request.TestRequestLog.Request;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Requests from the nodes' files, by way of the leader, to whoever asks.
@Timeout(180)
@Tag("slow")
final class RouteLogsTest {
  @TempDir Path directory;
  private final Lab lab = new Lab(Duration.ofSeconds(30));
  private volatile Principal caller = Principals.LEADER;
  private Server server;
  private ManagedChannel control;

  @BeforeEach
  void oneManagerLeads() throws Exception {
    var cluster = lab.store.state().clusterOrEmpty().toBuilder();
    cluster.setFeatureLevel(FeatureLevels.PROGRAM);
    lab.change(ChangeSets.update(Kinds.CLUSTER, cluster.build()).toBuilder());
    lab.manager("m1");
    var broker = lab.lead("m1").logs;
    var name = "route-logs-" + System.identityHashCode(this);
    server =
        InProcessServerBuilder.forName(name)
            .addService(
                new ControlGrpc.ControlImplBase() {
                  @Override
                  public void routeLogs(LogsRequest request, StreamObserver<LogsResponse> out) {
                    Context.current()
                        .withValue(Principals.CURRENT, caller)
                        .run(() -> broker.logs(request, out));
                  }
                })
            .intercept(CallerInterceptor.forLocalCalls("m1"))
            .build()
            .start();
    control = InProcessChannelBuilder.forName(name).build();
    service("s1", "shop", "");
    service("s2", "billing", "/api");
  }

  @AfterEach
  void close() {
    control.shutdownNow();
    server.shutdownNow();
    lab.close();
  }

  private void service(String id, String stack, String path) {
    lab.service(id, List.of("true"));
    var service = lab.store.state().service(id).toBuilder();
    var spec = service.getSpecBuilder().putLabels("com.docker.stack.namespace", stack);
    spec.addRoutesBuilder().setHost("shop.test").setPath(path).setNoRequestLog(!path.isEmpty());
    lab.change(ChangeSets.update(Kinds.SERVICE, service.build()).toBuilder());
  }

  private TestRequestLog log(String node) throws IOException {
    return TestRequestLog.in(directory.resolve(node));
  }

  private Lab.Worker start(String node) throws IOException {
    var searcher = new RequestSearcher(log(node).files());
    lab.beforeStart = hooks -> hooks.searchRequestsIn(searcher);
    var worker = lab.worker(node, "m1");
    lab.awaitNode(node, NodeState.NODE_STATE_READY);
    return worker;
  }

  private static final class Client implements StreamObserver<LogsResponse> {
    final List<LoggedRequest> requests = new CopyOnWriteArrayList<>();
    final List<String> remarks = new CopyOnWriteArrayList<>();
    final CompletableFuture<Status> ended = new CompletableFuture<>();

    @Override
    public void onNext(LogsResponse response) {
      response.getLinesList().forEach(line -> requests.add(line.getRequest()));
      if (!response.getWarning().isEmpty()) {
        remarks.add("warning: " + response.getWarning());
      }
      if (!response.getNotice().isEmpty()) {
        remarks.add(response.getNotice());
      }
    }

    @Override
    public void onError(Throwable failure) {
      ended.complete(Status.fromThrowable(failure));
    }

    @Override
    public void onCompleted() {
      ended.complete(Status.OK);
    }

    List<String> ids() {
      return requests.stream().map(LoggedRequest::getRequestId).toList();
    }

    Status end() throws Exception {
      return ended.get(60, TimeUnit.SECONDS);
    }
  }

  private Client call(String address, boolean follow) {
    var options = LogOptions.newBuilder().setStdout(true).setTail(-1).setFollow(follow);
    // A caller can't widen its own access.
    var filter = RequestFilters.parseAddress(address).addStacks("billing");
    var request = LogsRequest.newBuilder().setRequests(filter).setOptions(options);
    var client = new Client();
    ControlGrpc.newStub(control).routeLogs(request.build(), client);
    return client;
  }

  private Client search(String address) throws Exception {
    var client = call(address, false);
    assertThat(client.end()).isEqualTo(Status.OK);
    return client;
  }

  @Test
  void nodesAreMergedByTimeAndAMissingOneIsNamed() throws Exception {
    log("m1").append("s1", "a", 0, line(1, "a") + line(4, "d"));
    log("w1").append("s1", "a", 0, line(2, "b") + line(3, "c"));
    start("m1");
    var worker = start("w1");
    lab.node("w2", NodeRole.NODE_ROLE_WORKER);
    lab.task("t1", "s1", "w2");

    var result = search("shop.test");

    assertThat(result.ids()).containsExactly("a", "b", "c", "d");
    assertThat(result.requests.get(1).getNode()).isEqualTo("w1");
    assertThat(result.requests.get(1).getReplica()).isEqualTo("shop_web.1");
    lab.await("the proxies' table", () -> !worker.mesh.isEmpty());
    assertThat(worker.mesh).extracting(MeshService::getStack).containsOnly("shop", "billing");
    assertThat(result.remarks)
        .containsExactlyInAnyOrder(
            "warning: node w2 is not connected: its requests are missing",
            "route shop.test/api logs no requests, because it has access-log=false");
  }

  @Test
  void aDeployerSeesItsStacksRequestsEvenOfRemovedServicesAndNoOthers() throws Exception {
    var log = log("m1");
    log.append("gone1", "a", 0, new Request(1, "foreign").on("shop.test", "", "other").line());
    log.append("gone2", "a", 0, line(2, "earlier"));
    log.append("gone3", "a", 0, new Request(2, "removed").on("old.test", "", "shop").line());
    log.append("s1", "a", 0, line(3, "current"));
    log.append("s2", "a", 0, new Request(4, "api").on("shop.test", "/api", "billing").line());
    start("m1");
    assertThat(search("shop.test").ids()).containsExactly("foreign", "earlier", "current", "api");

    caller = Principal.newBuilder().setRole(UserRole.USER_ROLE_DEPLOYER).addStacks("shop").build();

    var own = search("shop.test");
    assertThat(own.ids()).containsExactly("earlier", "current");
    assertThat(own.remarks).isEmpty();
    assertThat(search("shop.test/api").ids()).isEmpty();
    assertThat(search("old.test").ids()).containsExactly("removed");
    assertThat(call("shpo.test", false).end().getDescription())
        .isEqualTo("no such route: shpo.test (similar: shop.test)");
    caller = caller.toBuilder().clearStacks().build();
    assertThat(call("shop.test", false).end().getDescription())
        .isEqualTo("no such route: shop.test");
  }

  @Test
  void aFollowerGetsEachRequestOnceFromNodesThatRestartOrJoin() throws Exception {
    log("m1").append("s1", "a", 0, line(1, "before"));
    var first = start("m1");
    var follower = call("shop.test", true);
    lab.await("the first request", () -> follower.ids().contains("before"));

    first.kill();
    log("m1").append("s1", "a", 0, line(1, "meanwhile"));
    start("m1");
    lab.await("the restarted node", () -> follower.ids().contains("meanwhile"));
    log("w1").append("s1", "a", 0, line(3, "joined"));
    start("w1");
    lab.await("the new node", () -> follower.ids().contains("joined"));

    assertThat(follower.ids()).containsExactly("before", "meanwhile", "joined");
  }
}
