package dev.skein.node.member;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.ImageNames;
import dev.skein.worker.agent.session.ManagerSession;
import io.grpc.Channel;
import io.grpc.ClientInterceptors;
import io.grpc.Status;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// All executors are direct, so each step has ended when its call returns.
final class OwnSessionTest {
  private static final AgentMessage MESSAGE = AgentMessage.getDefaultInstance();

  private final List<String> events = new ArrayList<>();
  private final List<Runnable> cleanUp = new ArrayList<>();
  private final AtomicReference<@Nullable Channel> local = new AtomicReference<>();
  private final List<DispatcherMessage> answers = new ArrayList<>();
  private Channel channel;

  @BeforeEach
  void serveBothWays() throws IOException {
    local.set(serve("local"));
    channel = ClientInterceptors.intercept(serve("port"), new OwnSession(local::get));
  }

  @AfterEach
  void stop() {
    cleanUp.forEach(Runnable::run);
  }

  @Test
  void onlyTheSessionStaysWithinTheProcess() {
    open().close();
    var _ =
        DispatcherGrpc.newBlockingStub(channel).findNamedImages(ImageNames.newBuilder().build());

    assertThat(events).containsExactly("local: message", "local: closed", "port: images");
  }

  @Test
  void theSessionEndsWithItsReasonAndTheNextTakesThePort() {
    var session = open();
    local.set(null);
    session.send(MESSAGE);
    session.send(MESSAGE);
    open();

    assertThat(events)
        .containsExactlyInAnyOrder(
            "local: message", "local: CANCELLED", "ended: UNAVAILABLE", "port: message");
  }

  @Test
  void answersWaitUntilTheAgentHasTakenEarlierOnes() {
    var session = open();
    for (var i = 0; i < 100; i++) {
      session.send(MESSAGE);
    }
    assertThat(answers).hasSize(16);

    session.taken();
    assertThat(answers).hasSize(17);
  }

  private ManagerSession open() {
    var session =
        new ManagerSession(
            () -> channel,
            () -> 0,
            answers::add,
            (status, _) -> events.add("ended: " + status.getCode()));
    session.open(MESSAGE);
    return session;
  }

  private Channel serve(String way) throws IOException {
    var name = InProcessServerBuilder.generateName();
    var server = InProcessServerBuilder.forName(name).directExecutor().addService(new Echo(way));
    cleanUp.add(server.build().start()::shutdownNow);
    var opened = InProcessChannelBuilder.forName(name).directExecutor().build();
    cleanUp.add(opened::shutdownNow);
    return opened;
  }

  private final class Echo extends DispatcherGrpc.DispatcherImplBase {
    private final String way;

    Echo(String way) {
      this.way = way;
    }

    @Override
    public void findNamedImages(ImageNames request, StreamObserver<ImageNames> out) {
      events.add(way + ": images");
      out.onNext(request);
      out.onCompleted();
    }

    @Override
    public StreamObserver<AgentMessage> session(StreamObserver<DispatcherMessage> out) {
      return new StreamObserver<>() {
        @Override
        public void onNext(AgentMessage message) {
          events.add(way + ": message");
          out.onNext(DispatcherMessage.getDefaultInstance());
        }

        @Override
        public void onError(Throwable failure) {
          events.add(way + ": " + Status.fromThrowable(failure).getCode());
        }

        @Override
        public void onCompleted() {
          events.add(way + ": closed");
          out.onCompleted();
        }
      };
    }
  }
}
