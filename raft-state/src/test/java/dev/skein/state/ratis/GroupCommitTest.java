package dev.skein.state.ratis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class GroupCommitTest {
  private final ArrayDeque<Batch> entries = new ArrayDeque<>();
  private final ArrayDeque<Runnable> timers = new ArrayDeque<>();
  private GroupCommit.Readiness readiness = GroupCommit.Readiness.READY;
  private final GroupCommit commit =
      new GroupCommit(
          new GroupCommit.Log() {
            @Override
            public GroupCommit.Readiness readiness() {
              return readiness;
            }

            @Override
            public void append(Batch batch) {
              entries.add(batch);
            }
          },
          () -> new RaftException.NotLeader(null),
          Runnable::run,
          timers::add);

  @Test
  void aFewWritersShareEntriesAndNeverLinger() {
    propose(5);
    assertThat(inFlight()).containsExactly(1, 1);
    finish();
    assertThat(inFlight()).containsExactly(1, 3);
    finish();
    propose(1);
    assertThat(inFlight()).containsExactly(3, 1);
    assertThat(timers).isEmpty();
  }

  @Test
  void largeRecordsDoNotLinger() {
    serve(64);
    var _ = commit.submit(new byte[RaftLimits.RECORD_BYTES_MAX], 1);
    assertThat(inFlight()).containsExactly(1);
  }

  @Test
  void anEntryLingersForManyWriters() {
    serve(64);
    propose(31);
    assertThat(inFlight()).isEmpty();
    propose(1);
    assertThat(inFlight()).containsExactly(32);
  }

  @Test
  void aFullEntryDoesNotLinger() {
    serve(RaftLimits.ENTRY_RECORDS_MAX * 3);
    assertThat(inFlight())
        .containsExactly(RaftLimits.ENTRY_RECORDS_MAX, RaftLimits.ENTRY_RECORDS_MAX);
    propose(RaftLimits.ENTRY_RECORDS_MAX);
    finish();
    assertThat(inFlight())
        .containsExactly(RaftLimits.ENTRY_RECORDS_MAX, RaftLimits.ENTRY_RECORDS_MAX);
  }

  @Test
  void steadyProposalsStopLingeringAfterAStall() {
    serve(64);
    for (int i = 0; i < 200; i++) {
      propose(1);
      if (!entries.isEmpty()) {
        propose(1); // Comes while the entry is stored.
        finish();
      }
    }
    while (!entries.isEmpty()) {
      finish();
    }
    propose(1);
    assertThat(inFlight()).containsExactly(1);
  }

  @Test
  void lingeringEndsWhenTheWritersHaveGone() {
    serve(64);
    propose(1);
    timers.remove().run();
    assertThat(inFlight()).containsExactly(1);
    finish();
    propose(1);
    assertThat(inFlight()).containsExactly(1);
  }

  @Test
  void aTrickleOfProposalsCannotHoldAnEntryBack() {
    serve(1_000);
    propose(1);
    for (int i = 0; i < RaftLimits.LINGERS_MAX; i++) {
      assertThat(inFlight()).isEmpty();
      propose(1);
      timers.remove().run();
    }
    assertThat(inFlight()).containsExactly(RaftLimits.LINGERS_MAX + 1);
  }

  @Test
  void aLingeringProposalIsRefusedWhenLeadershipIsLost() {
    serve(64);
    var answer = commit.submit(new byte[1], 1);
    readiness = GroupCommit.Readiness.NOT_LEADER;
    timers.remove().run();
    assertThat(answer.exceptionNow()).isInstanceOf(RaftException.NotLeader.class);
    assertThat(inFlight()).isEmpty();
  }

  /// Commits an entry with this many proposals.
  private void serve(int writers) {
    readiness = GroupCommit.Readiness.SOON;
    propose(writers);
    readiness = GroupCommit.Readiness.READY;
    commit.drain();
    finish();
  }

  private void propose(int count) {
    for (int i = 0; i < count; i++) {
      var _ = commit.submit(new byte[1], 1);
    }
  }

  private void finish() {
    commit.finished(entries.remove(), null);
  }

  private Stream<Integer> inFlight() {
    return entries.stream().map(entry -> entry.proposals().size());
  }
}
