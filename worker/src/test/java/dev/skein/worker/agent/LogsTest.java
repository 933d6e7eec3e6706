package dev.skein.worker.agent;

import static dev.skein.proto.v1.TaskState.TASK_STATE_COMPLETE;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.auth.CallerInterceptor;
import dev.skein.model.access.Principals;
import dev.skein.model.log.LogPositions;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.worker.agent.log.LogStore;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.process.ProcessRuntime;
import dev.skein.worker.runtime.process.ProcessRuntimeConfig;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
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

/// Logs from real processes, by way of the leader, to whoever asks.
@Timeout(180)
@Tag("slow")
final class LogsTest {

  private static final LogOptions ALL =
      LogOptions.newBuilder().setTail(-1).setStdout(true).setStderr(true).build();
  private static final LogOptions FOLLOW = ALL.toBuilder().setFollow(true).build();

  @TempDir Path directory;
  private final Lab lab = new Lab();
  private final List<TaskRuntime> runtimes = new ArrayList<>();
  private volatile Principal caller = Principals.LEADER;
  private Server server;
  private ManagedChannel control;

  @BeforeEach
  void oneManagerLeads() throws Exception {
    lab.manager("m1");
    var broker = lab.lead("m1").logs;
    var name = "logs-" + System.identityHashCode(this);
    server =
        InProcessServerBuilder.forName(name)
            .addService(
                new ControlGrpc.ControlImplBase() {
                  @Override
                  public void logs(LogsRequest request, StreamObserver<LogsResponse> observer) {
                    Context.current()
                        .withValue(Principals.CURRENT, caller)
                        .run(() -> broker.logs(request, observer));
                  }
                })
            .intercept(CallerInterceptor.forLocalCalls("m1"))
            .build()
            .start();
    control = InProcessChannelBuilder.forName(name).build();
  }

  @AfterEach
  void close() throws IOException {
    control.shutdownNow();
    server.shutdownNow();
    lab.close();
    for (var runtime : runtimes) {
      for (var id : List.of("t1", "t2", "t3")) {
        runtime.remove(id);
      }
      runtime.close();
    }
  }

  private Lab.Worker worker(String id) throws IOException {
    var runtime =
        ProcessRuntime.open(
            ProcessRuntimeConfig.of(
                directory.resolve(id),
                "logs-test-" + ProcessHandle.current().pid() + "-" + id,
                List.of()),
            InstantSource.system());
    runtimes.add(runtime);
    lab.node(id, dev.skein.proto.v1.NodeRole.NODE_ROLE_WORKER);
    var worker = lab.worker(id, runtime, AgentJournal.none(), "m1");
    var kept = directory.resolve(id + "-logs");
    worker
        .agent
        .hooks()
        .keepLogsIn(
            new LogStore(kept, worker.agent::tasks, List.of(runtime), InstantSource.system()),
            _ -> {});
    return worker;
  }

  /// What a client gets.
  private static final class Client implements StreamObserver<LogsResponse> {
    final List<LogLine> lines = new CopyOnWriteArrayList<>();
    final List<String> warnings = new CopyOnWriteArrayList<>();
    final List<String> notices = new CopyOnWriteArrayList<>();
    final LogPositions positions = new LogPositions();
    final CompletableFuture<Status> ended = new CompletableFuture<>();

