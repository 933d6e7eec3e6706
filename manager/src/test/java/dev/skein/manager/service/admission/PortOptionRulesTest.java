package dev.skein.manager.service.admission;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PortOptionRulesTest {
  private static PortConfig.Builder http(int maxRate) {
    return PortConfig.newBuilder()
        .setTargetPort(80)
        .setOptions(
            PortOptions.newBuilder().setApp(AppProtocol.APP_PROTOCOL_HTTP).setMaxRate(maxRate));
  }

  private static void refused(PortConfig.Builder port, String why) {
    assertThatThrownBy(() -> PortOptionRules.check(port.build())).hasMessageContaining(why);
  }

  @Test
  void optionsThatCouldNotWorkAreRefused() throws Rejection {
    PortOptionRules.check(http(PortOptionRules.LIMIT_MAX).build());
    refused(http(PortOptionRules.LIMIT_MAX + 1), "invalid max-rate 1000001 of port 80/tcp");
    refused(http(-1), "4294967295");
    refused(http(0).setProtocol(Protocol.PROTOCOL_UDP), "need protocol=tcp");
    refused(http(0).setPublishMode(PublishMode.PUBLISH_MODE_HOST), "use mode=ingress");
    refused(http(0).setOptions(PortOptions.newBuilder().setPolicyValue(9)), "unknown");
    refused(http(0).setTaskAddr("169.254.64.2"), "only nodes");
    refused(http(0).setHostAddr("localhost"), "invalid address 'localhost'");
    refused(
        http(0).clearOptions().setHostAddr("::1").setPublishMode(PublishMode.PUBLISH_MODE_HOST),
        "IPv6");
  }

  @Test
  void anAddressThatNoNodeReportsGetsAWarning() {
    var world = new World();
    world.node("a", node -> node.setStatus(node.getStatus().toBuilder().setAddr("192.0.2.1")));
    var ports =
        Stream.of("", "127.0.0.1", "::1", "192.0.2.1", "192.0.2.2", "192.0.2.2")
            .map(address -> http(0).setHostAddr(address).build())
            .toList();

    assertThat(PortOptionRules.warnings(world.state(), ports))
        .singleElement()
        .asString()
        .startsWith("no node is known to have the address 192.0.2.2,");
  }
}
