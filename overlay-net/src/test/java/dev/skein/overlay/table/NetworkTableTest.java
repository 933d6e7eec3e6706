package dev.skein.overlay.table;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.NetworkEndpoint;
import dev.skein.proto.v1.NetworkUpdate;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class NetworkTableTest {
  /// The nodes to which the service's virtual IP leads while the daemon of `a` restarts.
  private static List<String> ready(Set<String> lost) {
    var update = NetworkUpdate.newBuilder().setComplete(true);
    var network = update.addNetworksBuilder().setNetworkId("n");
    network.getNetworkBuilder().setId("n");
    network.addServicesBuilder().setServiceId("web");
    for (var node : List.of("a", "b")) {
      update.addPeersBuilder().setNodeId(node).setRestarting(node.equals("a"));
      network.addEndpointsBuilder().setId(node).setNodeId(node).setServiceId("web").setReady(true);
    }
    var table = NetworkTable.EMPTY.with(update.build()).avoiding(lost);
    return table.networks().get("n").ready(network.getServices(0)).stream()
        .map(NetworkEndpoint::getNodeId)
        .toList();
  }

  @Test
  void aRestartingNodeIsAvoidedButPreferredToALostOne() {
    assertThat(ready(Set.of())).containsExactly("b");
    assertThat(ready(Set.of("b"))).containsExactly("a");
  }

  @Test
  void anUnattendedTaskServesOnlyWhileNoneIsReady() {
    var update = NetworkUpdate.newBuilder().setComplete(true);
    var network = update.addNetworksBuilder().setNetworkId("n");
    network.getNetworkBuilder().setId("n");
    var web = network.addServicesBuilder().setServiceId("web").setAnswersEarly(true).build();
    network.addEndpointsBuilder().setId("old").setServiceId("web").setUnattended(true);
    var successor = network.addEndpointsBuilder().setId("new").setServiceId("web");

    successor.setStarting(true);
    assertThat(NetworkTable.EMPTY.with(update.build()).networks().get("n").ready(web))
        .extracting(NetworkEndpoint::getId)
        .containsExactly("old");

    successor.setStarting(false).setReady(true);
    assertThat(NetworkTable.EMPTY.with(update.build()).networks().get("n").ready(web))
        .extracting(NetworkEndpoint::getId)
        .containsExactly("new");
  }
}
