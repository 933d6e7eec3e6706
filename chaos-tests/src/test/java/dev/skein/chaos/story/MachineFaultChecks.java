package dev.skein.chaos.story;

import static dev.skein.chaos.story.FaultScene.ANSWER_MILLIS;
import static dev.skein.chaos.story.FaultScene.PUBLISHED;
import static dev.skein.chaos.story.FaultScene.ROUTE;
import static dev.skein.chaos.story.FaultScene.SILENCE_MILLIS;
import static dev.skein.chaos.story.FaultScene.outcome;
import static dev.skein.chaos.story.FaultScene.processes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.chaos.fault.NoTargetException;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.story.FaultChecks.Check;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/// What the faults of processes, disks and power do to w2 and its container.
final class MachineFaultChecks {
  static final List<Check> ALL =
      List.of(
          new Check("task.kill", MachineFaultChecks::killTask),
          new Check("task.hang", MachineFaultChecks::hangTask),
          new Check("pause", MachineFaultChecks::pause),
          new Check("crash", MachineFaultChecks::crash),
          new Check("shutdown", MachineFaultChecks::shutDown),
          new Check("power.cut", MachineFaultChecks::cutPower),
          new Check("power.cut.all", MachineFaultChecks::cutAllPower),
          new Check("containerd.hang", MachineFaultChecks::hangContainerd),
          new Check("cpu.pressure", MachineFaultChecks::processor),
          new Check("memory.pressure", MachineFaultChecks::memory),
          new Check("disk.freeze", MachineFaultChecks::freeze),
          new Check("disk.slow", MachineFaultChecks::stutter),
          new Check("disk.full", scene -> refuses(scene, "disk.full", "fill", "No space left")),
          new Check(
              "disk.fail", scene -> refuses(scene, "disk.fail", "read", "Input/output error")),
          new Check("disk.readonly", MachineFaultChecks::readOnly),
          new Check("kill", MachineFaultChecks::killDaemon),
          new Check("overlay.kill", MachineFaultChecks::killWhileConnecting),
          new Check("proxy.kill", MachineFaultChecks::killProxy),
          new Check("drain", MachineFaultChecks::drain));

  private MachineFaultChecks() {}

  private static void awaitEnded(List<ProcessStat> processes) throws Exception {
    assertThat(processes).isNotEmpty();
    Await.soon("they end", () -> assertThat(processes).noneMatch(it -> ProcFs.alive(it.id())));
  }

  private static void awaitStopped(Namespace network) throws Exception {
    Await.soon(
        "they are stopped",
        () -> assertThat(processes(network)).extracting(ProcessStat::state).containsOnly('T'));
  }

  private static void killTask(FaultScene scene) throws Exception {
    var victims = processes(scene.network("client"));
    var third = scene.id("third");
    scene.during(
        "task.kill", scene.w1, Map.of("task", scene.id("client")), () -> awaitEnded(victims));
    scene.awaitWhole();
    assertThat(scene.id("third")).isEqualTo(third);
  }

  private static void hangTask(FaultScene scene) throws Exception {
    scene.during(
        "task.hang",
        scene.w1,
        Map.of("task", scene.id("client")),
        () -> {
          awaitStopped(scene.network("client"));
          assertThat(scene.ask("third", "write")).contains("stored");
        });
  }

  /// What runs in a node's network, besides the test's own registry.
  private static List<String> running(LabNode node) throws IOException {
    return processes(FaultScene.network(node)).stream()
        .filter(process -> process.state() != 'T')
        .map(process -> String.join(" ", ProcFs.arguments(process.pid())))
        .filter(command -> !command.startsWith("docker-registry"))
        .toList();
  }

  /// A living kernel would accept, refuse or forward these connections.
  private static void assertSilent(FaultScene scene, LabNode node) {
    for (var port : List.of(ROUTE, PUBLISHED, 1)) {
      assertThatThrownBy(() -> scene.through(node, port, SILENCE_MILLIS).close())
          .hasMessageMatching(".*(timed out|No route to host).*");
    }
  }

