package dev.skein.chaos.drill;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Timestamp;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.Problem;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

final class AlertWatchTest {

  private static final Problem OLD = Problem.newBuilder().setId("backup-missing/db").build();
  private static final Problem DOWN = Problem.newBuilder().setId("node-down/w1").build();

  private final AlertWatch watch = new AlertWatch();

  private void look(int second, int lastSent, Problem... problems) {
    var channel = AlertChannel.newBuilder().setId("1");
    channel.getSpecBuilder().setName("ops");
    channel.getStatusBuilder().setLastSentAt(Timestamp.newBuilder().setSeconds(lastSent));
    watch.observe(
        List.of(problems), List.of(channel.build()), Duration.ofSeconds(second).toNanos());
  }

  @Test
  void aMessageCountsOnlyIfANewProblemWasOldEnoughForIt() {
    look(0, 0, OLD);
    look(3, 0, OLD, DOWN);
    look(10, 9, OLD, DOWN);
    look(32, 9, OLD, DOWN);
    assertThat(watch.listed()).containsExactly("node-down");
    assertThat(watch.told()).isEmpty();

    look(34, 33, OLD, DOWN);
    assertThat(watch.told()).containsExactly("ops");
  }

  @Test
  void aMessageAboutAnEarlierFaultDoesNotCountShortlyBeforeTheNewProblemIsDue() {
    var down = DOWN.toBuilder().setSince(Timestamp.newBuilder().setSeconds(3)).build();
    look(0, 0, OLD);
    look(3, 0, OLD, down);
    look(30, 29, OLD, down);
    assertThat(watch.told()).isEmpty();

    look(34, 33, OLD, down);
    assertThat(watch.told()).containsExactly("ops");
  }
}
