package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.skein.proto.v1.RoundCode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

final class RoundFailureTest {
  @TempDir private Path directory;

  @ParameterizedTest
  @EnumSource(names = {"ROUND_CODE_ABANDONED", "ROUND_CODE_OWNER_FULL"})
  void theOwnersCodeReachesTheStandby(RoundCode code) throws IOException {
    var lab = new RoundLab(directory, directory);
    lab.settling = Duration.ofHours(1);
    lab.beforeFreeze =
        () -> {
          throw new IOException("other words", new RoundFailure(code, "a cause"));
        };

    var failure = catchThrowable(lab::fetch);

    assertThat(failure).hasMessage("other words");
    assertThat(RoundFailure.codeOf(failure)).isEqualTo(code);
  }

  @ParameterizedTest
  @EnumSource(names = {"ROUND_CODE_OWNER_FULL", "ROUND_CODE_STANDBY_FULL"})
  void aLocalRoundNamesItsOneDisk(RoundCode code) throws IOException {
    var lab = new RoundLab(directory, directory);
    // Under a clock that runs backwards, no file settles, so the round needs its pause.
    var seconds = new AtomicLong();
    InstantSource clock = () -> Instant.ofEpochSecond(seconds.addAndGet(-3_600));
    var round = new LocalRound(lab.volumes, RoundLab.NAMES, lab.directory, clock);
    RoundSender.Pause full =
        _ -> {
          throw new RoundFailure(code, "other words");
        };

    assertThatThrownBy(() -> round.copy(full, _ -> {})).hasMessage(LocalRound.NO_ROOM);
  }
}
