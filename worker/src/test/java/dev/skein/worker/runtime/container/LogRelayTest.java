package dev.skein.worker.runtime.container;

import static dev.skein.worker.runtime.container.ContainerLab.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.ContainmentDetector;
import dev.skein.host.process.Pipe;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.Programs;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.worker.runtime.RuntimeDependencies;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.log.LogPolicy;
import dev.skein.worker.runtime.log.LogStream;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The real relays, with the test in the place of containerd's shims.
class LogRelayTest {

  @TempDir private Path root;
  private RuntimeDependencies services;
  private final List<Output> outputs = new ArrayList<>();

  private final class Output {
    private final TaskDirectory directory;
    private final LogRelay relay;
    private final Pipe shim;

    Output(String id) throws IOException {
      directory = services.directory(id);
      Files.createDirectories(directory.log());
      var log = services.logs().ended(directory.log(), Files.createDirectory(directory.times()));
      relay = new LogRelay(directory, log, LogStream.STDOUT);
      shim = relay.start();
      outputs.add(this);
    }

    void write(String text) throws Exception {
      shim.write(ByteString.copyFromUtf8(text));
    }

    String log() throws IOException {
      return Files.readString(directory.log().resolve("stdout"));
    }

    String record() throws IOException {
      return Files.readString(directory.path().resolve("stdout.relay"));
    }

    ProcessId process() throws IOException {
      var words = record().strip().split(" +", -1);
      return new ProcessId(Long.parseLong(words[1]), Long.parseLong(words[2]));
    }

    /// Returns the whole log.
    String end() throws IOException {
      shim.close();
      relay.awaitEnd();
      assertThat(record()).startsWith("ended");
      return log();
    }
  }

  @BeforeEach
  void open() throws IOException {
    open(root);
  }

  private void open(Path directory) throws IOException {
    var containment = ContainmentDetector.detect("test-" + UUID.randomUUID());
    services =
        RuntimeDependencies.open(directory, containment, LogPolicy.DEFAULT, InstantSource.system());
  }

  @AfterEach
  void noProcessOutlivesTheLastStream() throws Exception {
    services.close();
    for (var process : processes()) {
      Signals.send(process, Signal.CONT);
    }
    for (var output : outputs) {
      output.end();
    }
    await(() -> processes().isEmpty());
  }

  private List<ProcessId> processes() throws IOException {
    return ProcFs.processes().stream()
        .filter(it -> ProcFs.variable(it.pid(), "SKEIN_RELAY").orElse("").startsWith(root + "/"))
        .map(ProcessStat::id)
        .toList();
  }

  private SocketChannel call(String request) throws IOException {
    var channel = SocketChannel.open(UnixDomainSocketAddress.of(root.resolve(SharedRelay.SOCKET)));
    channel.write(StandardCharsets.UTF_8.encode(request));
    return channel;
  }

  @Test
  void aKilledRelayOfManyStreamsGetsOneSuccessorWhichFindsAllThatWasInThePipes() throws Exception {
    for (var i = 0; i < 200; i++) {
      new Output("task" + i).relay.watch(services);
    }
    var first = outputs.getFirst().process();
    assertThat(processes()).containsExactly(first);

    Signals.send(first, Signal.STOP);
    await(() -> ProcFs.fields(first.pid(), "status").getOrDefault("State", "").startsWith("T"));
    for (var output : outputs) {
      output.write(output.directory.id());
    }
    var ended = outputs.getLast();
    ended.shim.close();
    Signals.send(first, Signal.KILL);

    for (var output : outputs) {
      await(() -> output.log().equals(output.directory.id()));
    }
    assertThat(ended.end()).isEqualTo("task199");
    assertThat(processes()).containsExactly(outputs.getFirst().process());
  }

  @Test
  void aStoppedRelayIsContinuedAndLosesNothing() throws Exception {
    var output = new Output("task");
    var relay = output.process();
    Signals.send(relay, Signal.STOP);
    await(() -> ProcFs.fields(relay.pid(), "status").getOrDefault("State", "").startsWith("T"));
    output.write("text");

    var watch = new RelayWatch(root);
    watch.tend(true);
    watch.tend(true);

    await(() -> output.log().equals("text"));
    assertThat(processes()).containsExactly(relay);
  }

