package dev.skein.cli.progress;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Interrupts;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PollerTest {
  private static final long INTERVAL = 10;

  private final List<Long> pauses = new ArrayList<>();
  private long now;
  private long latency;
  private int pausesUntilInterrupt = Integer.MAX_VALUE;
  private int requests;
  private int closings;

  @Test
  void theFirstRequestIsSentAtOnceAndLaterOnesAfterAPause() throws IOException {
    assertThat(poller(Set.of()).until(answer -> answer == 3)).isTrue();
    assertThat(pauses).containsExactly(INTERVAL, INTERVAL);
  }

  @Test
  void aGivenAnswerTakesThePlaceOfTheFirstRequest() throws IOException {
    assertThat(poller(Set.of()).startingWith(7).until(answer -> answer == 7)).isTrue();
    assertThat(requests).isZero();
  }

  @Test
  void anInterruptEndsTheWaitAndKeepsTheLastAnswer() throws IOException {
    pausesUntilInterrupt = 2;
    var poller = poller(Set.of()).within(15);
    assertThat(poller.until(_ -> false)).isFalse();
    assertThat(poller.hasTimedOut()).isFalse();
    assertThat(poller.answer()).isEqualTo(2);
  }

  @Test
  void theWaitEndsWithTheFirstAnswerAfterItsTimeLimit() throws IOException {
    var poller = poller(Set.of()).within(2 * INTERVAL);
    assertThat(poller.until(_ -> false)).isFalse();
    assertThat(poller.hasTimedOut()).isTrue();
    assertThat(poller.answer()).isEqualTo(4);
  }

  @Test
  void anOutageFailsTheWaitByDefault() {
    assertThatThrownBy(poller(Set.of(1))::next).isInstanceOf(ApiException.class);
  }

  @Test
  void silenceCountsFromTheLastAnswerAndEachOutageClosesTheConnection() {
    var poller = poller(Set.of(2, 3, 5, 6, 7)).toleratingSilence(2 * INTERVAL, () -> closings++);
    assertThatThrownBy(() -> poller.until(answer -> answer > 7)).isInstanceOf(ApiException.class);
    assertThat(requests).isEqualTo(7);
    assertThat(closings).isEqualTo(4);
  }

  @Test
  void onlyOutagesInARowCount() {
    var poller = poller(Set.of(1, 2, 4, 5, 6)).toleratingOutages(2);
    assertThatThrownBy(() -> poller.until(answer -> answer > 6))
        .isInstanceOf(UnreachableException.class);
    assertThat(requests).isEqualTo(6);
  }

  @Test
  void anotherRefusalIsNeverTolerated() {
    var poller =
        new Poller<Integer>(
            context(),
            INTERVAL,
            () -> {
              throw new ApiException(404, "no such service");
            });
    assertThatThrownBy(poller.toleratingOutages(5)::next).hasMessage("no such service");
    assertThat(pauses).isEmpty();
  }

  @Test
  void aChangedPauseAppliesOnce() throws IOException {
    latency = 25;
    var poller = poller(Set.of());
    assertThat(poller.next()).isTrue();
    poller.pauseOnce(1);
    assertThat(poller.next()).isTrue();
    poller.spareLeader();
    assertThat(poller.until(answer -> answer == 4)).isTrue();
    assertThat(pauses).containsExactly(1L, latency, INTERVAL);
  }

  /// Each answer is its request's number. Odd outages lack a leader, and even ones a daemon.
  private Poller<Integer> poller(Set<Integer> outages) {
    return Poller.armed(
        context(),
        INTERVAL,
        () -> {
          now += latency;
          if (outages.contains(++requests)) {
            throw requests % 2 == 1
                ? new ApiException(503, "no leader")
                : new UnreachableException("no daemon", null);
          }
          return requests;
        });
  }

  private CommandContext context() {
    var sink = new PrintStream(OutputStream.nullOutputStream());
    var interrupts =
        new Interrupts() {
          @Override
          public void arm(long lastWordsNanos) {}

          @Override
          public boolean await(long nanos) {
            pauses.add(nanos);
            now += nanos;
            return pauses.size() >= pausesUntilInterrupt;
          }
        };
    var wall = InstantSource.fixed(Instant.EPOCH);
    return new CommandContext(sink, sink, Map.of(), wall, () -> now, interrupts, false, false);
  }
}
