package dev.skein.api.route.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRun;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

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
          new ExecStream(ExecGrpc.newBlockingV2Stub(channel), ExecRun.getDefaultInstance(), false, false);
      assertThatThrownBy(stream::startDetached).isInstanceOf(InterruptedException.class);
      assertThat(stream.isRunning()).isFalse();
      assertThat(cancelled.await(1, TimeUnit.MINUTES)).isTrue();
    } finally {
      channel.shutdownNow();
      server.shutdownNow();
    }
  }
}
