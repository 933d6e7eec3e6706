package dev.skein.worker.volume.lease;

import static dev.skein.proto.v1.LeaseTerm.LEASE_TERM_HOLDS_LONG;
import static dev.skein.proto.v1.LeaseTerm.LEASE_TERM_SHORT;
import static dev.skein.proto.v1.LeaseTerm.LEASE_TERM_WANTS_LONG;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_DEPOSED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_EXTENDED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_GRANTED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_RELEASED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_WAIT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.worker.volume.lease.OwnerLease.AskLeader;
import dev.skein.worker.volume.lease.OwnerLease.AskStandby;
import dev.skein.worker.volume.lease.OwnerLease.Effect;
import dev.skein.worker.volume.lease.OwnerLease.Extend;
import dev.skein.worker.volume.lease.OwnerLease.Kill;
import dev.skein.worker.volume.lease.OwnerLease.Release;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class OwnerLeaseTest {
  private static final long LEASE = StandbySettings.LEASE.toMillis();
  private static final long LONG = StandbySettings.LONG_LEASE.toMillis();
  private static final long TICK = OwnerLease.TICK.toMillis();

  private final OwnerLease lease = new OwnerLease(LEASE);

  /// Runs for an hour, in which the lease must hold. Returns all effects.
  private List<Effect> anHourWith(Function<Effect, List<Effect>> answers) {
    var all = new ArrayList<Effect>();
    for (var now = 0L; now < 3_600_000; now += TICK) {
      var open = new ArrayDeque<>(lease.tick(now));
      for (var effect = open.poll(); effect != null; effect = open.poll()) {
        all.add(effect);
        open.addAll(answers.apply(effect));
      }
      assertThat(lease.deadline()).isGreaterThan(now + LEASE / 2);
    }
    return all;
  }

  @Test
  void withoutManagersTheStandbyKeepsTheLeaseAndNoLeaderIsAsked() {
    var effects =
        anHourWith(effect ->
            effect instanceof AskStandby(var sentAt, _)
                ? lease.standbyAnswered(sentAt, LEASE_VERDICT_GRANTED, sentAt)
                : List.of());

    assertThat(effects).noneMatch(AskLeader.class::isInstance);
  }

  @Test
  void whileTheStandbyHangsTheLeaderKeepsTheLease() {
    var effects =
        anHourWith(effect ->
            effect instanceof AskLeader(var sentAt, _)
                ? lease.leaderAnswered(sentAt, LEASE_VERDICT_GRANTED)
                : List.of());

    assertThat(effects).filteredOn(AskStandby.class::isInstance).hasSize(1800);
    assertThat(effects).filteredOn(AskLeader.class::isInstance).hasSize(1800);
  }

  @Test
  void aRefusalSendsTheOwnerToTheLeaderAtOnceAndOnlyOnce() {
    assertThat(lease.tick(1000)).containsExactly(new AskStandby(1000, LEASE_TERM_SHORT));

    assertThat(lease.standbyAnswered(1000, LEASE_VERDICT_WAIT, 1010))
        .containsExactly(new AskLeader(1010, false));
    assertThat(lease.tick(2000)).isEmpty();
    assertThat(lease.leaderAnswered(1010, LEASE_VERDICT_WAIT)).isEmpty();
    assertThat(lease.deadline()).isEqualTo(LEASE);
  }

  @Test
  void aLateGrantCountsFromItsRequestAndShortensNothing() {
    lease.renew(1000);
    lease.renew(3000);
    lease.renew(5000);

    assertThat(lease.standbyAnswered(3000, LEASE_VERDICT_GRANTED, 60_000))
        .containsExactly(new Extend(3000 + LEASE));
    assertThat(lease.standbyAnswered(1000, LEASE_VERDICT_GRANTED, 60_000)).isEmpty();
    assertThat(lease.tick(60_000)).containsExactly(new AskLeader(60_000, false));
  }

  @Test
  void theStandbyCanNeitherInventARequestNorDeposeTheOwner() {
    lease.renew(1000);

    assertThat(lease.standbyAnswered(1001, LEASE_VERDICT_GRANTED, 2000)).isEmpty();
    assertThat(lease.standbyAnswered(1000, LEASE_VERDICT_DEPOSED, 2000))
        .containsExactly(new AskLeader(2000, false));
  }

  @Test
  void theStandbysNodeReleasesOnlyAnOwnerThatCanHaveNoSuccessor() {
    var promise = StandbyPromise.NONE.promised(VolumeOrder.getDefaultInstance());
    var ended = VolumeJob.newBuilder();
    assertThat(promise.releases(ended.build())).isFalse();
    ended.getKeepOldBuilder().setSeconds(1);
    assertThat(promise.releases(ended.build())).isTrue();
    assertThat(promise.refused().releases(ended.build())).isFalse();

    lease.renew(1000);
    lease.depose();
    assertThat(lease.standbyAnswered(1000, LEASE_VERDICT_RELEASED, 1100))
        .noneMatch(Release.class::isInstance);
  }

  @Test
  void aDeposedOwnerKillsTakesNoGrantAndAsksOnlyForItsRelease() {
    lease.renew(1000);

    assertThat(lease.leaderAnswered(1000, LEASE_VERDICT_DEPOSED)).containsExactly(new Kill());
    assertThat(lease.standbyAnswered(1000, LEASE_VERDICT_GRANTED, 1100)).isEmpty();
    assertThat(lease.leaderAnswered(1000, LEASE_VERDICT_GRANTED)).isEmpty();
    assertThat(lease.deadline()).isZero();
    assertThat(lease.renew(3000)).containsExactly(new AskLeader(3000, false));
    assertThat(lease.leaderAnswered(3000, LEASE_VERDICT_RELEASED)).containsExactly(new Release());
  }

  @Test
  void aLateAnswerKillsNothingAfterTheRelease() {
    lease.leaderAnswered(3000, LEASE_VERDICT_RELEASED);

    assertThat(lease.leaderAnswered(1000, LEASE_VERDICT_DEPOSED)).isEmpty();
    assertThat(lease.depose()).isEmpty();
    assertThat(lease.tick(9000)).isEmpty();
  }

  @Test
  void onlyAStandbyWithoutARoundBeginsWithALease() {
    var standby = VolumeJob.newBuilder();

    assertThat(OwnerLease.first(standby.build(), 7)).isEqualTo(7 + LEASE);
    standby.setRound(StandbyRound.newBuilder().setNumber(1));
    assertThat(OwnerLease.first(standby.build(), 7)).isZero();
  }

  @Test
  void aRefusalOutlastsARepeatedPromise() {
    var order = VolumeOrder.getDefaultInstance();
    var refused = StandbyPromise.NONE.refused().promised(order);

    assertThat(StandbyPromise.NONE.verdict(LEASE_TERM_SHORT, false)).isEqualTo(LEASE_VERDICT_WAIT);
    assertThat(refused.verdict(LEASE_TERM_SHORT, false)).isEqualTo(LEASE_VERDICT_WAIT);
    assertThat(refused.resumed().verdict(LEASE_TERM_SHORT, false)).isEqualTo(LEASE_VERDICT_GRANTED);
    assertThat(StandbyPromise.NONE.refused().resumed()).isEqualTo(StandbyPromise.NONE);
  }

  /// The owner pauses, and its requests and their answers are delayed, repeated and lost.
  @Test
  void noOrderOfAnswersCarriesTheLeaseBeyondARefusal() {
    for (var seed = 0; seed < 300; seed++) {
      var random = new Random(seed);
      var owner = new OwnerLease(LEASE);
      var refusedAt = random.nextLong(60_000);
      var asked = new ArrayList<Effect>();
      var granted = new ArrayList<Effect>();
      for (var now = 0L; now < 120_000; now += random.nextInt(50) == 0 ? 15_000 : TICK) {
        asked.addAll(owner.tick(now));
        if (now < refusedAt) {
          granted.add(
              asked.get(random.nextBoolean() ? asked.size() - 1 : random.nextInt(asked.size())));
        }
        var answered = granted.isEmpty() ? null : granted.get(random.nextInt(granted.size()));
        if (answered instanceof AskStandby(var sentAt, _)) {
          owner.standbyAnswered(sentAt, LEASE_VERDICT_GRANTED, now);
        } else if (answered instanceof AskLeader(var sentAt, _)) {
          owner.leaderAnswered(sentAt, LEASE_VERDICT_GRANTED);
        }
      }
      assertThat(owner.deadline()).as("seed %d", seed).isLessThanOrEqualTo(refusedAt + LEASE);
    }
  }

  @Test
  void aDaemonThatStopsGetsALongLeaseFromEitherGrantor() {
    assertThat(lease.prepareStop(1000))
        .containsExactly(new AskStandby(1000, LEASE_TERM_WANTS_LONG));
    assertThat(lease.tick(1500)).containsExactly(new AskLeader(1500, true));
    assertThat(lease.isLong(1500)).isFalse();

    assertThat(lease.leaderAnswered(1500, LEASE_VERDICT_EXTENDED))
        .containsExactly(new Extend(1500 + LONG));
    assertThat(lease.isLong(1500)).isTrue();
    lease.renew(3000);
    assertThat(lease.standbyAnswered(3000, LEASE_VERDICT_GRANTED, 3000)).isEmpty();
  }

  @Test
  void theOwnerDeclaresAShortLeaseOnlyOnceItsFencesHaveIt() {
    lease.renew(1000);
    lease.standbyAnswered(1000, LEASE_VERDICT_EXTENDED, 1000);
    assertThat(lease.leaderAnswered(2000, LEASE_VERDICT_GRANTED)).isEmpty();
    assertThat(lease.renew(30_000)).containsExactly(new AskStandby(30_000, LEASE_TERM_HOLDS_LONG));

    assertThat(lease.standbyAnswered(30_000, LEASE_VERDICT_GRANTED, 30_000))
        .containsExactly(new OwnerLease.Shorten(30_000 + LEASE));
    assertThat(lease.renew(31_000)).containsExactly(new AskStandby(31_000, LEASE_TERM_HOLDS_LONG));
    lease.shortened();
    assertThat(lease.tick(31_250)).containsExactly(new AskStandby(31_250, LEASE_TERM_SHORT));
    assertThat(lease.standbyAnswered(31_000, LEASE_VERDICT_EXTENDED, 32_000))
        .containsExactly(new Extend(31_000 + LEASE));
  }

  @Test
  void aFailoverWaitsForALongLeaseUntilTheOwnerHasGivenItUp() {
    var promise = StandbyPromise.NONE.promised(VolumeOrder.getDefaultInstance());
    var byLeader = VolumeOrder.newBuilder().setLeaseExtensions(1).build();

    for (var extended :
        List.of(
            promise.asked(LEASE_TERM_WANTS_LONG, false, 5000),
            promise.asked(LEASE_TERM_SHORT, true, 5000),
            promise.told(byLeader, 5000).told(byLeader, 9000))) {
      assertThat(extended.asked(LEASE_TERM_HOLDS_LONG, false, 6000).left(25_000))
          .hasMillis(LONG - 20_000);
      assertThat(extended.left(LONG)).hasMillis(LEASE);
      assertThat(extended.asked(LEASE_TERM_SHORT, false, 6000).left(7000)).hasMillis(LEASE);
    }
    assertThat(promise.refused().asked(LEASE_TERM_WANTS_LONG, false, 5000).left(5000))
        .hasMillis(LEASE);
  }
}
