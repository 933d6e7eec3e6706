package dev.skein.manager.session.dispatch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.capacity.stats.ClusterStats;
import dev.skein.manager.session.log.LogBroker;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Heartbeat;
import dev.skein.proto.v1.NodeState;
import dev.skein.state.IdSource;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// The order in which a busy dispatcher does its work.
@Timeout(60)
final class DispatchLoopTest {
  private static final AgentMessage HEARTBEAT =
      AgentMessage.newBuilder().setHeartbeat(Heartbeat.getDefaultInstance()).build();

  private final LinkedBlockingQueue<String> told = new LinkedBlockingQueue<>();
  private final DispatchLoop loop;
  private volatile Instant now = DispatchWorld.START;

  DispatchLoopTest() {
    var world = new DispatchWorld();
    world.cluster();
    List.of("n1", "n2", "n3").forEach(id -> world.node(id, NodeState.NODE_STATE_READY));
    var ids = new IdSource(new Random(1));
    var logs = new LogBroker(ids, () -> now);
    loop =
        new DispatchLoop(
            "m1",
            world.store,
            ids,
            () -> now,
            logs,
            new ClusterStats(() -> now),
            new Takeover(false, ""));
    logs.begin(world.store, loop::execute, loop::send);
  }

  @AfterEach
  void close() {
    loop.close(Status.UNAVAILABLE, new Metadata());
  }

  /// Says hello, and sends one heartbeat as soon as the session is accepted.
  private AgentStream hello(int number) {
    var connection = new Connection("n" + number);
    var stream = new AgentStream(number, connection.node, "", connection);
    connection.onAccepted = () -> loop.received(stream, HEARTBEAT);
    var hello = AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(connection.node));
    hello.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    loop.opened(stream, AgentMessage.newBuilder().setHello(hello).build());
    return stream;
  }

  @Test
  void heartbeatsGoBeforeWaitingHellosAndAnAbandonedHelloCostsNothing() throws Exception {
    hello(1);
    loop.closed(hello(2), false);
    hello(3);

    loop.start();

    assertThat(List.of(told.take(), told.take(), told.take(), told.take()))
        .containsExactly("n1 ACCEPTED", "n1 HEARTBEAT", "n3 ACCEPTED", "n3 HEARTBEAT");
  }

  @Test
  void aHeartbeatThatWaitsBehindLongWorkIsNotMissed() throws Exception {
    var stream = hello(1);
    loop.start();
    assertThat(List.of(told.take(), told.take())).endsWith("n1 HEARTBEAT");

    loop.execute(() -> {
      loop.received(stream, HEARTBEAT);
      now = now.plusSeconds(1);
      loop.execute(() -> {
        now = now.plusMillis(3_100);
        loop.received(stream, HEARTBEAT);
      });
    });

    assertThat(List.of(told.take(), told.take())).containsOnly("n1 HEARTBEAT");
  }

  private final class Connection extends ServerCallStreamObserver<DispatcherMessage> {
    private final String node;
    private Runnable onAccepted = () -> {};

    Connection(String node) {
      this.node = node;
    }

    @Override
    public void onNext(DispatcherMessage message) {
      if (message.hasAccepted() || message.hasHeartbeat()) {
        told.add(node + " " + message.getMessageCase());
      }
      if (message.hasAccepted()) {
        onAccepted.run();
      }
    }

    @Override
    public void onError(Throwable failure) {
      told.add(node + " " + failure.getMessage());
    }

    @Override
    public void onCompleted() {}

    @Override
    public boolean isReady() {
      return true;
    }

    @Override
    public boolean isCancelled() {
      return false;
    }

    @Override
    public void request(int count) {}

    @Override
    public void setOnReadyHandler(Runnable handler) {}

    @Override
    public void setOnCancelHandler(Runnable handler) {}

    @Override
    public void setCompression(String compression) {}

    @Override
    public void setMessageCompression(boolean enable) {}

    @Override
    public void disableAutoInboundFlowControl() {}
  }
}