    @Override
    public void onNext(LogsResponse response) {
      response.getStartsList().forEach(positions::add);
      response.getLinesList().forEach(positions::add);
      lines.addAll(response.getLinesList());
      if (!response.getNotice().isEmpty()) {
        notices.add(response.getNotice());
      }
      if (!response.getWarning().isEmpty()) {
        warnings.add(response.getWarning());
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

    List<String> texts() {
      return lines.stream().map(line -> line.getLine().toStringUtf8()).toList();
    }

    Status end() throws Exception {
      return ended.get(60, TimeUnit.SECONDS);
    }
  }

  private Client logs(String ref, ObjectKind kind, LogOptions options) {
    var client = new Client();
    ControlGrpc.newStub(control)
        .logs(
            LogsRequest.newBuilder().setRef(ref).setKind(kind).setOptions(options).build(), client);
    return client;
  }

  private Client search(String source, String pattern, LogOptions options) {
    var request = LogsRequest.newBuilder().setOptions(options);
    request.getOptionsBuilder().getPatternBuilder().setText(pattern);
    request.getSearchBuilder().addSources(source);
    var client = new Client();
    ControlGrpc.newStub(control).logs(request.build(), client);
    return client;
  }

  private Client searched(String source, String pattern) throws Exception {
    var client = search(source, pattern, ALL);
    assertThat(client.end().getCode()).isEqualTo(Status.Code.OK);
    return client;
  }

  private void complete(String task, String service, Lab.Worker worker) {
    lab.task(task, service, worker.id);
    lab.awaitObserved(task, TASK_STATE_COMPLETE);
  }

  private void reap(String task, Lab.Worker worker) {
    lab.remove(Kinds.TASK, task);
    lab.await(task + " is removed", () -> worker.stateOf(task) == null);
  }

  private void place(String service, String name, String stack) {
    var changed = lab.store.state().service(service).toBuilder();
    changed.getSpecBuilder().setName(name).putLabels("com.docker.stack.namespace", stack);
    lab.change(ChangeSets.update(changed.build()).toBuilder());
  }

  private static Principal deployer(String stack) {
    return Principal.newBuilder().setRole(UserRole.USER_ROLE_DEPLOYER).addStacks(stack).build();
  }

  @Test
  void aSearchFindsReapedTasksAndRemovedServicesInTimeOrder() throws Exception {
    var w1 = worker("w1");
    var w2 = worker("w2");
    lab.service("s1", List.of("sh", "-c", "echo noise; echo out of $SKEIN_TASK_ID"));
    complete("t1", "s1", w1);
    complete("t2", "s1", w2);
    complete("t3", "s1", w1);
    reap("t2", w2);
    reap("t1", w1);

    var plain = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, ALL);
    plain.end();
    assertThat(plain.texts()).containsExactly("noise", "out of t3");
    assertThat(searched("s1-name", "out").texts())
        .containsExactly("out of t1", "out of t2", "out of t3");
    assertThat(searched("t2", "").texts()).containsExactly("noise", "out of t2");

    reap("t3", w1);
    lab.remove(Kinds.SERVICE, "s1");
    assertThat(searched("s1-name", "out").lines)
        .hasSize(3)
        .allMatch(line -> line.getTaskName().equals("s1-name.1"));
    assertThat(searched("s1-name", "nowhere").lines).isEmpty();
    assertThat(search("other", "", ALL).end().getCode()).isEqualTo(Status.Code.NOT_FOUND);
    assertThat(search("s1-name", "(", ALL).end().getDescription()).contains("missing closing )");

    w2.kill();
    lab.await(
        "the node is named",
        () -> {
          var client = search("s1-name", "out", ALL);
          client.ended.join();
          return client.notices.contains(
              "node w2 is not connected: any logs that it keeps are missing");
        });
  }

  @Test
  void aDeployerReadsOnlyItsStacksLogsWhoeverHasTheNameNow() throws Exception {
    var w1 = worker("w1");
    lab.service("s1", List.of("echo", "of the shop"));
    place("s1", "web", "blog");
    complete("t1", "s1", w1);
    place("s1", "web", "shop");
    lab.await(
        "the node knows the new stack",
        () -> w1.agent.task("t1").assignment().getStack().equals("shop"));
    reap("t1", w1);
    lab.remove(Kinds.SERVICE, "s1");
    caller = deployer("blog");
    assertThat(search("web", "", ALL).end().getCode()).isEqualTo(Status.Code.NOT_FOUND);
    assertThat(search("t1", "", ALL).end().getCode()).isEqualTo(Status.Code.NOT_FOUND);

    lab.service("s2", List.of("echo", "of the blog"));
    place("s2", "web", "blog");
    complete("t2", "s2", w1);
    assertThat(searched("web", "").texts()).containsExactly("of the blog");
    caller = deployer("shop");
    assertThat(searched("web", "").texts()).containsExactly("of the shop");
    caller = Principals.LEADER;
    assertThat(searched("web", "").texts()).containsExactly("of the shop", "of the blog");
    caller = Principal.newBuilder().setRole(UserRole.USER_ROLE_VIEWER).build();
    assertThat(search("web", "", ALL).end().getCode()).isEqualTo(Status.Code.PERMISSION_DENIED);
  }

