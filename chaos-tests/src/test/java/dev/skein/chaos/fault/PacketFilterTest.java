package dev.skein.chaos.fault;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.fault.PacketFilter.Direction;
import java.util.List;
import org.junit.jupiter.api.Test;

class PacketFilterTest {

  private static String script(Direction direction, String... peers) {
    return new PacketFilter(List.of(peers), direction, List.of("%1$s lo"), "drop").script("t");
  }

  @Test
  void forwardedPacketsAreFilteredBeforeAndAfterTheirTranslation() {
    assertThat(script(Direction.BOTH, "192.0.2.1", "192.0.2.2"))
        .containsSubsequence(
            "hook prerouting priority -350",
            "iifname lo accept",
            "ip saddr { 192.0.2.1, 192.0.2.2 } drop",
            "hook postrouting priority 350",
            "oifname lo accept",
            "ip daddr { 192.0.2.1, 192.0.2.2 } drop")
        .doesNotContain("ip6");
  }

  @Test
  void eachFamilyOfAddressesHasItsOwnRule() {
    assertThat(script(Direction.IN, "192.0.2.1", "2001:db8::1"))
        .contains("ip saddr { 192.0.2.1 } drop", "ip6 saddr { 2001:db8::1 } drop")
        .doesNotContain("daddr");
    assertThat(script(Direction.OUT, "2001:db8::1")).contains("ip6 daddr").doesNotContain("saddr");
  }
}
