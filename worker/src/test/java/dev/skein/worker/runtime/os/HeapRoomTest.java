package dev.skein.worker.runtime.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class HeapRoomTest {
  @Test
  void aWidenedHeapGoesBackToTheFlags() {
    var flags = ratios();
    var heap = new HeapRoom();
    heap.widen();
    heap.widen();
    assertThat(ratios().getFirst()).isGreaterThan(flags.getFirst());
    heap.restore();
    assertThat(ratios()).isEqualTo(flags);
  }

  private static List<Integer> ratios() {
    return List.of(HeapRoom.get("MinHeapFreeRatio"), HeapRoom.get("MaxHeapFreeRatio"));
  }
}
