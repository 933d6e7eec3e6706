package dev.skein.overlay.tunnel;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.overlay.tunnel.TunnelLink.Peer;
import dev.skein.overlay.tunnel.TunnelLink.Session;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PeerPathTest {
  private final PeerPath path = new PeerPath(null, true, 0);
  private long now;
  private long received;

  @Test
  void theMtuRisesAtOnceButOneLostProbeDoesNotLowerIt() {
    round(1300, true);
    assertThat(path.mtu()).isEqualTo(1280);
    round(1500, true);
    round(1300, true);
    round(1300, true);
    assertThat(path.mtu()).isEqualTo(1440);
    round(1300, true);
    assertThat(path.mtu()).isEqualTo(1280);
  }

  @Test
  void probesAscendSoThatOffloadingNeverJoinsThem() {
    assertThat(path.beginRound(1300, now)).isSorted().doesNotHaveDuplicates().endsWith(1280, 1300);
  }

  @Test
  void aSessionEndsOnlyWhenNeitherProbesNorTrafficArrive() {
    round(1500, true);
    for (var i = 0; i < 20; i++) {
      received++;
      assertThat(round(0, true)).isFalse();
    }
    assertThat(path.isReached()).isTrue();
    round(0, true);
    round(0, true);
    assertThat(round(0, true)).isTrue();
  }

  @Test
  void aPeerWithoutAHandshakeIsRelayedUntilOneSucceeds() {
    for (var i = 0; i < 7; i++) {
      assertThat(path.isIndirect()).isFalse();
      round(0, false);
    }
    assertThat(path.isIndirect()).isTrue();
    assertThat(path.isReached()).isFalse();
    round(1500, false);
    assertThat(path.isReached()).isTrue();
    round(0, true);
    assertThat(path.isIndirect()).isFalse();
  }

  /// Probes a path that passes packets of this width. Returns whether the session must end.
  private boolean round(int width, boolean greeted) {
    path.beginRound(1440, now).filter(bytes -> bytes <= width).forEach(path::answered);
    now += Tunnel.TICK.toNanos();
    var session = new Session(new Peer(Set.of(), "", 0), greeted, received);
    return path.step(session, Duration.ZERO, now);
  }
}
