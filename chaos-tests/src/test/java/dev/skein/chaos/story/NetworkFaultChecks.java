package dev.skein.chaos.story;

import static dev.skein.chaos.story.FaultScene.ANSWER_MILLIS;
import static dev.skein.chaos.story.FaultScene.PUBLISHED;
import static dev.skein.chaos.story.FaultScene.ROUTE;
import static dev.skein.chaos.story.FaultScene.SILENCE_MILLIS;
import static dev.skein.chaos.story.FaultScene.get;
import static dev.skein.chaos.story.FaultScene.outcome;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.story.FaultChecks.Check;
import dev.skein.chaos.story.FaultScene.Way;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.ProcFs;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/// What the faults of networks do to the packets of a container on w2.
final class NetworkFaultChecks {
  static final List<Check> ALL =
      List.of(
          new Check("partition", NetworkFaultChecks::partition),
          new Check("partition", NetworkFaultChecks::twoNodes),
          new Check("partition.in", scene -> oneWay(scene, "partition.in", "web", "client")),
          new Check("partition.out", scene -> oneWay(scene, "partition.out", "client", "web")),
          new Check("partition.service", NetworkFaultChecks::twoServices),
          new Check("loss", NetworkFaultChecks::loss),
          new Check("reset", NetworkFaultChecks::reset),
          new Check("rate", scene -> slow(scene, "rate", Map.of("kbit", "800"), "/large", 2000)),
          new Check("delay", scene -> slow(scene, "delay", Map.of("ms", "300"), "/", 600)),
          new Check(
              "overlay.bridge",
              scene -> overlay(scene, "overlay.bridge", "ip", "link", "Deleted .*br-")),
          new Check(
              "overlay.fdb",
              scene -> overlay(scene, "overlay.fdb", "bridge", "fdb", "dst 203.0.113.1")),
          new Check(
              "mesh.flush",
              scene ->
                  reports(
                      scene,
                      "mesh.flush",
                      scene.w2.inside("nft", "monitor", "destroy"),
                      "delete rule ip skein_mesh publish")),
          new Check("hostile", NetworkFaultChecks::hostile));

  private NetworkFaultChecks() {}

  /// No other node gets an answer from `web`.
  static void assertUnreachable(FaultScene scene) {
    scene
        .ways()
        .forEach((name, way) ->
            assertThat(outcome(way, SILENCE_MILLIS)).as(name).isNotEqualTo("answered"));
  }

  private static void assertAnswers(Way way) {
    assertThat(outcome(way, ANSWER_MILLIS)).isEqualTo("answered");
  }

  private static void partition(FaultScene scene) throws Exception {
    try (var kept = scene.through(scene.m1, PUBLISHED, SILENCE_MILLIS)) {
      scene.during(
          "partition",
          scene.w2,
          Map.of(),
          () -> {
            assertUnreachable(scene);
            assertThat(outcome(_ -> kept, SILENCE_MILLIS)).isEqualTo("silence");
            assertThat(scene.delivered("web", "client")).isZero();
            assertAnswers(millis -> scene.through(scene.w2, ROUTE, millis));
          });
    }
  }

  private static void twoNodes(FaultScene scene) throws Exception {
    scene.during(
        "partition",
        scene.w2,
        Map.of("peers", "w1"),
        () -> {
          assertThat(scene.delivered("client", "web")).isZero();
          assertThat(scene.delivered("web", "client")).isZero();
          for (var port : List.of(ROUTE, PUBLISHED)) {
            assertThat(outcome(millis -> scene.through(scene.w1, port, millis), SILENCE_MILLIS))
                .isNotEqualTo("answered");
            assertAnswers(millis -> scene.through(scene.m1, port, millis));
          }
        });
  }

  private static void oneWay(FaultScene scene, String fault, String heard, String unheard)
      throws Exception {
    scene.during(
        fault,
        scene.w2,
        Map.of(),
        () -> {
          assertThat(scene.delivered(heard, unheard)).isPositive();
          assertThat(scene.delivered(unheard, heard)).isZero();
          assertUnreachable(scene);
        });
  }

