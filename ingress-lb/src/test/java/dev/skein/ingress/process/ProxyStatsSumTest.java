package dev.skein.ingress.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Duration;
import dev.skein.proto.v1.GatewayFailure;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.ProxyStats;
import java.util.List;
import org.junit.jupiter.api.Test;

class ProxyStatsSumTest {
  private static GatewayFailure failure(String cause, long count, long age) {
    return GatewayFailure.newBuilder()
        .setCause(cause)
        .setCount(count)
        .setAge(Duration.newBuilder().setSeconds(age))
        .build();
  }

  private static ProxyStats stats(GatewayFailure... failures) {
    return ProxyStats.newBuilder()
        .addCounters(HttpCounters.newBuilder().setHost("a").addAllFailures(List.of(failures)))
        .build();
  }

  private static ProxyStats ejecting(String... taskIds) {
    return ProxyStats.newBuilder()
        .addCounters(HttpCounters.newBuilder().addAllEjectedTaskIds(List.of(taskIds)))
        .build();
  }

  @Test
  void theEjectedTasksOfTheRunningProxiesAreMerged() {
    var sum = new ProxyStatsSum();
    sum.addCounters(ejecting("ended"), 1);
    sum.add(ejecting("a", "b"));
    sum.add(ejecting("b", "c", "d", "e"));

    assertThat(sum.build().getCounters(0).getEjectedTaskIdsList())
        .containsExactly("a", "b", "c", "d");
  }

  @Test
  void theLatestFailuresOfTheRunningProxiesAreMerged() {
    var sum = new ProxyStatsSum();
    sum.addCounters(stats(failure("ended", 1, 0)), 1);
    sum.add(stats(failure("tls", 1, 2), failure("reset", 2, 7), failure("closed", 1, 9)));
    sum.add(stats(failure("reset", 3, 1), failure("limit", 1, 3), failure("timeout", 1, 4)));
    sum.add(stats());

    assertThat(sum.build().getCounters(0).getFailuresList())
        .containsExactly(
            failure("reset", 5, 1),
            failure("tls", 1, 2),
            failure("limit", 1, 3),
            failure("timeout", 1, 4));
  }
}
