package dev.skein.manager.member;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.skein.state.ratis.RaftMember;
import io.grpc.StatusException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class RaftAddressTest {

  @Test
  void aHostAndAPortAreAnAddressAlsoInVersionSix() throws StatusException {
    assertThat(RaftAddress.member("a", "10.0.0.1:2378").address()).isEqualTo("10.0.0.1:2378");
    assertThat(RaftAddress.member("a", "[fd00::1]:2378").address()).isEqualTo("[fd00::1]:2378");
  }

  @Test
  void aPortThatTheLeaderCannotReachIsNamed() throws IOException {
    RaftMember member;
    try (var server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      member = new RaftMember("a", "127.0.0.1", server.getLocalPort());
      assertThat(RaftAddress.problem(member)).isNull();
    }
    assertThat(RaftAddress.problem(member)).contains("can't connect to " + member.address());
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "host", ":2378", "host:0", "host:65536", "ho\u001Bst:2378", "LONG:1"})
  void anythingElseIsRefusedAndNotRepeatedAtLength(String address) {
    assertThatExceptionOfType(StatusException.class)
        .isThrownBy(() -> RaftAddress.member("a", address.replace("LONG", "x".repeat(600_000))))
        .satisfies(refused ->
            assertThat(refused.getStatus().getDescription())
                .hasSizeLessThan(500)
                .doesNotContain("\u001B"));
  }
}
