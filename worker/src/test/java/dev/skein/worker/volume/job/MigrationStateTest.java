package dev.skein.worker.volume.job;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.worker.volume.job.MigrationState.Action;
import dev.skein.worker.volume.job.MigrationState.Event;
import dev.skein.worker.volume.job.MigrationState.Stage;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class MigrationStateTest {
  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          # stage,  INTERRUPTED, UNORDERED, FAILED,   SWITCHED
          OWNED,    LEAVE,       LEAVE,     LEAVE,    LEAVE
          SENDING,  CONTINUE,    CONTINUE,  CONTINUE, KILL
          RELEASED, LEAVE,       LEAVE,     CONTINUE, KILL
          WAITING,  KILL,        KILL,      KILL,     KILL
          COMPLETE, LEAVE,       KILL,      KILL,     CONTINUE
          """)
  void onlyNewsOfItsOwnJobDecidesAboutAGuest(
      Stage stage, Action interrupted, Action unordered, Action failed, Action switched) {
    var migrationState = new MigrationState(stage, "job");
    assertThat(Stream.of(Event.values()).map(news -> migrationState.on(news, "job")))
        .containsExactly(interrupted, unordered, failed, switched);
    assertThat(Stream.of(Event.values()).map(news -> migrationState.on(news, "earlier")))
        .containsOnly(Action.LEAVE);
  }

  @ParameterizedTest
  @CsvSource(
      textBlock =
          """
          # note,   held,  kept,  custody
          SENDING,  false, false, SENDING
          SENDING,  false, true,  SENDING
          SENDING,  true,  true,  SENDING
          SENDING,  true,  false, RELEASED
          WAITING,  true,  false, WAITING
          COMPLETE, true,  false, COMPLETE
          """)
  void aHeldSourceCountsAsReleasedUnlessItsDaemonHasKeptTheLastState(
      Stage note, boolean held, boolean kept, Stage expected) {
    assertThat(new MigrationState(note, "job").given(held, kept))
        .isEqualTo(new MigrationState(expected, "job"));
  }
}