  @Test
  void aFollowedSearchGivesKeptLinesOnceAndThenNewMatches() throws Exception {
    var w1 = worker("w1");
    lab.service("s1", List.of("sh", "-c", "echo noise; echo out of $SKEIN_TASK_ID"));
    complete("t1", "s1", w1);
    reap("t1", w1);

    var client = search("s1-name", "out", FOLLOW);
    lab.await("the kept line has come", () -> client.lines.size() == 1);
    w1.cut();
    complete("t2", "s1", w1);
    lab.await("the new line has come", () -> client.texts().contains("out of t2"));
    assertThat(client.texts()).containsExactly("out of t1", "out of t2");
  }

  @Test
  void aFollowedSearchContinuesWithTheNextLeaderWithoutRepeats() throws Exception {
    var w1 = worker("w1");
    lab.service("s1", List.of("sh", "-c", "echo noise; echo out of $SKEIN_TASK_ID"));
    complete("t1", "s1", w1);
    reap("t1", w1);
    complete("t2", "s1", w1);
    var first = search("s1-name", "out", FOLLOW);
    lab.await("both lines have come", () -> first.lines.size() == 2);
    var request = LogsRequest.newBuilder().setResumed(true).setOptions(FOLLOW);
    request.getOptionsBuilder().addAllPositions(first.positions.of(_ -> true));
    request.getOptionsBuilder().getPatternBuilder().setText("out");
    request.getSearchBuilder().addSources("s1-name");
    reap("t2", w1);
    complete("t3", "s1", w1);

    var next = new Client();
    ControlGrpc.newStub(control).logs(request.build(), next);
    lab.await("the new line has come", () -> next.texts().contains("out of t3"));
    assertThat(next.texts()).containsExactly("out of t3");
  }

  @Test
  void theLogsOfAServiceComeFromAllItsNodes() throws Exception {
    worker("w1");
    worker("w2");
    lab.service("s1", List.of("sh", "-c", "echo out of $SKEIN_TASK_ID; echo err >&2"));
    lab.task("t1", "s1", "w1");
    lab.task("t2", "s1", "w2");
    lab.awaitObserved("t1", TASK_STATE_COMPLETE);
    lab.awaitObserved("t2", TASK_STATE_COMPLETE);

    var client = logs("s1-name", ObjectKind.OBJECT_KIND_SERVICE, ALL);

    assertThat(client.end().isOk()).isTrue();
    assertThat(client.texts()).containsExactlyInAnyOrder("out of t1", "err", "out of t2", "err");
    assertThat(client.lines)
        .allSatisfy(line -> {
          assertThat(line.getServiceId()).isEqualTo("s1");
          assertThat(line.getNodeId()).isEqualTo(line.getTaskId().replace('t', 'w'));
        });
  }

  @Test
  void linesOfSeveralTasksAndNodesComeInTheOrderOfTheirTimes() throws Exception {
    worker("w1");
    worker("w2");
    var turn = directory.resolve("turn");
    lab.service(
        "s1",
        List.of(
            "sh",
            "-c",
            "for i in 1 2 3; do me=$i-${SKEIN_TASK_ID#t};"
                + (" while [ ! -e " + turn + "-$me ]; do sleep 0.02; done;")
                + " echo $me; done"));
    lab.task("t1", "s1", "w1");
    lab.task("t2", "s1", "w2");
    lab.task("t3", "s1", "w1");
    var follower = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, FOLLOW);
    for (var line : List.of("1-1", "1-2", "1-3", "2-1", "2-2", "2-3", "3-1", "3-2", "3-3")) {
      Files.createFile(directory.resolve("turn-" + line));
      // A line that is told has its time.
      lab.await(line, () -> follower.texts().contains(line));
    }
    for (var id : List.of("t1", "t2", "t3")) {
      lab.awaitObserved(id, TASK_STATE_COMPLETE);
    }

    var all = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, ALL);
    assertThat(all.end().isOk()).isTrue();
    assertThat(all.texts())
        .containsExactly("1-1", "1-2", "1-3", "2-1", "2-2", "2-3", "3-1", "3-2", "3-3");

