package dev.skein.chaos.drill;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Timestamp;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

final class AlertWatchTest {

  private static final Problem OLD = Problem.newBuilder().setId("backup-missing/db").build();
  private static final Problem DOWN =
      Problem.newBuilder()
          .setId("node-down/w1")
          .setSince(Timestamp.newBuilder().setSeconds(3))
          .build();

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
  void aMessageAboutAnEarlierFaultDoesNotCountIfTheNewProblemWasTooYoungForIt() {
    look(0, 0, OLD);
    look(3, 0, OLD, DOWN);
    look(18, 17, OLD, DOWN);
    look(46, 17, OLD, DOWN);
    assertThat(watch.told()).isEmpty();

    look(48, 47, OLD, DOWN);
    assertThat(watch.told()).containsExactly("ops");
  }

  @Test
  void aProblemThatSharedAnEarlierFaultsMessageCountsOnceItHasLasted() {
    look(0, 0, OLD);
    look(3, 0, OLD, DOWN);
    look(20, 19, OLD, DOWN);
    look(32, 19, OLD, DOWN);
    assertThat(watch.told()).isEmpty();

    look(34, 19, OLD, DOWN);
    assertThat(watch.told()).containsExactly("ops");
  }

  @Test
  void oneProblemMustBeOldEnoughForTheMessageAndLast() {
    var later =
        Problem.newBuilder()
            .setId("replicas-failing/db")
            .setSince(Timestamp.newBuilder().setSeconds(13))
            .build();
    look(0, 0, OLD);
    look(3, 0, OLD, DOWN);
    look(13, 0, OLD, later);
    look(20, 19, OLD, later);
    look(45, 19, OLD, later);
    assertThat(watch.told()).isEmpty();
  }

  @Test
  void aFailoverCountsWithTheNextMessage() {
    var failover =
        Problem.newBuilder()
            .setId("failed-over/db")
            .setType(ProblemType.PROBLEM_TYPE_FAILED_OVER)
            .build();
    look(0, 0, OLD);
    look(3, 2, OLD);
    look(6, 2, OLD, failover);
    assertThat(watch.told()).isEmpty();

    look(8, 7, OLD, failover);
    assertThat(watch.told()).containsExactly("ops");
  }
}
