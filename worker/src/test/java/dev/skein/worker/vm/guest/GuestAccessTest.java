package dev.skein.worker.vm.guest;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.worker.runtime.CommandsForbidden;
import dev.skein.worker.runtime.ExecProcess;
import java.io.BufferedReader;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// What a real guest does not do on request. The test plays QEMU's end of the sockets.
@Timeout(120)
class GuestAccessTest {
  private static final Duration LONG = Duration.ofMinutes(1);

  @TempDir Path directory;
  private Path socket;
  private ServerSocketChannel qemu;

  @BeforeEach
  void listen() throws IOException {
    socket = directory.resolve("s");
    qemu = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    qemu.bind(UnixDomainSocketAddress.of(socket));
  }

  @AfterEach
  void close() throws IOException {
    qemu.close();
  }

  private GuestAccess access(boolean hasAgent) {
    var ports = new GuestAccess.Ports(socket, socket, socket, directory.resolve("log"));
    return new GuestAccess(ports, () -> hasAgent, Map.of(), 0);
  }

  private static void send(SocketChannel to, String text) throws IOException {
    Channels.newOutputStream(to).write(text.getBytes(ISO_8859_1));
  }

  /// Answers each sync after some leftovers, and each command with the next of the answers.
  private Queue<String> agent(String... first) {
    var answers = new ConcurrentLinkedQueue<>(List.of(first));
    Thread.startVirtualThread(() -> {
      while (qemu.isOpen()) {
        try (var peer = qemu.accept();
            var in = new BufferedReader(Channels.newReader(peer, ISO_8859_1))) {
          for (var line = in.readLine(); line != null; line = in.readLine()) {
            var request = JsonParser.parseString(line.replace("\377", "")).getAsJsonObject();
            var id = request.getAsJsonObject("arguments").get("id");
            var old = "\377{\"return\": 0}\n{\"return\": {\"pid\": 1}}\n{\"ret";
            send(peer, (id == null ? answers.poll() : old + "\377{\"return\": " + id + "}") + "\n");
          }
        } catch (IOException closed) {
          // The next connection follows.
        }
      }
    });
    return answers;
  }

  @Test
  void anAnswerThatIsTooLongFailsOnlyItsOwnCall() throws Exception {
    agent("x".repeat(GuestAgent.ANSWER_BYTES_MAX + 1), "{\"return\": {\"pid\": 7}}");
    try (var agent = new GuestAgent(socket, LONG, 0)) {
      assertThatThrownBy(() -> agent.call("a", Map.of())).hasMessageContaining("exceeds 4 MiB");
      assertThat(agent.call("b", Map.of()).pid()).isEqualTo(7);
    }
  }

  @Test
  void aLateCallDoesNotTakeTheSocketFromTheNextOwner() throws Exception {
    agent("{\"return\": {\"pid\": 7}}");
    var closed = new GuestAgent(socket, LONG, 0);
    closed.close();
    assertThatThrownBy(() -> closed.call("a", Map.of())).hasMessageContaining("no longer");
    try (var next = new GuestAgent(socket, LONG, 10)) {
      assertThat(next.call("b", Map.of()).pid()).isEqualTo(7);
    }
  }

  @Test
  void aSilentAgentIsGivenUp() {
    try (var agent = new GuestAgent(socket, Duration.ofMillis(50), 0)) {
      assertThatThrownBy(() -> agent.call("a", Map.of())).hasMessageContaining("did not answer");
    }
  }

  @Test
  void aDamagedAnswerGivesAResultOrAShortError() throws Exception {
    var answers = agent("[".repeat(100_000), "{\"x\":" + "[".repeat(100_000), "null", "");
    var random = new Random(30);
    var whole =
        "{\"return\":{\"exited\":true,\"pid\":12,\"out-data\":\"aGk=\"},\"error\":{\"desc\":\"d\"}}";
    for (var i = 0; i < 300; i++) {
      var at = random.nextInt(whole.length());
      var piece = List.of("", "[", "null", "1e99", "\"", "{}", "\033").get(random.nextInt(7));
      var end = Math.min(whole.length(), at + random.nextInt(9));
      answers.add(whole.substring(0, at) + piece + whole.substring(end));
    }
    try (var agent = new GuestAgent(socket, LONG, 0)) {
      while (!answers.isEmpty()) {
        try {
          assertThat(agent.call("a", Map.of())).isNotNull();
        } catch (IOException e) {
          assertThat(e.getMessage()).startsWith("the guest agent").doesNotContain("\033");
        }
      }
    }
  }

