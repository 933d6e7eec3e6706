package dev.skein.manager.service.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.model.network.FirewallExceptions;
import dev.skein.proto.v1.Protocol;
import java.util.List;
import org.junit.jupiter.api.Test;

class FirewallExceptionsTest {
  @Test
  void aPortHasOneSpelling() {
    assertThat(FirewallExceptions.checked("host-firewall:8080"))
        .isEqualTo(FirewallExceptions.hostFirewall(Protocol.PROTOCOL_TCP, 8080));
    assertThat(FirewallExceptions.checked("host-firewall:65535/udp"))
        .isEqualTo(FirewallExceptions.hostFirewall(Protocol.PROTOCOL_UDP, 65_535));
  }

  @Test
  void aWrongPortIsRefusedWithAnExample() {
    for (var port : List.of("", "0", "080", "65536", "80/", "80/icmp", "80-90", "80/tcp/udp")) {
      assertThatThrownBy(() -> FirewallExceptions.checked("host-firewall:" + port))
          .hasMessageContaining("such as host-firewall:8080/tcp");
    }
  }
}