  private static void twoServices(FaultScene scene) throws Exception {
    Await.Step cutOff =
        () -> {
          assertThat(scene.delivered("client", "web")).isZero();
          assertThat(scene.delivered("web", "client")).isZero();
          assertThat(outcome(millis -> scene.between("client", "web", millis), SILENCE_MILLIS))
              .isEqualTo("silence");
          assertAnswers(millis -> scene.between("third", "web", millis));
          assertAnswers(millis -> scene.between("client", "third", millis));
          assertAnswers(millis -> scene.through(scene.m1, ROUTE, millis));
        };
    scene.during(
        "partition.service",
        scene.m1,
        Map.of("service", "web", "peer", "client"),
        () -> {
          cutOff.check();
          var first = scene.id("client");
          scene.during("task.kill", scene.w1, Map.of("task", first), () -> {});
          Await.soon("a new client runs", () -> assertThat(scene.id("client")).isNotEqualTo(first));
          Await.soon("the new client is cut off", cutOff);
        });
  }

  private static void loss(FaultScene scene) throws Exception {
    // A packet that was drawn twice, outside and inside of a tunnel, would arrive in 1 of 4 cases.
    scene.during(
        "loss",
        scene.w2,
        Map.of("percent", "50"),
        () -> assertThat(scene.delivered("client", "web")).isBetween(70, 130));
    scene.awaitWhole();
    scene.during("loss", scene.w2, Map.of("percent", "100"), () -> assertUnreachable(scene));
  }

  private static void reset(FaultScene scene) throws Exception {
    var peer = FaultScene.network(scene.m1);
    Way way = millis -> FaultScene.connect(peer, scene.w2.address(), PUBLISHED, millis);
    assertAnswers(way);
    try (var kept = way.open(ANSWER_MILLIS)) {
      scene.during(
          "reset",
          scene.w2,
          Map.of(),
          () -> {
            assertThat(outcome(_ -> kept, ANSWER_MILLIS)).contains("reset");
            assertThat(outcome(way, ANSWER_MILLIS)).contains("refused");
            assertThat(outcome(millis -> scene.through(scene.m1, ROUTE, millis), SILENCE_MILLIS))
                .isNotEqualTo("answered");
            assertAnswers(millis -> scene.between("client", "web", millis));
          });
    }
  }

  private static void slow(
      FaultScene scene, String fault, Map<String, String> options, String path, int millis)
      throws Exception {
    var least = Duration.ofMillis(millis);
    for (var way : scene.ways().values()) {
      Await.soon("it is fast", () -> assertThat(time(way, path)).isLessThan(least));
      scene.during(
          fault, scene.w2, options, () -> assertThat(time(way, path)).isGreaterThan(least));
    }
  }

  private static Duration time(Way way, String path) throws IOException {
    var socket = way.open(ANSWER_MILLIS);
    var begin = System.nanoTime();
    assertThat(get(socket, path)).contains("200 OK");
    return Duration.ofNanos(System.nanoTime() - begin);
  }

  private static void overlay(
      FaultScene scene, String fault, String program, String subject, String change)
      throws Exception {
    var bridges = new Namespace(scene.w2.namespaces().orElseThrow().resolve("switch"));
    reports(scene, fault, bridges.command(program, "monitor", subject), change);
  }

  /// The daemon repairs the damage too soon for a look at it, so the kernel has to report it.
  private static void reports(FaultScene scene, String fault, List<String> monitor, String change)
      throws Exception {
    var log = scene.w2.beside("monitor.log");
    var process = new ProcessBuilder(monitor).redirectOutput(log.toFile()).start();
    try {
      scene.during(
          fault,
          scene.w2,
          Map.of(),
          () ->
              Await.soon(change, () -> assertThat(Files.readString(log)).containsPattern(change)));
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  private static void hostile(FaultScene scene) throws Exception {
    var before = connectionsOpened(scene);
    scene.during(
        "hostile",
        scene.w2,
        Map.of(),
        () ->
            Await.soon(
                "w2 knocks",
                () -> assertThat(connectionsOpened(scene)).isGreaterThan(before + 1000)));
  }

  /// `ActiveOpens` in w2's network.
  private static long connectionsOpened(FaultScene scene) throws IOException {
    var lines = ProcFs.table(scene.w2.daemon().orElseThrow().pid() + "/net/snmp");
    var values = lines.stream().filter(line -> line.startsWith("Tcp: ")).toList().getLast();
    return Long.parseLong(values.split(" ", -1)[5]);
  }
}
