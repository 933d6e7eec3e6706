package dev.skein.worker.site;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.worker.site.Custody.News;
import dev.skein.worker.site.Custody.Stage;
import dev.skein.worker.site.Custody.Verdict;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CustodyTest {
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
      Stage stage, Verdict interrupted, Verdict unordered, Verdict failed, Verdict switched) {
    var custody = new Custody(stage, "job");
    assertThat(Stream.of(News.values()).map(news -> custody.on(news, "job")))
        .containsExactly(interrupted, unordered, failed, switched);
    assertThat(Stream.of(News.values()).map(news -> custody.on(news, "earlier")))
        .containsOnly(Verdict.LEAVE);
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
    assertThat(new Custody(note, "job").given(held, kept)).isEqualTo(new Custody(expected, "job"));
  }
}
