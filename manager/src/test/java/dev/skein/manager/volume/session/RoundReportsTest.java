package dev.skein.manager.volume.session;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeReport;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class RoundReportsTest {
  private static VolumeJob afterARound(VolumeJobType type) {
    var job = VolumeJob.newBuilder().setType(type).setMessage("the reason").build();
    var report = VolumeReport.newBuilder().setRound(StandbyRound.newBuilder().setNumber(1));
    return RoundReports.withRound(job, report.build(), Instant.EPOCH);
  }

  @Test
  void aRoundEndsAStandbysErrorButKeepsTheReasonOfAFailedFailover() {
    assertThat(afterARound(VolumeJobType.VOLUME_JOB_TYPE_STANDBY).getMessage()).isEmpty();
    assertThat(afterARound(VolumeJobType.VOLUME_JOB_TYPE_RESTORE).getMessage())
        .isEqualTo("the reason");
  }
}
