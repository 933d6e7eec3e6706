package dev.skein.chaos.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.chaos.fault.Fault.Effect;
import java.util.Map;
import org.junit.jupiter.api.Test;

class FaultTest {

  private static Fault fault(String name) {
    return FaultCatalogue.find(name).orElseThrow();
  }

  @Test
  void aNodeLeavesOnlyIfItIsCutOffFromAllPeers() {
    assertThat(fault("partition").effect(Map.of())).isEqualTo(Effect.NODE_LEAVES);
    assertThat(fault("partition").effect(Map.of("peers", "w1"))).isEqualTo(Effect.NODE_STAYS);
    assertThat(fault("power.cut.all").effect(Map.of())).isEqualTo(Effect.ALL_NODES_LEAVE);
  }

  @Test
  void anOptionWithoutAValueIsLeftOutUnlessTheFaultNeedsIt() {
    assertThat(FaultCatalogue.options(fault("task.kill"), Map.of())).isEmpty();
    assertThatThrownBy(() -> FaultCatalogue.options(fault("partition.service"), Map.of()))
        .hasMessageContaining("peer");
  }
}