  private static void pause(FaultScene scene) throws Exception {
    var web = scene.network("web");
    scene.during(
        "pause",
        scene.w2,
        Map.of(),
        () -> {
          awaitStopped(web);
          Await.soon("nothing runs", () -> assertThat(running(scene.w2)).isEmpty());
          assertSilent(scene, scene.w2);
        });
  }

  /// Switches w2 off, and waits until it serves again. The lab's containerd belongs to the test.
  private static void off(FaultScene scene, String fault, Await.Step meanwhile) throws Exception {
    var web = processes(scene.network("web"));
    try (var kept = scene.through(scene.w2, ROUTE, SILENCE_MILLIS)) {
      scene.during(
          fault,
          scene.w2,
          Map.of(),
          () -> {
            assertThat(web).noneMatch(process -> ProcFs.alive(process.id()));
            assertThat(running(scene.w2)).allMatch(command -> command.contains("containerd"));
            assertSilent(scene, scene.w2);
            if (!fault.equals("shutdown")) {
              assertThat(outcome(_ -> kept, SILENCE_MILLIS)).isEqualTo("silence");
            }
            meanwhile.check();
          });
    }
    scene.awaitWhole();
    assertThat(scene.ask("web", "read")).contains("row");
  }

  private static void crash(FaultScene scene) throws Exception {
    assertThat(scene.ask("web", "scribble")).contains("scribbled");
    off(scene, "crash", () -> {});
    assertThat(scene.ask("web", "loose")).contains("scribbled");
    assertThat(scene.ask("web", "stopped")).doesNotContain("orderly");
  }

  private static void shutDown(FaultScene scene) throws Exception {
    assertThat(scene.ask("web", "scribble")).contains("scribbled");
    off(scene, "shutdown", () -> {});
    assertThat(scene.ask("web", "loose")).contains("scribbled");
    assertThat(scene.ask("web", "stopped")).contains("orderly");
  }

  private static void cutPower(FaultScene scene) throws Exception {
    assertThat(scene.ask("web", "scribble")).contains("scribbled");
    off(
        scene,
        "power.cut",
        () ->
            assertThatThrownBy(() -> scene.during("disk.slow", scene.w2, Map.of(), () -> {}))
                .isInstanceOf(NoTargetException.class));
    assertThat(scene.ask("web", "loose")).doesNotContain("scribbled");
  }

  private static void cutAllPower(FaultScene scene) throws Exception {
    var client = processes(scene.network("client"));
    scene.during(
        "power.cut.all",
        scene.w2,
        Map.of("late", "8"),
        () -> {
          awaitEnded(client);
          scene.lab.nodes().forEach(node -> assertSilent(scene, node));
        });
    for (var other : List.of(scene.m1, scene.w1)) {
      assertThat(Duration.between(booted(other), booted(scene.w2)))
          .isGreaterThan(Duration.ofSeconds(7));
    }
  }

  private static Instant booted(LabNode node) throws IOException {
    return node.daemon().orElseThrow().info().startInstant().orElseThrow();
  }

  private static void hangContainerd(FaultScene scene) throws Exception {
    var socket = scene.lab.sandbox().orElseThrow().containerd("w2").socket().toString();
    String[] version = {"timeout", "5", "ctr", "--address", socket, "version"};
    scene.during(
        "containerd.hang",
        scene.w2,
        Map.of(),
        () -> {
          assertThat(Programs.succeeds(version)).isFalse();
          assertServes(scene);
        });
    Await.soon("containerd answers", () -> Programs.output(version));
  }

  private static void assertServes(FaultScene scene) {
    scene
        .ways()
        .forEach(
            (name, way) -> assertThat(outcome(way, ANSWER_MILLIS)).as(name).isEqualTo("answered"));
  }

  /// The hundredths of a second that a busy loop gets in three seconds.
  private static int ticks(FaultScene scene, String service) throws IOException {
    return Integer.parseInt(
        scene.ask(service, "spin").replaceFirst("(?s).*ticks ([0-9]+).*", "$1"));
  }

