package dev.skein.worker.agent.session;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

final class ManagerFinderTest {

  private final ManagerFinder finder = new ManagerFinder(List.of("a", "b", "c"), new Random(1));

  @Test
  void theFirstTryIsMadeAtOnce() {
    assertThat(finder.pause(Duration.ZERO)).isEqualTo(Duration.ZERO);
  }

  @Test
  void everyManagerIsTriedInTurn() {
    var tried = new HashSet<String>();
    for (var i = 0; i < 3; i++) {
      tried.add(finder.next());
      finder.failed();
    }

    assertThat(tried).containsExactlyInAnyOrder("a", "b", "c");
  }

  @Test
  void aSuccessorIsLookedForQuicklyAndOnlyThenEverMoreSlowly() {
    assertThat(finder.pause(Duration.ZERO)).isZero();
    var quick = Duration.ZERO;
    for (var i = 0; i < ManagerFinder.QUICK_TRIES; i++) {
      finder.failed();
      var pause = finder.pause(Duration.ZERO);
      assertThat(pause).isBetween(ManagerFinder.QUICK.dividedBy(2), ManagerFinder.QUICK);
      quick = quick.plus(pause);
    }
    assertThat(quick).isGreaterThan(Duration.ofMillis(700));

    for (var i = 0; i < 99; i++) {
      finder.failed();
      assertThat(finder.pause(Duration.ZERO)).isLessThanOrEqualTo(ManagerFinder.SLOWEST);
    }
    assertThat(finder.pause(Duration.ZERO))
        .isGreaterThanOrEqualTo(ManagerFinder.SLOWEST.dividedBy(2));
  }

  private void failRounds(int rounds) {
    for (var i = 0; i < rounds * finder.addresses().size(); i++) {
      finder.failed();
      finder.pause(Duration.ZERO);
    }
  }

  @Test
  void afterASlowElectionADeadManagerDoesNotDelayTheTryOfTheNext() {
    failRounds(10);

    for (var i = 0; i < 2; i++) {
      finder.failed();
      assertThat(finder.pause(Duration.ZERO)).isLessThanOrEqualTo(ManagerFinder.QUICK);
    }

    finder.failed();
    assertThat(finder.pause(Duration.ZERO)).isGreaterThan(Duration.ofSeconds(1));
  }

  @Test
  void aNewLeaderThatAnswersTooLateIsSoonTriedAgainButNotWithoutEnd() {
    failRounds(10);

    for (var i = 0; i < ManagerFinder.REDIRECTS_MAX; i++) {
      finder.redirected("c");
      assertThat(finder.pause(Duration.ZERO)).isZero();
      finder.failed();
      assertThat(finder.pause(Duration.ZERO)).isLessThanOrEqualTo(ManagerFinder.QUICK);
    }

    finder.redirected("c");
    assertThat(finder.pause(Duration.ZERO)).isGreaterThan(Duration.ofSeconds(1));
  }

  @Test
  void theNodesOfALargeClusterSpreadTheirTriesButMakeTheFirstAtOnce() {
    var slack = Duration.ofSeconds(2);
    finder.failed();
    assertThat(finder.pause(slack)).isZero();

    finder.failed();

    assertThat(finder.pause(slack)).isBetween(Duration.ofMillis(500), Duration.ofSeconds(1));
    assertThat(finder.pause(Duration.ofMinutes(1))).isLessThanOrEqualTo(ManagerFinder.SLOWEST);
  }

  @Test
  void afterASessionTheFirstTryIsMadeAtOnceAgain() {
    for (var i = 0; i < 100; i++) {
      finder.failed();
    }
    finder.accepted();

    finder.failed();

    assertThat(finder.pause(Duration.ZERO)).isZero();
    assertThat(finder.pause(Duration.ZERO)).isLessThanOrEqualTo(ManagerFinder.QUICK);
  }

  @Test
  void aManagerThatAsksForPatienceIsAskedAgainAfterAWhile() {
    finder.accepted();
    var leader = finder.next();

    finder.busy();

    assertThat(finder.next()).isEqualTo(leader);
    assertThat(finder.pause(Duration.ZERO)).isGreaterThan(ManagerFinder.QUICK.multipliedBy(3));
    finder.busy();
    assertThat(finder.pause(Duration.ZERO)).isGreaterThan(ManagerFinder.QUICK.multipliedBy(7));
  }

  @Test
  void aManagerThatKnowsTheLeaderSendsTheAgentThereAtOnce() {
    assertThat(finder.pause(Duration.ZERO)).isZero();
    finder.redirected("b");
    assertThat(finder.next()).isEqualTo("b");
    assertThat(finder.pause(Duration.ZERO)).isZero();

    finder.redirected("unheard-of");
    assertThat(finder.next()).isEqualTo("unheard-of");
  }

  @Test
  void managersThatSendTheAgentToAndFroDoNotMakeItSpin() {
    assertThat(finder.pause(Duration.ZERO)).isZero();
    var pauses = 0;
    for (var i = 0; i < 2 * (ManagerFinder.REDIRECTS_MAX + 1); i++) {
      finder.redirected(i % 2 == 0 ? "a" : "b");
      if (!finder.pause(Duration.ZERO).isZero()) {
        pauses++;
      }
    }

    assertThat(pauses).isEqualTo(2);
  }

  @Test
  void theAddressesKeptAreBoundedAndListedOnce() {
    finder.known(IntStream.range(0, 1_000).mapToObj(i -> "m" + i % 500).toList());

    assertThat(finder.addresses()).hasSize(ManagerFinder.ADDRESSES_MAX).doesNotHaveDuplicates();
    assertThat(finder.next()).isEqualTo("m0");
  }

  @Test
  void anAgentNeedsAnAddress() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new ManagerFinder(List.of(), new Random(1)));
  }
}
