package dev.skein.node.address;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.api.http.ApiException;
import dev.skein.common.net.Cidr;
import dev.skein.proto.v1.InitRequest;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// What `swarm init` takes for the networks to come.
final class DataPathRulesTest {

  @Test
  void whatIsNotGivenIsAsDockerHasIt() {
    var cluster = DataPathRules.of(InitRequest.getDefaultInstance(), List.of()).build();
    assertThat(cluster.getDefaultAddrPoolList()).containsExactly("10.0.0.0/8");
    assertThat(cluster.getSubnetSize()).isEqualTo(24);
    assertThat(cluster.getDataPathPort()).isEqualTo(4789);
  }

  @Test
  void poolsSizesAndPortsHaveLimits() {
    assertThat(of(29, 1024, "10.1.0.0/16", "10.2.0.0/29").getDefaultAddrPoolList()).hasSize(2);
    assertRefused("SubnetSize 30", 30, 0, "10.0.0.0/8");
    assertRefused("DataPathPort 1023", 24, 1023, "10.0.0.0/8");
    assertRefused("DataPathPort 49152", 24, 49_152, "10.0.0.0/8");
    assertRefused("invalid CIDR address \"10.0.0.0\"", 24, 0, "10.0.0.0");
    assertRefused("fd00::/8 is no range of IPv4", 24, 0, "fd00::/8");
    assertRefused("10.1.0.0/25 has no subnet of size /24", 24, 0, "10.1.0.0/25");
    assertRefused("10.1.0.0/16 overlaps 10.0.0.0/8", 24, 0, "10.0.0.0/8", "10.1.0.0/16");
  }

  private static dev.skein.proto.v1.Cluster of(int size, int port, String... pools) {
    return DataPathRules.of(
            InitRequest.newBuilder()
                .setSubnetSize(size)
                .setDataPathPort(port)
                .addAllDefaultAddrPool(List.of(pools))
                .build(),
            List.of())
        .build();
  }

  private static void assertRefused(String reason, int size, int port, String... pools) {
    assertThatThrownBy(() -> of(size, port, pools))
        .isInstanceOf(ApiException.class)
        .hasMessageContaining(reason);
  }

  @Test
  void theDefaultPoolIsAnotherOnlyIfTheHostRoutesAllOfIt() {
    assertThat(defaultPool("10.0.0.0/16")).isEqualTo("10.0.0.0/8");
    assertThat(defaultPool("10.0.0.0/8", "172.17.0.0/16")).isEqualTo("172.16.0.0/12");
    assertThat(defaultPool("10.0.0.0/8", "172.16.0.0/12")).isEqualTo("10.0.0.0/8");
  }

  private static String defaultPool(String... networks) {
    var ranges = Stream.of(networks).map(Cidr::parse).toList();
    return DataPathRules.of(InitRequest.getDefaultInstance(), ranges).getDefaultAddrPool(0);
  }
}