  private static void processor(FaultScene scene) throws Exception {
    scene.during(
        "cpu.pressure",
        scene.w2,
        Map.of("percent", "3"),
        () -> {
          assertThat(ticks(scene, "web")).isLessThan(20);
          Await.soon(
              "w1 is not limited", () -> assertThat(ticks(scene, "client")).isGreaterThan(20));
        });
    Await.soon("w2 is not limited", () -> assertThat(ticks(scene, "web")).isGreaterThan(20));
  }

  private static void memory(FaultScene scene) throws Exception {
    scene.during(
        "memory.pressure",
        scene.w2,
        Map.of(),
        () -> {
          assertThat(scene.ask("web", "grow")).contains("code 137");
          assertThat(scene.ask("client", "grow")).contains("code 0");
        });
    Await.soon("w2 has memory", () -> assertThat(scene.ask("web", "grow")).contains("code 0"));
  }

  private static void freeze(FaultScene scene) throws Exception {
    var web = scene.network("web");
    scene.during(
        "disk.freeze",
        scene.w2,
        Map.of(),
        () ->
            assertThatThrownBy(() -> FaultScene.ask(web, "write", 3000))
                .isInstanceOf(SocketTimeoutException.class));
  }

  private static void stutter(FaultScene scene) throws Exception {
    var web = scene.network("web");
    Await.Step waits =
        () -> {
          var begin = System.nanoTime();
          assertThat(FaultScene.ask(web, "write", ANSWER_MILLIS)).contains("stored");
          assertThat(Duration.ofNanos(System.nanoTime() - begin))
              .isGreaterThan(Duration.ofMillis(600));
        };
    scene.during(
        "disk.slow", scene.w2, Map.of("ms", "999"), () -> Await.soon("a write waits", waits));
  }

  private static void refuses(FaultScene scene, String fault, String action, String error)
      throws Exception {
    var web = scene.network("web");
    scene.during(
        fault,
        scene.w2,
        Map.of(),
        () -> assertThat(FaultScene.ask(web, action, ANSWER_MILLIS)).contains(error));
  }

  private static void readOnly(FaultScene scene) throws Exception {
    var web = scene.network("web");
    scene.during(
        "disk.readonly",
        scene.w2,
        Map.of(),
        () -> {
          assertThat(FaultScene.ask(web, "write", ANSWER_MILLIS)).contains("Read-only file system");
          assertThat(FaultScene.ask(web, "read", ANSWER_MILLIS)).contains("row");
        });
  }

  private static void killDaemon(FaultScene scene) throws Exception {
    var web = processes(scene.network("web"));
    scene.during(
        "kill",
        scene.w2,
        Map.of(),
        () -> {
          assertThat(scene.w2.answers()).isFalse();
          assertThat(web).anyMatch(process -> ProcFs.alive(process.id()));
        });
    scene.awaitWhole();
    scene.during(
        "kill",
        scene.w1,
        Map.of(),
        () -> {
          Await.soon(
              "its task is given up",
              () -> assertThatThrownBy(() -> scene.id("third")).hasMessageContaining("no running"));
          for (var i = 0; i < 10; i++) {
            assertThat(outcome(millis -> scene.between("web", "third", millis), ANSWER_MILLIS))
                .as("the last replica, through its virtual address")
                .isEqualTo("answered");
          }
        });
  }

  private static void killWhileConnecting(FaultScene scene) throws Exception {
    var before = booted(scene.w2);
    scene.during(
        "overlay.kill", scene.w2, Map.of(), () -> assertThat(booted(scene.w2)).isAfter(before));
  }

  private static void killProxy(FaultScene scene) throws Exception {
    var proxies =
        scene.w2.proxyProcesses().stream().flatMap(pid -> ProcFs.stat(pid).stream()).toList();
    scene.during(
        "proxy.kill",
        scene.w2,
        Map.of(),
        () -> {
          awaitEnded(proxies);
          assertThat(outcome(millis -> scene.through(scene.w2, ROUTE, millis), 3 * ANSWER_MILLIS))
              .isEqualTo("answered");
        });
  }

  private static void drain(FaultScene scene) throws Exception {
    var client = processes(scene.network("client"));
    scene.during("drain", scene.w1, Map.of(), () -> awaitEnded(client));
  }
}
