package dev.skein.common.net;

/// What the rounds of [TcpProbe]s say about one network path. Not thread-safe.
public final class ProbeHistory {
  /// After a lost probe, a round has this many. One probe a second would take minutes to tell a
  /// lossy network from a single lost packet.
  public static final int BURST = 20;

  private static final int SILENT_ROUNDS = 2;
  private static final int LOSSY_ROUNDS = 2;

  /// A round is lossy if at least this many of a burst are lost.
  private static final int LOST_MIN = 2;

  /// Rounds without loss after which a path is trusted again.
  private static final int CLEAN_ROUNDS = 5;

  /// A shorter fault is not worth a write of the managers.
  private static final int REPORTED_ROUNDS = 3;

  /// The state of a path.
  public enum Verdict {
    FINE,
    LOSSY,
    SILENT
  }

  private boolean hasResponded;
  private boolean isFar;
  private int misses;
  private int lossyRounds;
  private int cleanRounds = CLEAN_ROUNDS;
  private int badRounds;

  /// Until the first response nothing counts: a firewall may drop the probes, and nothing else.
  public boolean hasResponded() {
    return hasResponded;
  }

  /// The number of rounds since the last response.
  public int misses() {
    return misses;
  }

  /// The number of probes that the next round needs to measure loss.
  public int probes() {
    if (isFar || misses >= SILENT_ROUNDS) {
      return 2;
    }
    return cleanRounds < CLEAN_ROUNDS ? BURST : 1 + misses;
  }

  /// Takes the late responses to the last round, before the present one ends. If at least half of a
  /// round's responses were late and none is missing, the peer is only far away. TCP repeats a lost
  /// probe, so fewer late responses are losses.
  public void recordLateResponses(int sent, int late, int missing) {
    isFar = sent > 1 && missing == 0 && 2 * late >= sent;
    if (isFar) {
      misses = 0;
      lossyRounds = 0;
      cleanRounds = CLEAN_ROUNDS;
    }
  }

  /// Ends a round. One without probes counts as a miss, but not as a sign of loss.
  public void recordRound(int sent, int responses) {
    hasResponded |= responses > 0;
    if (!hasResponded) {
      return;
    }
    misses = responses == 0 ? misses + 1 : 0;
    if (responses > 0 && sent - responses >= LOST_MIN) {
      lossyRounds++;
    }
    if (sent > 0) {
      cleanRounds = responses == 0 || sent - responses >= LOST_MIN ? 0 : cleanRounds + 1;
    }
    if (cleanRounds >= CLEAN_ROUNDS) {
      lossyRounds = 0;
    }
    badRounds = verdict() == Verdict.FINE ? 0 : badRounds + 1;
  }

  /// Ends a round whose missing responses were withheld, and not lost. Further bursts are useless,
  /// unless an earlier one has shown real loss.
  public void recordRateLimit() {
    if (lossyRounds == 0) {
      cleanRounds = CLEAN_ROUNDS;
    }
    recordRound(1, 1);
  }

  /// Starts the bursts, because other traffic has lost a packet. Bursts that are under way keep
  /// their count, or else one overloaded replica would keep a repaired path lossy.
  public void suspectLoss() {
    if (hasResponded && cleanRounds >= CLEAN_ROUNDS) {
      cleanRounds = 0;
    }
  }

  /// The present state.
  public Verdict verdict() {
    if (misses >= SILENT_ROUNDS) {
      return Verdict.SILENT;
    }
    return lossyRounds >= LOSSY_ROUNDS ? Verdict.LOSSY : Verdict.FINE;
  }

  /// The verdict once it has lasted.
  public Verdict reported() {
    return badRounds >= REPORTED_ROUNDS ? verdict() : Verdict.FINE;
  }
}
