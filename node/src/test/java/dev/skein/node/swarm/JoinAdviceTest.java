package dev.skein.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class JoinAdviceTest {

  @Test
  void aManagerThatDoesNotRespondOnTheUsualPortMayBeBehindAFirewall() {
    assertThat(SwarmJoiner.portAdvice("203.0.113.1:2377")).contains("2377/tcp", "2377/udp");
    assertThat(SwarmJoiner.portAdvice("203.0.113.1:2375")).contains("port 2377 by default");
  }
}