  @Test
  void aStreamThatComesWhileTheRelayEndsIsCopied() throws Exception {
    for (var i = 0; i < 10; i++) {
      var output = new Output("task" + i);
      assertThat(output.record()).startsWith("node");
      output.write("text");
      assertThat(output.end()).isEqualTo("text");
    }
  }

  @Test
  void neitherAChattyStreamNorAPausedDaemonNorAShutdownHoldsUpAStream() throws Exception {
    var chatty = new Output("chatty");
    var quiet = new Output("quiet");
    // A real log would fill the test's disk.
    Files.createDirectories(services.directory("endless").log());
    Files.createSymbolicLink(
        services.directory("endless").log().resolve("stdout"), Path.of("/dev/null"));
    var endless = new Output("endless");
    var yes = new ProcessBuilder("yes").redirectOutput(endless.relay.fifo().toFile()).start();
    try (var _ = call("half a request")) {
      for (var signal : List.of("HUP", "INT", "TERM")) {
        Signals.send(quiet.process(), Signal.parse(signal));
      }
      var text = "more than a pipe holds\n".repeat(50_000);
      chatty.write(text);
      quiet.write("prompt> ");
      assertThat(quiet.end()).isEqualTo("prompt> ");
      assertThat(chatty.end().equals(text)).isTrue();
    } finally {
      yes.destroyForcibly().waitFor();
    }
  }

  @Test
  void aRelayOfAnotherVersionKeepsItsStreamsAndGetsNoNewOnes() throws Exception {
    var old = new Output("old");
    try (var newer = call("other\0fifo\0log\0record\0loss\0")) {
      assertThat(Channels.newInputStream(newer).readAllBytes()).isEmpty();
    }
    var fresh = new Output("fresh");
    assertThat(processes()).containsExactlyInAnyOrder(old.process(), fresh.process());
    old.write("text");
    assertThat(old.end()).isEqualTo("text");
    await(() -> processes().equals(List.of(fresh.process())));
  }

  @Test
  void aRelayThatMayOpenNoMoreFilesLeavesTheNextStreamsToAnother() throws Exception {
    var first = new Output("first").process();
    Programs.output("prlimit", "--nofile=16", "--pid=" + first.pid());
    for (var i = 0; i < 5; i++) {
      new Output("task" + i);
    }
    assertThat(processes()).hasSize(2).contains(first);
    for (var output : outputs) {
      output.write("text");
      assertThat(output.end()).isEqualTo("text");
    }
  }

  @Test
  void aStreamThatIsHandedOverAgainIsReadOnce() throws Exception {
    var output = new Output("task");
    output.relay.start().close();
    try (var descriptors = Files.list(Path.of("/proc/" + output.process().pid(), "fd"))) {
      var fifo = output.relay.fifo();
      assertThat(descriptors.filter(it -> leadsTo(it, fifo))).hasSize(1);
    }
  }

  private static boolean leadsTo(Path link, Path file) {
    try {
      return Files.isSameFile(link, file);
    } catch (IOException e) {
      // The caller's connection has been closed.
      return false;
    }
  }

  /// As a daemon of an earlier release does for every stream.
  @Test
  void theSharedRelayGivesWayToAShellRelay() throws Exception {
    var output = new Output("task");
    var shared = output.process();
    output.write("before ");
    Files.delete(root.resolve(SharedRelay.SOCKET));
    Files.createDirectory(root.resolve(SharedRelay.SOCKET));

    output.relay.start().close();
    await(() -> !ProcFs.alive(shared));
    assertThat(output.record()).startsWith("runs");
    output.write("after");
    assertThat(output.end()).isEqualTo("before after");
  }

  @Test
  void theDataRootMayHaveALongAndOddName() throws Exception {
    services.close();
    open(root.resolve("-a b\n'\"$x|>\\" + "long".repeat(40)));
    var output = new Output("task");
    assertThat(output.record()).startsWith("node");
    output.write("zero\0 and ü\r\n");
    assertThat(output.end()).isEqualTo("zero\0 and ü\r\n");
  }
}
