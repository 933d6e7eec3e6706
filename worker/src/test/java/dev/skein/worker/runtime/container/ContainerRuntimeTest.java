package dev.skein.worker.runtime.container;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Signal;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.worker.runtime.CommandResult;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.SecretVariableFile;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// On a real containerd, which all tests share. Each has tasks of its own.
@Tag("root")
class ContainerRuntimeTest {

  // Null without root.
  private static ContainerLab lab;

  @BeforeAll
  static void start() throws Exception {
    lab = new ContainerLab();
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  @Test
  void aContainerHasItsLogAndItsExitCode() throws Exception {
    var task = lab.shell("simple", "echo out; echo err >&2; exit 7");

    assertThat(ContainerLab.exitOf(task).code()).isEqualTo(7);
    assertThat(lab.lines("simple")).containsExactlyInAnyOrder("out", "err");
    lab.runtime().remove("simple");
    assertThat(lab.directory.resolve("tasks/tasks/simple")).doesNotExist();
  }

  @Test
  void theImageSaysWhatTheServiceDoesNot() throws Exception {
    var image =
        lab.registry.push(
            "configured",
            "1",
            Map.of(
                "Entrypoint", List.of("/bin/sh", "-c"),
                "Cmd", List.of("echo $A $B; pwd; id"),
                "Env", List.of("A=image", "B=image"),
                "WorkingDir", "/work/here",
                "User", "web"),
            List.of(lab.layer));
    var plain = ContainerLab.task("plain", image).withEnv(Map.of("B", "service"));
    ContainerLab.exitOf(lab.run(plain));
    assertThat(lab.lines("plain"))
        .containsExactly(
            "image service", "/work/here", "uid=1000(web) gid=1001(web) groups=7(logs),1001(web)");

    // Arguments take the place of the image's command, not of its entrypoint.
    var arguments = ContainerLab.task("arguments", image, "echo hello").withWorkdir("/");
    ContainerLab.exitOf(lab.run(arguments));
    assertThat(lab.lines("arguments")).containsExactly("hello");

    var own =
        ContainerOptions.of(
            ContainerSpec.newBuilder()
                .setImage(image)
                .addCommand("sh")
                .setHostname("box")
                .addGroups("tape")
                .build());
    ContainerLab.exitOf(
        lab.run(
            TaskSpec.of("own", List.of("sh", "-c", "hostname; id; cat /etc/hostname"))
                .withUser("1000:0")
                .withContainer(own)));
    assertThat(lab.lines("own"))
        .containsExactly("box", "uid=1000(web) gid=0(root) groups=0(root),26(tape)", "box");
    ContainerLab.exitOf(lab.run(TaskSpec.of("named", List.of("env")).withContainer(own)));
    assertThat(lab.lines("named")).contains("HOSTNAME=box");
  }

  @Test
  void whatCannotRunIsRefusedWithTheReasonAndLeavesNothing() throws Exception {
    assertThatThrownBy(() -> lab.run(ContainerLab.task("no-command", lab.image)))
        .isInstanceOf(RuntimeRejection.class)
        .hasMessageContaining("names no command");
    assertThatThrownBy(
            () -> lab.run(ContainerLab.task("no-user", lab.image, "id").withUser("nobody")))
        .isInstanceOf(RuntimeRejection.class)
        .hasMessageContaining("the image has no user \"nobody\"");
    var slow = new CgroupLimits(5_000_000, 0, 0);
    assertThatThrownBy(
            () -> lab.run(ContainerLab.task("no-time", lab.image, "id").withLimits(slow)))
        .isInstanceOf(RuntimeRejection.class)
        .hasMessageContaining("cpu limit of 5000000 nano-CPUs is too low");
    assertThatThrownBy(() -> lab.run(ContainerLab.task("no-program", lab.image, "nonsense")))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("nonsense")
        .hasMessageContaining("not found");
    lab.runtime().remove("no-program");
    for (var id : List.of("no-command", "no-user", "no-time", "no-program")) {
      assertThat(lab.directory.resolve("tasks/tasks").resolve(id)).doesNotExist();
      assertThat(lab.containers()).doesNotContain(id);
    }
  }

  @Test
  void aTaskThatIgnoresItsSignalIsKilledAfterItsTime() throws Exception {
    var graceful =
        lab.shell("graceful", "trap 'exit 3' TERM; echo up; while :; do sleep 0.01; done");
    var stubborn = lab.shell("stubborn", "trap '' TERM; echo up; while :; do sleep 0.01; done");
    lab.awaitLine("graceful", "up");
    lab.awaitLine("stubborn", "up");

    var stopped = lab.runtime().stop("graceful", null, Duration.ofSeconds(20));
    assertThat(stopped.get(60, TimeUnit.SECONDS).code()).isEqualTo(3);
    var killed = lab.runtime().stop("stubborn", null, Duration.ofMillis(50));
    assertThat(killed.get(60, TimeUnit.SECONDS).signal()).isEqualTo(Signal.KILL);
    assertThat(graceful.exit()).isDone();
    assertThat(stubborn.exit()).isDone();
  }

  @Test
  void theImagesStopSignalIsTakenUnlessTheServiceHasOne() throws Exception {
    var image =
        lab.registry.push("quits", "1", Map.of("StopSignal", "SIGQUIT"), List.of(lab.layer));
    var script = "trap 'exit 3' QUIT; trap 'exit 4' TERM; echo up; while :; do sleep 0.01; done";
    lab.run(ContainerLab.task("image-signal", image, "sh", "-c", script));
    lab.awaitLine("image-signal", "up");
    var own =
        ContainerOptions.of(
            ContainerSpec.newBuilder().setImage(image).setStopSignal("TERM").build());
    lab.run(TaskSpec.of("own-signal", List.of("sh", "-c", script)).withContainer(own));
    lab.awaitLine("own-signal", "up");

    var grace = Duration.ofSeconds(20);
    assertThat(lab.runtime().stop("image-signal", null, grace).get(60, TimeUnit.SECONDS).code())
        .isEqualTo(3);
    assertThat(lab.runtime().stop("own-signal", null, grace).get(60, TimeUnit.SECONDS).code())
        .isEqualTo(4);
  }

  @Test
  void limitsHoldAndMemoryThatRanOutIsTold() throws Exception {
    var limits = new CgroupLimits(500_000_000, 16 << 20, 20);
    var greedy =
        ContainerLab.task("greedy", lab.image, "sh", "-c", "tail /dev/zero").withLimits(limits);
    var exit = ContainerLab.exitOf(lab.run(greedy));
    assertThat(exit.oomKilled()).isTrue();
    assertThat(exit.message()).contains("out of memory");

    var script = "tail /dev/zero; echo on; until [ -e /go ]; do sleep 0.01; done";
    var parent =
        lab.run(ContainerLab.task("parent", lab.image, "sh", "-c", script).withLimits(limits));
    lab.awaitLine("parent", "on");
    assertThat(lab.runtime().warnings().get("parent"))
        .singleElement()
        .asString()
        .contains("out of memory");
    assertThat(lab.runtime().memoryKillSurvivors()).containsExactly("parent");
    Files.createFile(lab.root("parent").resolve("go"));
    assertThat(ContainerLab.exitOf(parent).message()).isEqualTo("task: finished, out of memory");

    var running =
        ContainerLab.task("limited", lab.image, "sh", "-c", "echo up; exec sleep 1000")
            .withLimits(limits);
    lab.run(running);
    lab.awaitLine("limited", "up");
    var usage = lab.runtime().usage("limited");
    assertThat(usage.processes()).isEqualTo(1);
    assertThat(usage.memoryBytes()).isBetween(1L, 16L << 20);
    assertThat(usage.links()).isNull();
  }

  @Test
  void theUsageOfAContainerWithItsOwnNetworkHasItsTraffic() throws Exception {
    var namespace = Namespace.create(lab.directory.resolve("linked"));
    try {
      var network = new StartResources.Network(namespace.file(), List.of(), List.of());
      lab.run(ContainerLab.task("linked", lab.image, "sleep", "1000"), StartResources.of(network));
      var script =
          """
          ip link add eth0 up type veth peer name far; ip link set far up
          ip address add 10.9.9.1/24 dev eth0; echo >/dev/udp/10.9.9.2/9
          """;
      var sender =
          new ProcessBuilder("nsenter", "--net=" + namespace.file(), "bash", "-ec", script);
      assertThat(sender.start().waitFor()).isZero();
      ContainerLab.await(
          () -> requireNonNull(lab.runtime().usage("linked").links()).sentBytes() > 0);
    } finally {
      lab.runtime().remove("linked");
      namespace.delete();
    }
  }

  @Test
  void aCommandRunsBesideATaskAsItsUserAndIsKilledAfterItsTime() throws Exception {
    lab.run(ContainerLab.task("host", lab.image, "sleep", "1000").withUser("web"));

    var passed =
        lab.runtime().exec("host", List.of("sh", "-c", "id -u; exit 5"), Duration.ofSeconds(20));
    assertThat(passed.code()).isEqualTo(5);
    assertThat(passed.output()).isEqualTo("1000");

    var slow =
        lab.runtime()
            .exec("host", List.of("sh", "-c", "echo said; sleep 900"), Duration.ofSeconds(10));
    assertThat(slow.timedOut()).isTrue();
    assertThat(slow.output()).isEqualTo("said");
    // Nor does its child go on.
    ContainerLab.await(() -> lab.runtime().usage("host").processes() == 1);
  }

  @Test
  void aCommandThatTimesOutLeavesNoZombiesAndDoesNotGoOn() throws Exception {
    // sleep reaps no orphans.
    var task = lab.run(ContainerLab.task("no-reaper", lab.image, "sleep", "1000"));
    var scripts =
        List.of(
            "sleep 900 || touch /went-on",
            "sleep 900 | cat; touch /went-on",
            "sh -c 'sleep 900; touch /went-on'; touch /went-on",
            "sleep 900 & sleep 900; touch /went-on",
            "(trap '' INT; sleep 900; true); true",
            "sleep 900 & wait");
    Function<String, Callable<CommandResult>> probe =
        script ->
            () ->
                lab.runtime().exec("no-reaper", List.of("sh", "-c", script), Duration.ofSeconds(3));
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var result : threads.invokeAll(scripts.stream().map(probe).toList())) {
        assertThat(result.get().timedOut()).isTrue();
      }
    }

