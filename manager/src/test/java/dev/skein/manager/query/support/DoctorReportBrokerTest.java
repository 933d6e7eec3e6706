package dev.skein.manager.query.support;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeReport;
import dev.skein.proto.v1.ReportRequest;
import dev.skein.state.IdSource;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class DoctorReportBrokerTest {
  @Test
  void onlyTheAskedNodeMayAnswerAndOnlyOnce() throws Exception {
    var asked = new CompletableFuture<DispatcherMessage>();
    var broker =
        new DoctorReportBroker(
            "m1",
            _ -> NodeReport.getDefaultInstance(),
            (_, message) -> CompletableFuture.completedFuture(asked.complete(message)),
            new IdSource(new Random(1)));
    var answer =
        new FutureTask<>(() -> broker.ask(ReportRequest.newBuilder().setNodeId("w1").build()));
    Thread.startVirtualThread(answer);
    var report =
        NodeReport.newBuilder()
            .setId(asked.get(1, TimeUnit.MINUTES).getReportRequest().getId())
            .build();

    assertThat(broker.deliver("w2", report)).isFalse();
    assertThat(broker.deliver("w1", report)).isTrue();
    assertThat(broker.deliver("w1", report)).isFalse();
    assertThat(answer.get()).isEqualTo(report);
  }
}
