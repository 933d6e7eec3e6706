package dev.skein.worker.volume.job;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeReport;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class VolumeJobSchedulerTest {
  private static final VolumeJobEvent RESERVED = new VolumeJobEvent.Reserved(false);
  private static final VolumeJobEvent SUCCEEDED =
      new VolumeJobEvent.Succeeded(VolumeReport.getDefaultInstance());

  private final VolumeJobScheduler scheduler =
      new VolumeJobScheduler("here", VolumeJobExecutor.PATIENCE);

  /// Returns a move to this node of a volume that has the job's name.
  private static VolumeJob.Builder move(String id) {
    return VolumeJob.newBuilder()
        .setId(id)
        .addVolumes(id)
        .setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE)
        .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
        .setTargetNodeId("here");
  }

  private List<String> follow(VolumeJob.Builder... jobs) {
    var orders = VolumeOrders.newBuilder();
    for (var job : jobs) {
      orders.addOrders(VolumeOrder.newBuilder().setJob(job).setSourcePort(1));
    }
    return started(scheduler.follow(orders.build(), Instant.EPOCH));
  }

  private List<String> on(String jobId, VolumeJobEvent event) {
    return started(scheduler.on(jobId, event, Instant.EPOCH));
  }

  private static List<String> started(List<VolumeJobEffect> effects) {
    return effects.stream()
        .filter(VolumeJobEffect.StartStep.class::isInstance)
        .map(VolumeJobEffect.StartStep.class::cast)
        .map(start -> start.order().getJob().getId() + " " + start.step())
        .toList();
  }

  @Test
  void aSlotPassesToTheLongestWaitWhenItsStepHasEnded() {
    var restore = move("e").setType(VolumeJobType.VOLUME_JOB_TYPE_RESTORE);
    follow(move("a"), move("b"), move("c"), move("d"), restore);
    assertThat(on("a", RESERVED)).containsExactly("a PULL");
    assertThat(on("b", RESERVED)).containsExactly("b PULL");
    assertThat(on("d", RESERVED)).isEmpty();
    assertThat(on("c", RESERVED)).isEmpty();
    assertThat(on("e", RESERVED)).containsExactly("e RESTORE");

    assertThat(follow(move("b"), move("c"), move("d"), restore)).isEmpty();
    assertThat(scheduler.isGone("a")).isFalse();
    assertThat(on("a", new VolumeJobEvent.Aborted())).containsExactly("d PULL");
    assertThat(scheduler.isGone("a")).isTrue();
    assertThat(on("b", SUCCEEDED)).containsExactly("c PULL");
  }

  @Test
  void aJobWaitsForADecidedJobOnItsVolumeEvenAfterThatJobsDismissal() {
    var next = move("a").setVolumes(0, "b");
    var failed = move("b").setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_FAILED);
    assertThat(follow(next, failed)).containsExactly("b DISCARD");
    assertThat(follow(next)).isEmpty();
    assertThat(on("b", SUCCEEDED)).containsExactly("a RESERVE");
  }

  @Test
  void noJobIsGoneBeforeTheFirstOrdersOrAfterTheClose() {
    assertThat(scheduler.isGone("a")).isFalse();
    follow(move("a"));
    assertThat(scheduler.close(Instant.EPOCH))
        .containsExactly(new VolumeJobEffect.InterruptStep("a"));
    assertThat(scheduler.hasStopped()).isFalse();
    assertThat(on("a", RESERVED)).isEmpty();
    assertThat(scheduler.hasStopped()).isTrue();
    assertThat(scheduler.isGone("a")).isFalse();
    assertThat(follow(move("a"))).isEmpty();
  }
}
