package dev.skein.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class DashboardCommandTest {
  private static final String LINK = "http://127.0.0.1:7080/#code=c";

  @Test
  void theLinkIsPrintedAloneAndAnSshLoginIsToldHowToReachIt() throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein.on("POST /skein/v1/dashboard/link?user=vera", "{\"URL\": \"" + LINK + "\"}");
      skein.environment("SSH_CONNECTION", "192.0.2.9 4000 192.0.2.5 2222");
      skein.environment("SUDO_USER", "ann");

      var result = skein.run("dashboard", "--user", "vera");

      assertThat(result.out()).isEqualTo(LINK + "\n");
      assertThat(result.err())
          .contains("ssh -N -L 127.0.0.1:7080:127.0.0.1:7080 -p 2222 ann@192.0.2.5");
    }
  }

  @Test
  void anEmptyUserIsNotTheCaller() throws IOException {
    try (var skein = new CommandLineFixture()) {
      assertThat(skein.run("dashboard", "--user", "").err()).contains("--user needs a name");
      assertThat(skein.requestLines()).isEmpty();
    }
  }
}
