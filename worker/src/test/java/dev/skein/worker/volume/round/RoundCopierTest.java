package dev.skein.worker.volume.round;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.RoundCode;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.worker.volume.job.AbandonedRoundException;
import dev.skein.worker.volume.job.VolumeCopier.PermanentFailure;
import dev.skein.worker.volume.standby.RoundFailure;
import java.io.IOException;
import org.junit.jupiter.api.Test;

final class RoundCopierTest {
  private static IOException failure(RoundCode code) {
    return RoundCopier.failure(VolumeOrder.getDefaultInstance(), new RoundFailure(code, "words"));
  }

  @Test
  void aFailuresCodeDecidesHowTheJobGoesOn() {
    assertThat(failure(RoundCode.ROUND_CODE_ABANDONED)).isInstanceOf(AbandonedRoundException.class);
    assertThat(failure(RoundCode.ROUND_CODE_OWNER_FULL))
        .isInstanceOf(AbandonedRoundException.class);
    assertThat(failure(RoundCode.ROUND_CODE_STANDBY_FULL)).isInstanceOf(PermanentFailure.class);
    assertThat(failure(RoundCode.ROUND_CODE_UNSPECIFIED)).isExactlyInstanceOf(IOException.class);
  }
}
