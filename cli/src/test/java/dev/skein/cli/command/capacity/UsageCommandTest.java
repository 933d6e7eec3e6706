package dev.skein.cli.command.capacity;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.UsageHistory;
import java.util.List;
import org.junit.jupiter.api.Test;

class UsageCommandTest {
  @Test
  void aGapDiffersFromZero() {
    var history = UsageHistory.newBuilder().addAllCpus(List.of(0.0, -1.0, 2.0, -1.0));
    history.addAllSentBytes(List.of(0.0, 0.0));
    history.addSummariesBuilder().setMeasure("CPUs").setNow(-1).setAverage(1).setPeak(2.5);
    history.addSummariesBuilder().setMeasure("SentBytes");
    assertThat(
            UsageCommand.table(history.build())
                .lines()
                .map(line -> line.replaceAll(" +", " ").strip()))
        .containsExactly(
            "MEASURE NOW AVERAGE PEAK SINCE 1970-01-01T00:00:00Z",
            "CPUs -- 1 2.5 ▁·█·",
            "Net sent 0B/s 0B/s 0B/s ▁▁");
  }
}
