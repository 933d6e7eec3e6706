package dev.skein.manager;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.tunnel.state.ClusterTunnel;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import java.security.SecureRandom;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class BootstrapTest {

  private static final String FIRST = "https://first.test/directory";
  private static final String SECOND = "https://second.test/directory";

  private static ClusterSpec spec(String directory, boolean agreed, String proxy) {
    var spec = ClusterSpec.newBuilder();
    var routing = spec.getRoutingBuilder().addTrustedProxies(proxy).addProxyProtocolFrom(proxy);
    routing.getAcmeBuilder().setDirectory(directory).setAgreeTerms(agreed);
    return spec.build();
  }

  private static RoutingConfig recovered(String directory, boolean agreed) {
    var store = new InMemoryStore();
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    cluster.setSpec(spec(FIRST, true, "10.0.0.1"));
    store.commit(ChangeSets.of(Instant.EPOCH, ChangeSets.create(cluster.build())));
    var given = spec(directory, agreed, "10.0.0.2");
    return Bootstrap.aloneAgain(
            store.state(), given, Node.getDefaultInstance(), false, Instant.EPOCH)
        .getChanges(0)
        .getUpdate()
        .getCluster()
        .getSpec()
        .getRouting();
  }

  @Test
  void theAgreementHoldsForOneDirectory() {
    assertThat(recovered("", false).getAcme().getAgreeTerms()).isTrue();
    assertThat(recovered(FIRST, false).getAcme().getAgreeTerms()).isTrue();
    assertThat(recovered(SECOND, false).getAcme().getAgreeTerms()).isFalse();
    assertThat(recovered(SECOND, true).getAcme().getAgreeTerms()).isTrue();
  }

  @Test
  void aClusterFoundedWithEncryptionNeverHasPlainText() {
    var random = new SecureRandom();
    var now = Instant.parse("2026-01-01T00:00:00Z");
    var settings = Cluster.newBuilder().setId("c").setTunnelPhase(TunnelPhase.TUNNEL_PHASE_ON);
    settings.getSpecBuilder().getTunnelBuilder().setEnabled(true);
    var first = Node.newBuilder().setId("m1").build();
    var store = new InMemoryStore();
    store.commit(
        Bootstrap.create(settings.build(), RootAuthority.create(now, random), first, now, random));
    assertThat(ClusterTunnel.phase(store.state())).isEqualTo(TunnelPhase.TUNNEL_PHASE_ON);

    store.commit(
        Bootstrap.aloneAgain(store.state(), spec(FIRST, true, "10.0.0.1"), first, false, now));
    assertThat(ClusterTunnel.settings(store.state()).getEnabled()).isTrue();
    assertThat(ClusterTunnel.phase(store.state())).isEqualTo(TunnelPhase.TUNNEL_PHASE_ON);
  }

  @Test
  void theSurvivorKeepsItsVolumeClaimsAndItsDrain() {
    var claim = VolumeClaim.newBuilder().setService("db").setVolume("data").addSlots(1).build();
    var before = Node.newBuilder().setId("m1").addVolumeClaims(claim);
    before.getDrainStartedAtBuilder().setSeconds(7);
    before.getSpecBuilder().setAvailability(NodeAvailability.NODE_AVAILABILITY_DRAIN);
    before.getManagerStatusBuilder().setAddr("10.0.0.1:2377");
    var store = new InMemoryStore();
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    store.commit(ChangeSets.of(Instant.EPOCH, ChangeSets.create(cluster.build())));
    var state = store.commit(ChangeSets.of(Instant.EPOCH, ChangeSets.create(before.build())));
    var self = Node.newBuilder().setId("m1");
    self.getManagerStatusBuilder().setAddr("10.0.0.2:2377");

    var kept =
        Bootstrap.survivor(state, self.build(), NodeAvailability.NODE_AVAILABILITY_UNSPECIFIED);
    var active = Bootstrap.survivor(state, self.build(), NodeAvailability.NODE_AVAILABILITY_ACTIVE);

    assertThat(kept.getVolumeClaimsList()).containsExactly(claim);
    assertThat(kept.getDrainStartedAt().getSeconds()).isEqualTo(7);
    assertThat(kept.getManagerStatus().getAddr()).isEqualTo("10.0.0.2:2377");
    assertThat(active.getVolumeClaimsList()).containsExactly(claim);
    assertThat(active.hasDrainStartedAt()).isFalse();
  }

  @Test
  void givenProxiesReplaceTheFormerOnes() {
    assertThat(recovered("", false).getTrustedProxiesList()).containsExactly("10.0.0.2");
    assertThat(recovered("", false).getProxyProtocolFromList()).containsExactly("10.0.0.2");
  }
}
