package dev.skein.worker.volume.lease;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.VolumeOrder;
import org.junit.jupiter.api.Test;

class StandbyPromiseTest {
  private static VolumeOrder order(int port) {
    return VolumeOrder.newBuilder().setSourcePort(port).build();
  }

  @Test
  void anOrderWithoutAPortGetsTheOwnersLastPort() {
    var promise = StandbyPromise.NONE.promised(order(7946));

    assertThat(promise.withPort(order(0))).isEqualTo(order(7946));
    assertThat(promise.withPort(order(8000))).isEqualTo(order(8000));
    assertThat(StandbyPromise.NONE.withPort(order(0))).isEqualTo(order(0));
  }
}
