package dev.skein.node.address;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.api.http.ApiException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Test;

/// Addresses that a manager could serve at, and others.
///
/// One test listens on every address, so no other test class may use these ports.
final class NodeAddressesTest {

  @Test
  void aManagerNeedsBothPortsAndHasToBeReachable() throws IOException {
    assertThat(NodeAddresses.resolve("127.0.43.2:7387", "").problem(false)).isEmpty();
    assertThat(NodeAddresses.resolve("0.0.0.0:7387", "127.0.43.2").problem(false)).isEmpty();
    assertThat(NodeAddresses.resolve("127.0.43.2:7387", "127.0.43.3").problem(false))
        .contains("127.0.43.3:7387 does not arrive", "127.0.43.2:7387", "(lo)");
    try (var taken = new ServerSocket()) {
      taken.bind(new InetSocketAddress("127.0.43.2", 7388));
      assertThat(NodeAddresses.resolve("127.0.43.2:7387", "").problem(false))
          .contains("cannot listen on 127.0.43.2:7388");
    }
  }

  @Test
  void whatIsNotGivenAnewStays() {
    var former = NodeAddresses.resolve("127.0.43.2:7387", "127.0.43.2");
    assertThat(former.changed("", "")).isEqualTo(former);
    assertThat(former.changed("", "127.0.43.4"))
        .isEqualTo(new NodeAddresses("127.0.43.2", "127.0.43.4", 7387));
    assertThat(former.changed("0.0.0.0", ""))
        .isEqualTo(new NodeAddresses("0.0.0.0", "127.0.43.2", 7387));
    assertThat(former.changed("0.0.0.0:2377", "127.0.43.4"))
        .isEqualTo(new NodeAddresses("0.0.0.0", "127.0.43.4", 2377));
    assertThatThrownBy(() -> former.changed("", "127.0.43.4:9"))
        .isInstanceOf(ApiException.class)
        .hasMessageContaining("the advertised port 9 is not the listen port 7387");
  }

  @Test
  void aPastedAddressMayHaveSpacesAndALineEnd() {
    assertThat(NodeAddresses.resolve(" 127.0.43.2:7387\r", "\u00a0127.0.43.2\r\n"))
        .isEqualTo(new NodeAddresses("127.0.43.2", "127.0.43.2", 7387));
    assertThat(NodeAddresses.withPort("\uFEFF10.0.0.1\r")).isEqualTo("10.0.0.1:2377");
  }
}
