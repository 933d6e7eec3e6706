package dev.skein.worker.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import java.util.Random;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PeerRecordTest {
  private final PeerRecord record = new PeerRecord();

  private void rounds(int count, double loss, RandomGenerator random) {
    for (var round = 0; round < count; round++) {
      var sent = record.probes();
      record.roundEnded(sent, (int) random.doubles(sent).filter(draw -> draw >= loss).count());
    }
  }

  private void rounds(int count, double loss) {
    rounds(count, loss, new Random(1));
  }

  @Test
  void aFarPeerIsNotReportedUntilItsAnswersEnd() {
    var far = new PeerRecord();
    far.roundEnded(1, 1);
    var last = 0;
    for (var round = 0; round < 20; round++) {
      var sent = far.probes();
      far.lateAnswers(last, last, 0);
      far.roundEnded(sent, 0);
      last = sent;
      assertThat(far.reported()).isEqualTo(PeerRecord.Verdict.FINE);
    }
    assertThat(far.verdict()).isEqualTo(PeerRecord.Verdict.FINE);
    assertThat(far.probes()).isEqualTo(2);

    far.lateAnswers(2, 0, 2);
    far.roundEnded(2, 0);

    assertThat(far.verdict()).isEqualTo(PeerRecord.Verdict.SILENT);
  }

  @Test
  void repeatedProbesDoNotHideLosses() {
    var lossy = new PeerRecord();
    for (var round = 0; round < 3; round++) {
      lossy.lateAnswers(PeerRecord.BURST, 4, 0);
      lossy.roundEnded(PeerRecord.BURST, PeerRecord.BURST - 4);
    }

    assertThat(lossy.verdict()).isEqualTo(PeerRecord.Verdict.LOSSY);
  }

  @Test
  void aPeerThatHasNeverAnsweredIsBehindAFirewall() {
    rounds(100, 1);

    assertThat(record.verdict()).isEqualTo(PeerRecord.Verdict.FINE);
    assertThat(record.probes()).isEqualTo(1);
  }

  @Test
  void aSilentPeerIsAvoidedSoonReportedLaterAndTrustedWithItsFirstAnswer() {
    rounds(1, 0);
    rounds(2, 1);
    assertThat(record.verdict()).isEqualTo(PeerRecord.Verdict.SILENT);
    assertThat(record.reported()).isEqualTo(PeerRecord.Verdict.FINE);
    rounds(2, 1);
    assertThat(record.reported()).isEqualTo(PeerRecord.Verdict.SILENT);

    rounds(1, 0);

    assertThat(record.verdict()).isEqualTo(PeerRecord.Verdict.FINE);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8})
  void aFifthOfThePacketsIsNoticedAndStaysNoticedUntilItEnds(long seed) {
    var random = new Random(seed);
    rounds(1, 0);
    rounds(40, 0.2, random);
    for (var round = 0; round < 200; round++) {
      rounds(1, 0.2, random);
      assertThat(record.reported()).isEqualTo(PeerRecord.Verdict.LOSSY);
    }

    rounds(5, 0);

    assertThat(record.verdict()).isEqualTo(PeerRecord.Verdict.FINE);
    assertThat(record.probes()).isEqualTo(1);
  }

  @Test
  void anOrdinaryNetworksLossesCountForNothing() {
    var random = new Random(1);
    for (var round = 0; round < 20_000; round++) {
      rounds(1, 0.002, random);
      assertThat(record.verdict()).isEqualTo(PeerRecord.Verdict.FINE);
    }
  }

  @Test
  void eachNodeOfALargeClusterProbesAndIsProbedByAFewPeers() {
    var nodes =
        IntStream.range(1, 60)
            .mapToObj(last -> InetAddress.ofLiteral("10.0.0." + last))
            .collect(Collectors.toSet());

    var probed =
        nodes.stream()
            .flatMap(node -> PeerWatch.watched(node, nodes).stream())
            .collect(Collectors.groupingBy(Function.identity(), Collectors.counting()));

    assertThat(probed.keySet()).isEqualTo(nodes);
    assertThat(probed.values()).containsOnly((long) PeerWatch.PEERS_MAX);
  }
}
