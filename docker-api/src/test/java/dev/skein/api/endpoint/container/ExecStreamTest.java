package dev.skein.api.endpoint.container;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.api.http.ApiVersion;
import dev.skein.api.http.Response;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRun;
import io.grpc.Context;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.ArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class ExecStreamTest {
  @Test
  void aCommandIsCancelledWhenItsClientLeavesBeforeItStarts() throws Exception {
    var request = Thread.currentThread();
    var cancelled = new CountDownLatch(1);
    var slow =
        new ExecGrpc.ExecImplBase() {
          @Override
          public void run(ExecRun run, StreamObserver<ExecOutput> caller) {
            ((ServerCallStreamObserver<ExecOutput>) caller)
                .setOnCancelHandler(cancelled::countDown);
            request.interrupt();
          }
        };
    var name = InProcessServerBuilder.generateName();
    var server = InProcessServerBuilder.forName(name).addService(slow).build().start();
    var channel = InProcessChannelBuilder.forName(name).build();
    try {
      var stream =
          new ExecStream(
              ExecGrpc.newBlockingV2Stub(channel), ExecRun.getDefaultInstance(), false, false);
      assertThatThrownBy(stream::startDetached).isInstanceOf(InterruptedException.class);
      assertThat(stream.isRunning()).isFalse();
      assertThat(cancelled.await(1, TimeUnit.MINUTES)).isTrue();
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }

  @Test
  @Timeout(60)
  void aRelayedTerminalForDockerHasNoFramesAndEndsWithItsConnection() throws Exception {
    var cancelled = new CountDownLatch(1);
    var prompt =
        new ExecGrpc.ExecImplBase() {
          @Override
          public void run(ExecRun run, StreamObserver<ExecOutput> caller) {
            ((ServerCallStreamObserver<ExecOutput>) caller)
                .setOnCancelHandler(cancelled::countDown);
            caller.onNext(ExecOutput.getDefaultInstance());
            caller.onNext(ExecOutput.newBuilder().setStdout(ByteString.copyFromUtf8("$ ")).build());
          }
        };
    var name = InProcessServerBuilder.generateName();
    var server = InProcessServerBuilder.forName(name).addService(prompt).build().start();
    var channel = InProcessChannelBuilder.forName(name).build();
    try (var connection = Context.current().withCancellation()) {
      var run =
          ExecRun.newBuilder()
              .setConfig(ExecConfig.newBuilder().setTty(true).setAttachStdout(true));
      var stream = new ExecStream(ExecGrpc.newBlockingV2Stub(channel), run.build(), true, false);
      var answer = (Response.Upgraded) stream.start(ApiVersion.MAX);
      var written = new ArrayList<String>();
      Response.Sink sink =
          bytes -> {
            written.add(new String(bytes, UTF_8));
            connection.cancel(null);
          };
      connection.call(() -> {
        answer.dialogue().hold(() -> ByteString.EMPTY, sink);
        return null;
      });
      assertThat(written).startsWith("$ ");
      cancelled.await();
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }
}
