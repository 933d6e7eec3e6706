package dev.skein.host.net;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.net.Cidr;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

@Tag("root")
@EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
class HostRoutesTest {
  @Test
  void connectedAndRoutedNetworksCountButNoDefaultRouteOrOwnLink(@TempDir Path directory)
      throws IOException {
    var host = Namespace.create(directory.resolve("host"));
    try {
      host.ip(
          List.of(
              "link add eth0 up type veth peer name skt1",
              "link set skt1 up",
              "address add 10.0.1.5/24 dev eth0",
              "address add 10.9.0.1/24 dev skt1",
              "route add default via 10.0.1.1",
              "route add 128.0.0.0/1 via 10.0.1.1",
              "route add 169.254.0.0/16 dev eth0",
              "route add blackhole 10.7.0.0/16",
              "route add 10.2.0.0/16 via 10.0.1.1 table 52",
              "route add 10.3.0.7 via 10.0.1.1"));

      assertThat(HostRoutes.networks(host))
          .map(Cidr::toString)
          .containsExactly("10.2.0.0/16", "10.0.1.0/24", "10.3.0.7/32");
    } finally {
      host.delete();
    }
  }
}