  @Test
  void whatTheAgentCannotDoIsRefused() throws Exception {
    var command = ExecConfig.newBuilder().addCmd("true").setAttachStdin(true).build();
    assertThatThrownBy(() -> access(false).exec(command)).hasMessageContaining("qemu-guest-agent");
    assertThatThrownBy(() -> access(true).exec(command.toBuilder().setTty(true).build()))
        .hasMessageContaining("skein console");
    assertThatThrownBy(() -> access(true).exec(command.toBuilder().setUser("web").build()))
        .hasMessageContaining("user or directory");
    try (var running = access(true).exec(command)) {
      running.write(ByteString.copyFrom(new byte[GuestExec.INPUT_BYTES_MAX + 1]));
      assertThat(running.await()).isEqualTo(126);
      readUntil(running.outputs().getLast(), "input exceeds 1 MiB");
    }
  }

  @Test
  void anAgentThatForbidsCommandsIsToldFromAFrozenOne() throws Exception {
    var error = "{\"error\": {\"class\": \"CommandNotFound\", \"desc\": \"%s\"}}";
    var answers = agent();
    try (var access = access(true)) {
      for (var words :
          List.of(
              "Command guest-exec has been disabled: the command is not allowed",
              "Command guest-exec has been disabled",
              "The command guest-exec has been disabled for this instance",
              "The command guest-exec has not been found")) {
        answers.add(error.formatted(words));
        assertThatThrownBy(() -> access.exec(List.of("true"), LONG))
            .isInstanceOf(CommandsForbidden.class)
            .hasMessageContaining("/etc/sysconfig/qemu-ga");
      }
      answers.add(
          error.formatted("Command guest-exec has been disabled: the agent is in frozen state"));
      assertThat(access.exec(List.of("true"), LONG).output()).contains("frozen state");
    }
  }

  private static String readUntil(ExecProcess.Output output, String wanted) throws Exception {
    var text = "";
    while (!text.contains(wanted)) {
      text += Objects.requireNonNull(output.read(), text).toString(ISO_8859_1);
    }
    return text;
  }

  @Test
  void viewersShareTheSerialPortAndASlowOneDelaysNobody() throws Exception {
    Files.writeString(directory.resolve("log"), "lost" + ".".repeat(20_000) + "login:\033[6n ");
    var access = access(true);
    try (var slow = access.console(Console.CONSOLE_SERIAL);
        var fast = access.console(Console.CONSOLE_SERIAL)) {
      var screen = fast.outputs().getFirst();
      try (var guest = qemu.accept()) {
        assertThat(readUntil(screen, "login: ")).doesNotContain("lost");
        slow.write(ByteString.copyFromUtf8("root"));
        assertThat(Channels.newInputStream(guest).readNBytes(4)).asString().isEqualTo("root");
        send(guest, "x".repeat(4 * SerialPort.BACKLOG_BYTES_MAX) + "end");
        readUntil(screen, "end");
      }
      assertThat(screen.read()).isNull();
      assertThat(fast.await()).isZero();
      assertThat(readUntil(slow.outputs().getFirst(), "end"))
          .contains("output was skipped")
          .hasSizeLessThan(2 * SerialPort.BACKLOG_BYTES_MAX);
    }
  }

  @Test
  void theSerialPortIsFreedByItsLastViewer() throws Exception {
    Files.createFile(directory.resolve("log"));
    var access = access(true);
    for (var round = 0; round < 2; round++) {
      try (var viewer = access.console(Console.CONSOLE_SERIAL);
          var guest = qemu.accept()) {
        viewer.endInput();
        assertThat(viewer.outputs().getFirst().read()).isNull();
        assertThat(Channels.newInputStream(guest).read()).isEqualTo(-1);
      }
    }
  }
}
