package dev.skein.worker.agent.log;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.LogSubscription;
import dev.skein.proto.v1.PublishLogsMessage;
import dev.skein.proto.v1.PublishLogsResponse;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.StreamObserver;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
final class LogPublisherTest {

  private static final class Leader extends DispatcherGrpc.DispatcherImplBase
      implements StreamObserver<PublishLogsMessage> {
    final BlockingQueue<PublishLogsMessage> messages = new LinkedBlockingQueue<>();

    @Override
    public StreamObserver<PublishLogsMessage> publishLogs(StreamObserver<PublishLogsResponse> out) {
      return this;
    }

    @Override
    public void onNext(PublishLogsMessage message) {
      messages.add(message);
    }

    @Override
    public void onError(Throwable failure) {}

    @Override
    public void onCompleted() {}
  }

  @Test
  void aLongSearchWithoutAMatchKeepsTheLeaderWaiting(@TempDir Path directory) throws Exception {
    var leader = new Leader();
    var name = InProcessServerBuilder.generateName();
    var server = InProcessServerBuilder.forName(name).addService(leader).build().start();
    var channel = InProcessChannelBuilder.forName(name).build();
    try (var node = new LogNode(directory);
        var blocking = Executors.newVirtualThreadPerTaskExecutor()) {
      // The whole search would take billions of steps.
      node.run("t1", ("a".repeat(1_999) + "\n").repeat(4_000));
      var asked = LogSubscription.newBuilder().setSubscriptionId("search");
      asked.getSearchBuilder().addSources("web");
      asked.getOptionsBuilder().setStdout(true).setTail(-1);
      asked.getOptionsBuilder().getPatternBuilder().setText("[ab]{900}[cd]");
      var publisher =
          new LogPublisher(_ -> null, _ -> null, node.store()::all, () -> null, blocking);
      publisher.subscribe(asked.build(), "w1", channel);
      try {
        // The greeting and the origin come first, and an end would be the third and last message.
        for (var count = 0; count < 4; count++) {
          assertThat(leader.messages.poll(60, SECONDS).getLinesList()).isEmpty();
        }
      } finally {
        publisher.disconnected();
      }
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }
}
