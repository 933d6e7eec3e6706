package dev.skein.worker.check;

/// What the rounds of probes say about the way to one peer. It has no effects.
final class PeerRecord {
  /// After a lost probe, a round has this many. One probe a second would take minutes to tell a
  /// lossy network from a single lost packet.
  static final int BURST = 20;

  private static final int SILENT_ROUNDS = 2;
  private static final int LOSSY_ROUNDS = 2;

  /// A round is lossy if at least this many of a burst are lost.
  private static final int LOST_MIN = 2;

  /// Rounds without loss after which a peer is trusted again.
  private static final int CLEAN_ROUNDS = 5;

  /// A shorter fault is not worth a write of the managers.
  private static final int REPORTED_ROUNDS = 3;

  enum Verdict {
    FINE,
    LOSSY,
    SILENT
  }

  private boolean hasAnswered;
  private boolean isFar;
  private int silentRounds;
  private int lossyRounds;
  private int cleanRounds = CLEAN_ROUNDS;
  private int badRounds;

  /// The number of probes in the next round.
  int probes() {
    if (isFar || silentRounds >= SILENT_ROUNDS) {
      return 2;
    }
    return !hasAnswered || cleanRounds >= CLEAN_ROUNDS ? 1 : BURST;
  }

  /// Takes the late answers to the last round, before the present one ends. If at least half of a
  /// round's answers were late and none is missing, the peer is only far away. TCP repeats a lost
  /// probe, so fewer late answers are losses.
  void lateAnswers(int sent, int late, int missing) {
    isFar = sent > 1 && missing == 0 && 2 * late >= sent;
    if (isFar) {
      silentRounds = 0;
      lossyRounds = 0;
      cleanRounds = CLEAN_ROUNDS;
    }
  }

  void roundEnded(int sent, int answered) {
    hasAnswered |= answered > 0;
    if (!hasAnswered) {
      // A firewall may drop the probes, and nothing else.
      return;
    }
    silentRounds = answered == 0 ? silentRounds + 1 : 0;
    if (answered > 0 && sent - answered >= LOST_MIN) {
      lossyRounds++;
    }
    cleanRounds = answered == 0 || sent - answered >= LOST_MIN ? 0 : cleanRounds + 1;
    if (cleanRounds >= CLEAN_ROUNDS) {
      lossyRounds = 0;
    }
    badRounds = verdict() == Verdict.FINE ? 0 : badRounds + 1;
  }

  Verdict verdict() {
    if (silentRounds >= SILENT_ROUNDS) {
      return Verdict.SILENT;
    }
    return lossyRounds >= LOSSY_ROUNDS ? Verdict.LOSSY : Verdict.FINE;
  }

  /// The verdict once it has lasted.
  Verdict reported() {
    return badRounds >= REPORTED_ROUNDS ? verdict() : Verdict.FINE;
  }
}
