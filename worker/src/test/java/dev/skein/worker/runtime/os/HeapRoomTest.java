package dev.skein.worker.runtime.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class HeapRoomTest {
  private final HeapRoom heap = new HeapRoom();
  private long heapBytes = 50L << 20;
  private Duration used = Duration.ZERO;

  @Test
  void theHeapIsWideOnlyWhileTheDaemonStaysBusy() {
    var flags = ratios();
    work(1, 10);
    work(1, 900);
    work(1, 10);
    assertThat(ratios()).isEqualTo(flags);
    work(3, 900);
    work(5, 150);
    assertThat(ratios().getFirst()).isGreaterThan(flags.getFirst());
    work(5, 150);
    assertThat(ratios()).isEqualTo(flags);
  }

  @Test
  void aLargeHeapHasRoomEnough() {
    var flags = ratios();
    work(3, 900);
    heapBytes = 4L << 30;
    work(1, 900);
    assertThat(ratios()).isEqualTo(flags);
  }

  private void work(int ticks, int millisEach) {
    for (var i = 0; i < ticks; i++) {
      used = used.plusMillis(millisEach);
      heap.follow(used, heapBytes);
    }
  }

  private static List<Integer> ratios() {
    return List.of(HeapRoom.get("MinHeapFreeRatio"), HeapRoom.get("MaxHeapFreeRatio"));
  }
}
