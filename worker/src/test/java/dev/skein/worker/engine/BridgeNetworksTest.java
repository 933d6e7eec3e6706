package dev.skein.worker.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.net.Cidr;
import dev.skein.proto.v1.EndpointAddresses;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.proto.v1.NetworkSpec;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class BridgeNetworksTest {
  private static final EndpointAddresses ANY = EndpointAddresses.getDefaultInstance();

  private final Path directory;
  private final BridgeNetworks bridges;

  BridgeNetworksTest(@TempDir Path temporary) {
    directory = temporary.resolve("one-off/networks");
    bridges = new BridgeNetworks(directory);
  }

  private Network create(NetworkSpec.Builder spec) throws IOException {
    var id = "db%02x".formatted(bridges.all().size()).repeat(16);
    bridges.create(Network.newBuilder().setId(id).setSpec(spec).build(), Instant.EPOCH);
    return bridges.find(id).orElseThrow();
  }

  private static NetworkSpec.Builder named(String name) {
    return NetworkSpec.newBuilder().setName(name);
  }

  private static EndpointAddresses fixed(String address) {
    return EndpointAddresses.newBuilder().setIpv4Address(address).build();
  }

  @Test
  void networksGetSubnetsOfTheirOwnAndOutliveTheDaemon() throws IOException {
    var first = create(named("one"));
    var second = create(named("two").setEnableIpv6(true));
    assertThat(second.getSubnets(0)).isNotEqualTo(first.getSubnets(0));
    assertThat(second.getSubnets(1).getSubnet()).startsWith("fd53:");
    var next = new BridgeNetworks(directory);
    next.load();
    assertThat(next.all()).containsExactly(first, second);
    assertThat(next.find("db")).as("the name of an overlay network").isEmpty();
  }

  @Test
  void aSubnetFromThePoolAvoidsTheNodesOwnNetworks() {
    var subnets =
        BridgeSubnets.choose(Network.getDefaultInstance(), List.of(Cidr.parse("172.18.0.0/16")));
    assertThat(subnets.getFirst().getSubnet()).isEqualTo("172.19.0.0/22");
  }

  @Test
  void anAddressBelongsToOneContainerAndKeepsItsNetwork() throws IOException {
    var spec = named("small");
    spec.getIpamBuilder().addConfigBuilder().setSubnet("10.9.0.0/24").setIpRange("10.9.0.2/32");
    var network = create(spec);
    assertThat(bridges.lease("a", network, ANY)).containsExactly("10.9.0.2/24");
    assertThat(bridges.lease("a", network, ANY)).containsExactly("10.9.0.2/24");
    assertThatThrownBy(() -> bridges.lease("b", network, ANY))
        .hasMessageContaining("no free address");
    assertThatThrownBy(() -> bridges.lease("b", network, fixed("10.9.0.2")))
        .hasMessageContaining("another container");
    assertThatThrownBy(() -> bridges.lease("b", network, fixed("10.9.0.1")))
        .hasMessageContaining("not a free address");
    assertThat(bridges.lease("b", network, fixed("10.9.0.77"))).containsExactly("10.9.0.77/24");
    bridges.hold("a", NetworkSettings.getDefaultInstance());
    assertThatThrownBy(() -> bridges.remove(network.getId())).hasMessageContaining("container b");
    bridges.hold("b", NetworkSettings.getDefaultInstance());
    bridges.remove(network.getId());
    assertThat(directory).isEmptyDirectory();
  }

  @Test
  void whatANetworkCannotHaveIsRefused() throws IOException {
    create(named("taken"));
    assertThatThrownBy(() -> create(named("taken"))).hasMessageContaining("already exists");
    assertThatThrownBy(() -> create(named("host"))).hasMessageContaining("already exists");
    assertThatThrownBy(() -> create(named("../x"))).hasMessageContaining("invalid network name");
    assertThatThrownBy(
            () -> create(named("x").putOptions("com.docker.network.bridge.enable_icc", "false")))
        .hasMessageContaining("enable_icc is not supported");
  }
}
