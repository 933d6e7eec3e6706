package dev.skein.worker.runtime.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.skein.host.cgroup.ProcessTree;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.log.LogPolicy;
import dev.skein.worker.runtime.log.LogRotator;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Logs on a small disk of their own, with a real containerd.
@Tag("root")
class FullDiskTest {

  /// Writes more than all pipes on the way can hold, on request.
  private static final String TALKER =
      """
      step() { until [ -e /$1 ]; do sleep 0.01; done; }
      echo before; step flood; seq 200000; seq 200000 >&2; touch /flooded; step end; echo after
      """;

  // Null without root.
  private static ContainerLab lab;

  @BeforeAll
  static void start() throws Exception {
    lab = new ContainerLab();
    run(
        "mount",
        "-t",
        "tmpfs",
        "-o",
        "size=16m",
        "small",
        Files.createDirectories(disk()).toString());
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      try {
        lab.runtime().purge();
      } finally {
        run("umount", "--lazy", disk().toString());
        lab.close();
      }
    }
  }

  private static Path disk() {
    return lab.config().directory();
  }

  private static void run(String... command) throws Exception {
    assertThat(new ProcessBuilder(command).inheritIO().start().waitFor()).isZero();
  }

  private static Path fill() {
    var filler = disk().resolve("filler");
    assertThatIOException().isThrownBy(() -> Files.write(filler, new byte[17 << 20]));
    return filler;
  }

  private static void flood(String id) throws Exception {
    Files.createFile(lab.root(id).resolve("flood"));
    ContainerLab.await(() -> Files.exists(lab.root(id).resolve("flooded")));
  }

  private static List<String> lines(String id) throws Exception {
    return lab.lines(id).stream().map(String::strip).toList();
  }

  private static long gaps(String id) throws Exception {
    return lines(id).stream().filter(line -> line.startsWith("skein: output is missing")).count();
  }

  private static List<ProcessStat> relays() throws IOException {
    return ProcFs.processes().stream()
        .filter(it -> ProcFs.variable(it.pid(), "SKEIN_RELAY").orElse("").startsWith(disk() + "/"))
        .toList();
  }

  enum Relay {
    SHARED,
    SHELL
  }

  /// The shared relay can't start while a directory is in the place of its socket.
  private static void use(Relay relay) throws IOException {
    var socket = disk().resolve(SharedRelay.SOCKET);
    Files.deleteIfExists(socket);
    if (relay == Relay.SHELL) {
      Files.createDirectory(socket);
    }
  }

  @AfterEach
  void noRelayIsLeft() throws Exception {
    ContainerLab.await(() -> relays().isEmpty());
  }

  @ParameterizedTest
  @EnumSource
  void promptsReachTheLogWithoutTheEndOfTheirLine(Relay relay) throws Exception {
    use(relay);
    var script =
        "printf 'one> '; until [ -e /next ]; do sleep 0.01; done; printf 'two> '; sleep 1000";
    lab.run(ContainerLab.script("prompt", lab.image, "", script));
    var log = lab.directoryOf("prompt").log().resolve("stdout");
    ContainerLab.await(() -> Files.readString(log).equals("one> "));
    Files.createFile(lab.root("prompt").resolve("next"));
    ContainerLab.await(() -> Files.readString(log).equals("one> two> "));
    lab.runtime().remove("prompt");
  }

  @ParameterizedTest
  @EnumSource
  void containersGoOnWithoutSpaceAndWithoutADaemonAndTheirLogsShowTheGap(Relay relay)
      throws Exception {
    use(relay);
    var ids = List.of("plain", "terminal");
    for (var id : ids) {
      lab.run(ContainerLab.script(id, lab.image, "tty: " + id.equals("terminal"), TALKER));
      ContainerLab.await(() -> lines(id).contains("before"));
      assertThat(lab.runtime().warnings().get(id)).isEmpty();
    }

    lab.withoutRuntime(() -> {
      var filler = fill();
      for (var id : ids) {
        flood(id);
      }
      Files.delete(filler);
    });

    var adopted = lab.runtime().adopt();
    for (var id : ids) {
      ContainerLab.await(() -> gaps(id) == (id.equals("terminal") ? 1 : 2));
      Files.createFile(lab.root(id).resolve("end"));
      assertThat(ContainerLab.exitOf(Objects.requireNonNull(adopted.get(id))).code()).isZero();
      assertThat(lines(id)).startsWith("before").contains("after");
      assertThat(lab.runtime().warnings().get(id))
          .singleElement()
          .asString()
          .contains("the log could not be written");
      lab.runtime().remove(id);
    }
  }

  @ParameterizedTest
  @EnumSource
  void aContainerEndsWhileTheDiskIsFull(Relay relay) throws Exception {
    use(relay);
    var task = lab.shell("ends", TALKER + "exit 5");
    var filler = fill();
    try {
      flood("ends");
      Files.createFile(lab.root("ends").resolve("end"));
      assertThat(ContainerLab.exitOf(task).code()).isEqualTo(5);
    } finally {
      Files.delete(filler);
      lab.runtime().remove("ends");
    }
  }

  @ParameterizedTest
  @EnumSource
  void aKilledRelayIsReplacedAndNothingIsLost(Relay relay) throws Exception {
    use(relay);
    lab.shell("orphan", TALKER);
    lab.awaitLine("orphan", "before");
    assertThat(relays()).hasSize(relay == Relay.SHARED ? 1 : 4);
    var mark =
        relay == Relay.SHARED
            ? disk().resolve(SharedRelay.SOCKET)
            : lab.directoryOf("orphan").path().resolve("stdout.fifo");
    lab.withoutRuntime(
        () -> assertThat(new ProcessTree("SKEIN_RELAY=" + mark, null).kill()).isTrue());

    var task = Objects.requireNonNull(lab.runtime().adopt().get("orphan"));
    flood("orphan");
    Files.createFile(lab.root("orphan").resolve("end"));
    ContainerLab.exitOf(task);
    assertThat(lines("orphan").size()).isEqualTo(400_002);
    lab.runtime().remove("orphan");
  }

  @Test
  void theSharedRelayIsReplacedWhileTheDiskIsFull() throws Exception {
    use(Relay.SHARED);
    var task = lab.shell("replaced", TALKER);
    lab.awaitLine("replaced", "before");
    var filler = fill();
    try {
      Signals.send(relays().getFirst().id(), Signal.KILL);
      flood("replaced");
      assertThat(relays()).hasSize(1);
    } finally {
      Files.delete(filler);
    }
    ContainerLab.await(() -> gaps("replaced") == 2);
    Files.createFile(lab.root("replaced").resolve("end"));
    ContainerLab.exitOf(task);
    assertThat(lines("replaced")).contains("after");
    lab.runtime().remove("replaced");
  }

  @Test
  void aOneOffWithATerminalThatStartsAgainAppendsToItsLog() throws Exception {
    use(Relay.SHARED);
    var id = "a".repeat(64);
    var spec = ContainerLab.script(id, lab.image, "tty: true", "echo run");
    ContainerLab.exitOf(lab.run(spec));
    lab.runtime()
        .access()
        .start(spec, lab.runtime().access().imageId(lab.image), StartResources.of(null), List.of());
    ContainerLab.exitOf(lab.runtime().access().find(id).orElseThrow());
    assertThat(lines(id)).containsExactly("run", "run");
    lab.runtime().remove(id);
  }

  @Test
  void aLogThatItsProcessWritesItselfSaysThatTheDiskWasFullAlsoAfterARestart() throws Exception {
    var directory = Files.createDirectory(disk().resolve("log"));
    var stderr = Files.createFile(directory.resolve("stderr"));
    var times = Files.createDirectory(disk().resolve("times"));
    try (var keeper = new LogRotator(LogPolicy.DEFAULT, InstantSource.system())) {
      var log = keeper.follow(directory, times, DriverConfig.getDefaultInstance());
      fill();
      ContainerLab.await(() -> log.lostOutputWithin(Duration.ofHours(1)));
    } finally {
      Files.deleteIfExists(disk().resolve("filler"));
    }

    try (var next = new LogRotator(LogPolicy.DEFAULT, InstantSource.system())) {
      next.follow(directory, times, DriverConfig.getDefaultInstance());
      ContainerLab.await(() -> Files.size(stderr) > 0);
    }
    assertThat(stderr).hasContent("skein: output may be missing above: the node's disk was full");
  }
}
