package dev.skein.node.swarm;

import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_OFF;
import static dev.skein.proto.v1.TunnelPhase.TUNNEL_PHASE_ON;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelSettings;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FirstEncryptionTest {
  private static final TunnelSettings ON = TunnelSettings.newBuilder().setEnabled(true).build();

  private static NodeDescription founder(boolean capable) {
    var node = NodeDescription.newBuilder();
    node.addCapabilitiesBuilder()
        .setName(Tunnels.CAPABILITY)
        .setAvailable(capable)
        .setReason(capable ? "" : "install wireguard-tools");
    return node.build();
  }

  @ParameterizedTest
  @CsvSource({
    "'', true, 0, true, TUNNEL_PHASE_ON",
    "port: 5000, true, 2377, true, TUNNEL_PHASE_ON",
    "'', true, 2377, true, TUNNEL_PHASE_PREPARING",
    "'', false, 0, true, TUNNEL_PHASE_OFF",
    "enabled: false, true, 0, false, TUNNEL_PHASE_OFF"
  })
  void aNewClusterEncryptsUnlessTheUserOptsOut(
      String asked, boolean capable, int busyPort, boolean enabled, TunnelPhase phase)
      throws IOException {
    var settings = TextFormat.parse(asked, TunnelSettings.class);
    var first = FirstEncryption.ofNew(settings, founder(capable), port -> port != busyPort);
    assertThat(first.settings().getEnabled()).isEqualTo(enabled);
    assertThat(first.phase()).isEqualTo(phase);
  }

  @Test
  void anExplicitDemandFailsOnANodeThatCannotEncrypt() {
    assertThatThrownBy(() -> FirstEncryption.ofNew(ON, founder(false), _ -> true))
        .hasMessageContaining("install wireguard-tools");
  }

  @Test
  void aNodeThatCannotEncryptRestoresAnEncryptedClusterOnlyAlone() {
    var backup = Cluster.newBuilder().setTunnelPhase(TUNNEL_PHASE_ON);
    backup.getSpecBuilder().setTunnel(ON);
    var alone = FirstEncryption.restored(backup.build(), true, founder(false), _ -> true);
    assertThat(alone.getTunnelPhase()).isEqualTo(TUNNEL_PHASE_OFF);
    assertThat(alone.getSpec().getTunnel()).isEqualTo(ON);
    assertThatThrownBy(
            () -> FirstEncryption.restored(backup.build(), false, founder(false), _ -> true))
        .hasMessageContainingAll("install wireguard-tools", "--drop-nodes", "--rejoin-within");
    assertThat(FirstEncryption.restored(alone, true, founder(true), _ -> true).getTunnelPhase())
        .isEqualTo(TUNNEL_PHASE_ON);
  }
}