    var tail = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, ALL.toBuilder().setTail(1).build());
    assertThat(tail.end().isOk()).isTrue();
    assertThat(tail.texts()).containsExactly("3-1", "3-2", "3-3");
  }

  @Test
  void nothingComesBetweenThePartsOfALongLine() throws Exception {
    worker("w1");
    worker("w2");
    var line = "head -c 200000 /dev/zero | tr '\\0' ${SKEIN_TASK_ID#t}; echo";
    lab.service("s1", List.of("sh", "-c", "for i in 1 2 3 4; do " + line + "; done; sleep 0.5"));
    lab.task("t1", "s1", "w1");
    lab.task("t2", "s1", "w2");
    lab.task("t3", "s1", "w1");
    var follower = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, FOLLOW);
    for (var id : List.of("t1", "t2", "t3")) {
      lab.awaitObserved(id, TASK_STATE_COMPLETE);
    }
    var all = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, ALL);
    assertThat(all.end().isOk()).isTrue();
    lab.await(
        "all lines", () -> follower.lines.stream().filter(it -> !it.getPartial()).count() == 12);

    for (var client : List.of(all, follower)) {
      var joined = new StringBuilder();
      client.lines.forEach(part ->
          joined.append(part.getLine().toStringUtf8()).append(part.getPartial() ? "" : "\n"));
      assertThat(joined.toString().lines())
          .hasSize(12)
          .allMatch(it -> it.matches("(.)\\1{199999}"));
    }
  }

  @Test
  void aFollowerGetsLinesAndTasksThatAppearLater() throws Exception {
    worker("w1");
    worker("w2");
    var go = directory.resolve("go");
    lab.service(
        "s1",
        List.of(
            "sh",
            "-c",
            "echo first of $SKEIN_TASK_ID; while [ ! -e "
                + go
                + " ]; do sleep 0.02; done; echo second of $SKEIN_TASK_ID"));
    lab.run("t1", "s1", "w1");
    var client = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, FOLLOW);
    lab.await("the first line", () -> client.texts().contains("first of t1"));

    lab.task("t2", "s1", "w2");
    lab.await("the new task's line", () -> client.texts().contains("first of t2"));
    Files.createFile(go);

    lab.await("what they write at last", () -> client.lines.size() == 4);
    assertThat(client.texts()).contains("second of t1", "second of t2");
    assertThat(client.ended).isNotDone();
    lab.remove(Kinds.TASK, "t1");
    lab.remove(Kinds.TASK, "t2");
    lab.remove(Kinds.SERVICE, "s1");
    assertThat(client.end().isOk()).isTrue();
  }

  @Test
  void aFollowedTaskThatGetsItsNodeLaterIsHeardAsWellAndNoOther() throws Exception {
    worker("w1");
    lab.service("s1", List.of("sh", "-c", "echo of $SKEIN_TASK_ID; sleep 60"));
    lab.task("t1", "s1", "");
    var client = logs("t1", ObjectKind.OBJECT_KIND_TASK, FOLLOW);
    lab.run("t2", "s1", "w1");

    lab.change(
        Change.newBuilder()
            .setUpdate(Object.newBuilder().setTask(lab.taskOf("t1").toBuilder().setNodeId("w1"))));

    lab.await("the task's line", () -> client.texts().contains("of t1"));
    assertThat(client.texts()).containsExactly("of t1");
  }

  @Test
  void followingOneTaskEndsWithIt() throws Exception {
    worker("w1");
    lab.service("s1", List.of("sh", "-c", "echo a; sleep 0.2; echo b"));
    lab.task("t1", "s1", "w1");

    var client = logs("t1", ObjectKind.OBJECT_KIND_TASK, FOLLOW);

    assertThat(client.end().isOk()).isTrue();
    assertThat(client.texts()).containsExactly("a", "b");
  }

  @Test
  void aNodeThatIsAwayIsAWarningAndNotSilence() throws Exception {
    worker("w1");
    lab.node("w2", dev.skein.proto.v1.NodeRole.NODE_ROLE_WORKER);
    lab.service("s1", List.of("echo", "here"));
    lab.task("t1", "s1", "w1");
    lab.task("t2", "s1", "w2");
    lab.awaitObserved("t1", TASK_STATE_COMPLETE);

    var client = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, ALL);

    assertThat(client.end().isOk()).isTrue();
    assertThat(client.texts()).containsExactly("here");
    assertThat(client.warnings)
        .containsExactly("node w2 is not connected: the logs of 1 task are missing");
  }

  @Test
  void theTailOfALongLogIsAllThatIsSent() throws Exception {
    worker("w1");
    lab.service("s1", List.of("seq", "20000"));
    lab.task("t1", "s1", "w1");
    lab.awaitObserved("t1", TASK_STATE_COMPLETE);

    var tail = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, ALL.toBuilder().setTail(3).build());
    assertThat(tail.end().isOk()).isTrue();
    assertThat(tail.texts()).containsExactly("19998", "19999", "20000");

    var all = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, ALL);
    assertThat(all.end().isOk()).isTrue();
    assertThat(all.lines).hasSize(20_000);
  }

  @Test
  void anUnknownServiceIsNotFound() throws Exception {
    var status = logs("nope", ObjectKind.OBJECT_KIND_SERVICE, ALL).end();

    assertThat(status.getCode()).isEqualTo(Status.Code.NOT_FOUND);
    assertThat(status.getDescription()).isEqualTo("service nope not found");
  }

  @Test
  void theTasksOfARemovedNodeAreANoticeAndNoFailure() throws Exception {
    worker("w1");
    lab.node("w2", dev.skein.proto.v1.NodeRole.NODE_ROLE_WORKER);
    lab.service("s1", List.of("echo", "here"));
    lab.task("t1", "s1", "w1");
    lab.task("t2", "s1", "w2");
    lab.remove(Kinds.NODE, "w2");
    lab.awaitObserved("t1", TASK_STATE_COMPLETE);
    var client = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, ALL);
    assertThat(client.end().isOk()).isTrue();
    assertThat(client.texts()).containsExactly("here");
    assertThat(client.warnings).isEmpty();
    assertThat(client.notices)
        .containsExactly("node w2 was removed, and with it the logs of 1 task");
  }

  @Test
  void aFollowerContinuesWhereItWasEvenWithoutALine() throws Exception {
    worker("w1");
    var go = directory.resolve("go");
    var script =
        "echo old; while [ ! -e $0 ]; do sleep 0.02; done; echo a; echo b; printf c; sleep 60";
    lab.service("s1", List.of("sh", "-c", script, go.toString()));
    lab.run("t1", "s1", "w1");
    var all = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, FOLLOW);
    lab.await("the old line", () -> !all.lines.isEmpty());
    var first = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, FOLLOW.toBuilder().setTail(0).build());
    lab.await("both streams' starts", () -> first.positions.of(_ -> true).size() == 2);
    var resumed = FOLLOW.toBuilder().addAllPositions(first.positions.of(_ -> true));
    Files.createFile(go);
    var second =
        logs("s1", ObjectKind.OBJECT_KIND_SERVICE, resumed.setUnfinishedLines(true).build());
    lab.await("the unfinished line", () -> second.texts().contains("c"));
    assertThat(second.texts()).containsExactly("a", "b", "c");
  }

  @Test
  void aResumedFollowerIsWarnedOfANodeOnlyOnceItIsDown() throws Exception {
    worker("w1");
    lab.node("w2", dev.skein.proto.v1.NodeRole.NODE_ROLE_WORKER);
    lab.service("s1", List.of("echo", "here"));
    lab.task("t1", "s1", "w1");
    lab.task("t2", "s1", "w2");
    var resumed = FOLLOW.toBuilder().addPositions(LogPosition.newBuilder().setTaskId("t2"));
    var client = logs("s1", ObjectKind.OBJECT_KIND_SERVICE, resumed.build());
    lab.await("the other node's line", () -> client.texts().contains("here"));
    assertThat(client.warnings.isEmpty() || lab.stateOf("w2") == NodeState.NODE_STATE_DOWN)
        .isTrue();
    var down = lab.nodeOf("w2").toBuilder();
    down.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN);
    lab.change(Change.newBuilder().setUpdate(Object.newBuilder().setNode(down)));
    lab.await("the warning", () -> !client.warnings.isEmpty());
    assertThat(client.warnings)
        .contains("node w2 is not connected: the logs of 1 task are missing");
  }
}
