package dev.skein.cli.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SshTest {

  private static List<String> command(String host) {
    var endpoint = (DaemonAddress.Ssh) DaemonAddress.parse(host);
    return SshLogins.session(endpoint, Path.of("/s"), SshChannel.dialing(endpoint));
  }

  @Test
  void anAddressBecomesTheWordsOfSsh() {
    assertThat(command("ssh://node/"))
        .endsWith("--", "node", "skein system dial-stdio")
        .doesNotContain("-l", "-p");
    assertThat(command("ssh://me@corp.test@[fd00::1]:2222/run/a b;c"))
        .endsWith(
            "-l",
            "me@corp.test",
            "-p",
            "2222",
            "--",
            "fd00::1",
            "skein '--host=unix:///run/a b;c' system dial-stdio");
  }

  @Test
  @Tag("programs")
  void aMachineThatIsDownIsNamedWithAWayOut() throws IOException {
    try (var refusing = new Socket()) {
      refusing.bind(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0));
      var host = "ssh://127.0.0.1:" + refusing.getLocalPort();
      assertThatThrownBy(new DaemonConnector(DaemonAddress.parse(host), null)::connect)
          .isInstanceOf(UnreachableException.class)
          .hasMessageContainingAll(host, "ssh could not log in", "another manager");
    } finally {
      SshChannel.logOut();
    }
  }

  @Test
  void aLoginsPlaceIsFoundAgainButNeverShared(@TempDir Path runtime) throws IOException {
    var environment = Map.of("XDG_RUNTIME_DIR", runtime.toString());
    Path first;
    try (var sockets = ControlSockets.open(environment)) {
      first = sockets.take("a").socket();
      assertThat(List.of(first, sockets.take("a").socket(), sockets.take("b").socket()))
          .doesNotHaveDuplicates();
    }
    try (var sockets = ControlSockets.open(environment)) {
      assertThat(sockets.take("a").socket()).isEqualTo(first).startsWithRaw(runtime);
    }
    Files.setPosixFilePermissions(first.getParent(), PosixFilePermissions.fromString("rwxrwxrwx"));
    Path temporary;
    try (var sockets = ControlSockets.open(environment)) {
      assertThat(sockets.lasts()).isFalse();
      temporary = sockets.take("a").socket().getParent();
    }
    assertThat(temporary).doesNotExist();
  }

  @Test
  void whatALoginShellPrintsBeforeTheAnswerIsDropped() throws IOException {
    for (var noise : List.of("", "Welcome\n", "no line end HTTP/", "H")) {
      var in = new ByteArrayInputStream((noise + "HTTP/1.1 200 OK").getBytes(UTF_8));
      SshChannel.skipToAnswer(in);
      assertThat(in).hasContent("HTTP/1.1 200 OK");
    }
    var onlyNoise = new ByteArrayInputStream("Welcome".getBytes(UTF_8));
    SshChannel.skipToAnswer(onlyNoise);
    assertThat(onlyNoise).isEmpty();
  }

  @Test
  void namesThatAProgramCouldTakeForMoreAreRefused() {
    for (var rest :
        List.of(
            "", "-V", "-l@h", "a b", "$a@h", "h;x", "h/it's", "h:0", "h:65536", "h?a=b", "@h")) {
      assertThatIllegalArgumentException()
          .as(rest)
          .isThrownBy(() -> DaemonAddress.parse("ssh://" + rest));
    }
    assertThatIllegalArgumentException()
        .isThrownBy(() -> DaemonAddress.parse("ssh://me:sesame@h"))
        .withMessageContaining("no password")
        .withMessageNotContaining("sesame");
  }

  @Test
  void anyTextIsRefusedOrReadBackAsPrinted() {
    var random = new Random(26);
    var parts = List.of("a", "1", "22", "@", ":", "/", "[", "]", "-", ".", "'", " ", "\n", "::1");
    var accepted = 0;
    for (var i = 0; i < 5000; i++) {
      var text = new StringBuilder("ssh://");
      random.ints(random.nextInt(7), 0, parts.size()).forEach(at -> text.append(parts.get(at)));
      DaemonAddress.Ssh read;
      try {
        read = (DaemonAddress.Ssh) DaemonAddress.parse(text.toString());
      } catch (IllegalArgumentException e) {
        assertThat(e).hasMessageStartingWith("invalid host");
        continue;
      }
      accepted++;
      assertThat(DaemonAddress.parse(read.toString())).isEqualTo(read);
      assertThat(read.host()).doesNotStartWith("-");
    }
    assertThat(accepted).isGreaterThan(100);
  }
}
