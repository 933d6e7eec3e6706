package dev.skein.worker.neighbour;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.NodePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SshdPortsTest {
  private static final String CONFIG = "etc/ssh/sshd_config";

  @TempDir Path root;

  private void write(String file, String lines) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.writeString(root.resolve(file), lines.replace(";", "\n"));
  }

  private void enable(String target, String unit, String lines) throws IOException {
    write("lib/systemd/system/" + unit, lines);
    write("etc/systemd/system/" + target + ".target.wants/" + unit, "");
  }

  private static String text(List<NodePort> ports) {
    return ports.stream()
        .map(port -> port.getAddress() + ":" + port.getPort())
        .collect(Collectors.joining(" "));
  }

  private String reserved() {
    return text(new SshdPorts(new SshdConfig(root)).reserved(List.of(), 0));
  }

  @ParameterizedTest
  @CsvSource({
    "#Port 2222, :22",
    "Port 2222; port=2200, :2200 :2222",
    "Include /etc/ssh/sshd_config.d/*.conf, :2022",
    "Include sshd_config.d/*.conf sshd_config, :2022",
    "ListenAddress 10.0.0.5;Port 23, 10.0.0.5:23",
    "ListenAddress 10.0.0.5:24 rdomain a;ListenAddress [::]:25, 10.0.0.5:24 :25",
    "ListenAddress fd00::1;ListenAddress a.test, :22 fd00:0:0:0:0:0:0:1:22"
  })
  void anEnabledServiceHasThePortsOfItsConfiguration(String lines, String ports)
      throws IOException {
    write(CONFIG, lines);
    write("etc/ssh/sshd_config.d/cloud.conf", "Port 2022");
    assertThat(reserved()).as("while it is disabled").isEmpty();

    enable("multi-user", "ssh.service", "");
    assertThat(reserved()).isEqualTo(ports);

    Files.createSymbolicLink(root.resolve("etc/systemd/system/ssh.service"), Path.of("/dev/null"));
    assertThat(reserved()).as("while it is masked").isEmpty();
  }

  @Test
  void anEnabledSocketReplacesTheConfiguration() throws IOException {
    write(CONFIG, "Port 23");
    enable("multi-user", "ssh.service", "");
    enable("sockets", "ssh.socket", "[Socket];ListenStream=22");
    assertThat(reserved()).isEqualTo(":22");

    write("run/systemd/generator/ssh.socket.d/a.conf", "ListenStream=;ListenStream=0.0.0.0:2222");
    assertThat(reserved()).isEqualTo("0.0.0.0:2222");
  }

  @Test
  void whatListensOutranksTheConfigurationAndOutlastsARestart() throws IOException {
    enable("multi-user", "sshd.service", "");
    var ports = new SshdPorts(new SshdConfig(root));
    var memory = SshdPorts.MEMORY.toNanos();

    assertThat(text(ports.reserved(NodePorts.parse("2222/tcp"), 0))).isEqualTo(":2222");
    assertThat(text(ports.reserved(List.of(), memory))).isEqualTo(":2222");
    assertThat(text(ports.reserved(List.of(), memory + 1))).isEqualTo(":22");
  }

  @Test
  void anyConfigurationGivesOnlyValidPorts() throws IOException {
    var words =
        "Port |ListenAddress |Include |ListenStream=|;|;|22|65536|0|:|[|]|::|10.0.0.1|/|*|{|\0|\"| |="
            .split("\\|", -1);
    var random = new Random(68);
    enable("multi-user", "ssh.service", "");
    for (var run = 0; run < 300; run++) {
      var text =
          random.ints(12, 0, words.length).mapToObj(i -> words[i]).collect(Collectors.joining());
      write(CONFIG, text);

      assertThat(new SshdConfig(root).ofService())
          .as(text)
          .allMatch(port -> NodePorts.isPort(port.getPort()));
    }
  }
}
