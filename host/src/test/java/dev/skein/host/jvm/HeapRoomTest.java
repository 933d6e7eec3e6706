package dev.skein.host.jvm;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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

  @ParameterizedTest
  @ValueSource(longs = {-(160L << 20), -(8L << 20), 0, 1})
  void aHeapThatSeemsEmptyDoesNotGrowToItsLimit(long measured) {
    heapBytes = measured;
    work(3, 900);
    assertThat(ratios()).allMatch(percent -> percent < 90);
  }

  @AfterEach
  void restore() {
    heap.restore();
  }

  private void work(int ticks, int millisEach) {
    for (var i = 0; i < ticks; i++) {
      used = used.plusMillis(millisEach);
      heap.follow(used, heapBytes);
    }
  }

  private List<Integer> ratios() {
    return List.of(heap.get("MinHeapFreeRatio"), heap.get("MaxHeapFreeRatio"));
  }
}
