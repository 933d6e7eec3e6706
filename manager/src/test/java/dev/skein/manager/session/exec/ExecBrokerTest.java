package dev.skein.manager.session.exec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecInput;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRelayGrpc;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ChangeSets;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.BlockingClientCall;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Everything runs on the test's thread, so a call's effects are complete when it returns.
@Timeout(120)
final class ExecBrokerTest {
  private static final ExecOutput SOME =
      ExecOutput.newBuilder().setStdout(ByteString.copyFromUtf8("x")).build();

  private static final ExecOutput TAKEN = ExecOutput.newBuilder().setTaken(true).build();

  private final World world = new World();
  private final List<String> invited = new ArrayList<>();
  private final ExecBroker broker =
      new ExecBroker(
          world::state,
          (node, _) -> CompletableFuture.completedFuture(invited.add(node)),
          (_, _, copy) -> copy);
  private String caller = "";
  private Server server;
  private ManagedChannel channel;
  private BlockingClientCall<?, ExecOutput> client;

  @BeforeEach
  void aClientAsksForACommandOnNodeA() throws IOException {
    world.nodes("a").create(World.replicated("web", 1)).work();
    var task = world.state().tasksOfService("web").iterator().next().toBuilder();
    task.getStatusBuilder().getContainerStatusBuilder().setPid(1);
    world.change(ChangeSets.update(task.build()));
    broker.begin();
    var name = InProcessServerBuilder.generateName();
    server =
        InProcessServerBuilder.forName(name)
            .directExecutor()
            .addService(broker)
            .addService(broker.relay())
            .intercept(new AsCaller())
            .build()
            .start();
    channel = InProcessChannelBuilder.forName(name).directExecutor().build();
    client = run("id");
  }

  private final class AsCaller implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      return Contexts.interceptCall(
          Context.current()
              .withValue(Caller.KEY, new Caller(caller, NodeRole.NODE_ROLE_WORKER))
              .withValue(Principals.CURRENT, Principals.LEADER),
          call,
          headers,
          next);
    }
  }

  @AfterEach
  void close() {
    channel.shutdownNow();
    server.shutdownNow();
  }

  private BlockingClientCall<?, ExecOutput> run(String id) {
    return ExecGrpc.newBlockingV2Stub(channel)
        .run(ExecRun.newBuilder().setId(id).setTarget("web.1").build());
  }

  private BlockingClientCall<ExecOutput, ExecInput> answerAs(String node) throws Exception {
    caller = node;
    var call = ExecRelayGrpc.newBlockingV2Stub(channel).serve();
    call.write(ExecOutput.newBuilder().setInvitation("id").build());
    return call;
  }

  @Test
  void onlyTheTasksNodeGetsTheCommandAndOnlyOnce() throws Exception {
    assertThatThrownBy(() -> answerAs("b").read()).hasMessageContaining("no such invitation");
    var node = answerAs("a");
    assertThat(node.read().hasRun()).isTrue();
    assertThatThrownBy(() -> answerAs("a").read()).hasMessageContaining("no such invitation");
    node.write(SOME);
    assertThat(client.read()).isEqualTo(SOME);
    assertThat(invited).containsExactly("a");
  }

  @Test
  void aNodeWaitsForAClientThatDoesNotRead() throws Exception {
    var node = answerAs("a");
    assertThatThrownBy(
            () -> {
              for (var i = 0; i < 10; i++) {
                node.write(SOME, 200, TimeUnit.MILLISECONDS);
              }
            })
        .isInstanceOf(TimeoutException.class);
    client.read();
    assertThat(node.write(SOME)).isTrue();
  }

  /// The node of a copy into the task, after it has read its command.
  private BlockingClientCall<ExecOutput, ExecInput> nodeOfACopy() throws Exception {
    var copy = CopyRequest.newBuilder().setVolume("v").setNode("a").setInward(true);
    client =
        ExecGrpc.newBlockingV2Stub(channel)
            .run(ExecRun.newBuilder().setId("copy").setCopy(copy).build());
    caller = "a";
    var call = ExecRelayGrpc.newBlockingV2Stub(channel).serve();
    call.write(ExecOutput.newBuilder().setInvitation("copy").build());
    assertThat(call.read().hasRun()).isTrue();
    return call;
  }

  private Future<?> sendPart() {
    var part = ExecInput.newBuilder().setId("copy").setStdin(SOME.getStdout());
    return ExecGrpc.newFutureStub(channel).send(part.build());
  }

  @Test
  void severalPartsOfACopyAreOnTheirWayAtOnce() throws Exception {
    var node = nodeOfACopy();
    for (var i = 1; i < ExecRelay.COPY_PARTS_MAX; i++) {
      var part = sendPart();
      node.read();
      part.get(1, TimeUnit.MINUTES);
    }
    var last = sendPart();
    node.read();
    assertThat(last).isNotDone();

    node.write(TAKEN);

    last.get(1, TimeUnit.MINUTES);
  }

  @Test
  void inputWaitsForANodeThatClaimsToHaveTakenWhatItHasNotRead() throws Exception {
    var node = nodeOfACopy();
    var part = sendPart();
    node.write(TAKEN);
    assertThat(part).isNotDone();

    node.read();

    part.get(1, TimeUnit.MINUTES);
  }

  @Test
  void bothSidesLearnThatTheLeaderChanged() throws Exception {
    var node = answerAs("a");
    node.read();
    broker.end();
    assertThatThrownBy(client::read).hasMessageContaining("leader changed");
    assertThat(node.read()).isNull();
  }

  @Test
  void aNodeGetsNoMoreCommandsThanItsLimit() {
    for (var i = 1; i < ExecBroker.NODE_RUNS_MAX; i++) {
      run("id" + i);
    }
    assertThatThrownBy(() -> run("more").read()).hasMessageContaining("its limit");
    assertThat(invited).hasSize(ExecBroker.NODE_RUNS_MAX);
  }
}
