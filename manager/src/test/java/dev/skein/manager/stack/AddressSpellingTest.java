package dev.skein.manager.stack;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.IpamConfig;
import dev.skein.proto.v1.Network;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Java reads spellings of addresses that Docker's clients reject.
class AddressSpellingTest extends StackWorld {
  private static final String BRACKETED = "[2001:db8::1]";
  private static final IpamConfig UNUSUAL =
      IpamConfig.newBuilder()
          .setSubnet("10.9.0.0/24")
          .setIpRange("10.9.0.16/028")
          .putAuxiliaryAddresses("router", "[10.9.0.05]")
          .build();

  @BeforeEach
  void deployUnusualSpellings() throws Rejection {
    spec("web").clearTaskTemplate();
    container("web").setImage("nginx").getDnsConfigBuilder().addNameservers(BRACKETED);
    file.getContentBuilder()
        .addNetworksBuilder()
        .setName("net")
        .getIpamBuilder()
        .addConfig(UNUSUAL);
    deployed();
  }

  private Network network() {
    return requireNonNull(world.state().byName(Kinds.NETWORK, "net"));
  }

  private ContainerSpec stored() {
    return service("web").getSpec().getTaskTemplate().getContainerSpec();
  }

  @Test
  void admissionStoresTheUsualSpelling() throws Rejection {
    assertThat(stored().getDnsConfig().getNameserversList()).containsExactly("2001:db8::1");
    var subnet = network().getSpec().getIpam().getConfig(0);
    assertThat(subnet.getIpRange()).isEqualTo("10.9.0.16/28");
    assertThat(subnet.getAuxiliaryAddressesMap()).containsEntry("router", "10.9.0.5");
    assertThat(dryRun().changes()).isEmpty();
  }

  @Test
  void whatThePreviousReleaseStoredDeploysAgainWithoutARestart() throws Rejection {
    var network = network().toBuilder();
    network.getSpecBuilder().getIpamBuilder().getConfigBuilder(0).mergeFrom(UNUSUAL);
    world.change(ChangeSets.update(Kinds.NETWORK, network.build()));
    var service = service("web").toBuilder();
    var container = service.getSpecBuilder().getTaskTemplateBuilder().getContainerSpecBuilder();
    container.getDnsConfigBuilder().setNameservers(0, BRACKETED);
    world.change(ChangeSets.update(service.build()));
    var task = task("web").getId();

    deployed();

    assertThat(task("web").getId()).isEqualTo(task);
  }
}
