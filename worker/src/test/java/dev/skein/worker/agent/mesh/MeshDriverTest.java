package dev.skein.worker.agent.mesh;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.MeshStatus;
import dev.skein.proto.v1.MeshService;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class MeshDriverTest {
  @Test
  void aSkippedTableIsSettledWithTheOneThatReplacesIt() {
    var jobs = new ArrayList<Runnable>();
    var driver =
        new MeshDriver(
            InetAddress.getLoopbackAddress(),
            _ -> new MeshStatus(Set.of(), Map.of()),
            jobs::add,
            _ -> {});
    assertThat(driver.settled()).isDone();

    driver.accept(List.of());
    var first = driver.settled();
    var table = List.of(MeshService.newBuilder().setServiceId("web").build());
    driver.accept(table);
    assertThat(List.of(first, driver.settled())).noneMatch(each -> each.isDone());

    jobs.getFirst().run();
    assertThat(List.of(first, driver.settled())).allMatch(each -> each.isDone());
    assertThat(driver.applied()).isEqualTo(table);
  }
}