    assertThat(ProcFs.processes()).filteredOn(it -> it.parent() == task.pid()).isEmpty();
    assertThat(lab.root("no-reaper").resolve("went-on")).doesNotExist();
  }

  @Test
  void whatACommandLeavesBehindIsKilled() throws Exception {
    lab.run(ContainerLab.task("leftovers", lab.image, "sleep", "1000"));
    var script = "sleep 900 >/dev/null 2>&1 &";

    var ended =
        lab.runtime().exec("leftovers", List.of("sh", "-c", script), Duration.ofSeconds(20));

    assertThat(ended.code()).isZero();
    ContainerLab.await(() -> lab.runtime().access().processes("leftovers").size() == 1);
  }

  @Test
  void theNextDaemonFindsWhatRunsAndWhatHasEnded() throws Exception {
    lab.shell("runs", "echo before; while [ ! -e /go ]; do sleep 0.01; done; echo after; exit 21");
    lab.shell("ends", "while [ ! -e /go ]; do sleep 0.01; done; exit 22");
    lab.prepare(ContainerLab.task("never-started", lab.image, "sleep", "1"), progress -> {});
    lab.awaitLine("runs", "before");
    lab.withoutRuntime(() -> {
      Files.createFile(lab.root("ends").resolve("go"));
      ContainerLab.await(() -> !lab.runs("ends"));
    });

    var adopted = lab.runtime().adopt();
    assertThat(adopted).containsKeys("runs", "ends").doesNotContainKey("never-started");
    assertThat(ContainerLab.exitOf(Objects.requireNonNull(adopted.get("ends"))).code())
        .isEqualTo(22);
    var running = Objects.requireNonNull(adopted.get("runs"));
    assertThat(running.exit()).isNotDone();
    Files.createFile(lab.root("runs").resolve("go"));
    assertThat(ContainerLab.exitOf(running).code()).isEqualTo(21);
    assertThat(lab.lines("runs")).containsExactly("before", "after");
    ContainerLab.await(() -> !Files.exists(lab.directory.resolve("tasks/tasks/never-started")));
  }

  @Test
  void aContainerWithADamagedExitFileRunsOn() throws Exception {
    lab.shell("damaged", "echo up; while [ ! -e /go ]; do sleep 0.01; done; exit 23");
    lab.awaitLine("damaged", "up");
    lab.withoutRuntime(
        () -> Files.writeString(lab.directory.resolve("tasks/tasks/damaged/exit"), "nonsense"));

    var adopted = Objects.requireNonNull(lab.runtime().adopt().get("damaged"));
    Files.createFile(lab.root("damaged").resolve("go"));
    assertThat(ContainerLab.exitOf(adopted).code()).isEqualTo(23);
  }

  @Test
  void aContainerOutlivesContainerd() throws Exception {
    var script = "echo up; while [ ! -e /go ]; do sleep 0.01; done; exit 9";
    var survivor = lab.shell("survivor", script);
    var unseen = lab.shell("unseen", script);
    lab.awaitLine("survivor", "up");
    lab.awaitLine("unseen", "up");
    var roots = List.of(lab.root("unseen"), lab.root("survivor"));
    lab.killContainerd();
    ContainerLab.await(
        () -> lab.runtime().describe().missing().startsWith("containerd does not answer: "));
    Files.createFile(roots.getFirst().resolve("go"));
    // From 1.7 on, containerd would discard the code when it starts.
    ContainerLab.await(() -> lab.directoryOf("unseen").hasEnded());
    lab.startContainerd();
    Files.createFile(roots.getLast().resolve("go"));

    assertThat(ContainerLab.exitOf(survivor).code()).isEqualTo(9);
    assertThat(ContainerLab.exitOf(unseen).code()).isEqualTo(9);
    ContainerLab.await(() -> lab.runtime().describe().missing().isEmpty());
  }

  @Test
  void aPurgeRemovesAContainerWithSecretVariablesAfterTheWrapperWasLost() throws Exception {
    var own = new ContainerLab();
    try {
      var file = SecretVariableFile.create(own.directory.resolve("env"), Map.of("TOKEN", "value"));
      own.run(
          ContainerLab.task("secret", own.image, "sh", "-c", "echo $TOKEN; exec sleep 1000"),
          StartResources.of(null).withSecrets(file));
      own.awaitLine("secret", "value");
      var script = own.config().directory().resolve("runc.sh");
      own.withoutRuntime(() -> Files.delete(script));

      own.runtime().purge();
      assertThat(own.containers()).isEmpty();
      assertThat(script).doesNotExist();
    } finally {
      own.close();
    }
  }

  @Test
  void whatIsInThePlaceOfTheTasksDirectoryIsSetAside() throws Exception {
    var usual = lab.config();
    var directory = Files.createDirectory(lab.directory.resolve("damaged"));
    Files.writeString(directory.resolve("tasks"), "no directory");
    var config =
        new ContainerRuntimeConfig(
            directory,
            usual.volumes(),
            lab.daemonId + "-2",
            usual.logs(),
            usual.sockets(),
            usual.dockerConfig());
    try (var runtime = ContainerRuntime.open(config, InstantSource.system())) {
      assertThat(runtime.adopt()).isEmpty();
    }
    assertThat(directory.resolve("tasks.corrupt")).hasContent("no directory");
  }
}
