package dev.skein.worker.agent;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Heartbeat;
import dev.skein.worker.agent.session.ManagerSession;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
final class SessionKeeperTest {
  private static final Duration PERIOD = Duration.ofMillis(5);
  private static final int SLACK_PERIODS = 10;

  /// Passes by a period with each message that the leader gets.
  private final AtomicLong nanos = new AtomicLong();

  private final CompletableFuture<Long> endedAt = new CompletableFuture<>();

  @Test
  void aSilentLeaderIsGivenUpOnlyAfterTheSlackThatItHasAskedFor() throws Exception {
    var name = InProcessServerBuilder.generateName();
    var server =
        InProcessServerBuilder.forName(name).directExecutor().addService(new Leader()).build();
    server.start();
    var channel = InProcessChannelBuilder.forName(name).directExecutor().build();
    var keeper =
        new SessionKeeper(config(name), _ -> channel, List.of(), Runnable::run, new Ending());
    try {
      keeper.connect(AgentMessage.getDefaultInstance());
      keeper.accepted("one", PERIOD);
      keeper.start();

      assertThat(endedAt.get() / PERIOD.toNanos())
          .isEqualTo(AgentConfig.SILENT_PERIODS + SLACK_PERIODS + 1);
    } finally {
      keeper.stop();
      channel.shutdownNow();
      server.shutdownNow();
    }
  }

  @Test
  void aReplyToTheFirstMessageIsSentBeforeTheCoreHasTakenTheAcceptance() throws Exception {
    var name = InProcessServerBuilder.generateName();
    var server =
        InProcessServerBuilder.forName(name).directExecutor().addService(new Leader()).build();
    server.start();
    var channel = InProcessChannelBuilder.forName(name).directExecutor().build();
    var jobs = new ArrayList<Runnable>();
    var keeper = new SessionKeeper(config(name), _ -> channel, List.of(), jobs::add, new Ending());
    try {
      keeper.connect(AgentMessage.getDefaultInstance());
      keeper.send(AgentMessage.getDefaultInstance());
      assertThat(nanos).as("only the hello").hasValue(PERIOD.toNanos());

      jobs.forEach(Runnable::run);
      keeper.send(AgentMessage.getDefaultInstance());

      assertThat(keeper.isConnected()).isFalse();
      assertThat(nanos).hasValue(2 * PERIOD.toNanos());
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }

  private AgentConfig config(String manager) {
    return new AgentConfig(
        "w1",
        "127.0.0.1",
        List.of(manager),
        InstantSource.system(),
        nanos::get,
        new Random(1),
        Thread.ofVirtual().factory());
  }

  @Test
  void theReasonForAnEndNamesItsCauseOnceAndWithoutAStackTrace() {
    var status = Status.UNAVAILABLE.withDescription("no leader");

    assertThat(SessionKeeper.reason(status)).isEqualTo("UNAVAILABLE: no leader");
    assertThat(SessionKeeper.reason(status.withCause(status.asException())))
        .isEqualTo("UNAVAILABLE: no leader");
    assertThat(SessionKeeper.reason(status.withCause(new IOException("reset"))))
        .isEqualTo("UNAVAILABLE: no leader: java.io.IOException: reset");
  }

  private final class Ending implements SessionKeeper.Listener {
    @Override
    public void received(DispatcherMessage message, ManagerSession session) {}

    @Override
    public void ended(Status status) {
      endedAt.complete(nanos.get());
    }
  }

  /// Sends one heartbeat, and then nothing.
  private final class Leader extends DispatcherGrpc.DispatcherImplBase {
    @Override
    public StreamObserver<AgentMessage> session(StreamObserver<DispatcherMessage> out) {
      var slack = Heartbeat.newBuilder().setSlackMillis((int) PERIOD.toMillis() * SLACK_PERIODS);
      out.onNext(DispatcherMessage.newBuilder().setHeartbeat(slack).build());
      return new StreamObserver<>() {
        @Override
        public void onNext(AgentMessage message) {
          nanos.addAndGet(PERIOD.toNanos());
        }

        @Override
        public void onError(Throwable failure) {}

        @Override
        public void onCompleted() {}
      };
    }
  }
}
