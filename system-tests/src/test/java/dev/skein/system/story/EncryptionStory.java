package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/// Continues [CaptureStory] with switching the encryption off and on, and with faults.
abstract class EncryptionStory extends CaptureStory {
  private static String tasks;
  private static List<Integer> innerPorts;

  @BeforeAll
  static void noteTheTasks() {
    tasks = tasks();
  }

  @AfterAll
  static void stop() throws IOException {
    for (var socket : kept) {
      socket.close();
    }
    skein("swarm update --encrypt");
  }

  private static String tasks() {
    return skein("service ps --format ? echo caller", "{{.ID}} {{.DesiredState}}");
  }

  private static boolean accepts(Namespace from, StoryCluster.Node node, int port) {
    try (var _ = connect(from, node.address(), port, SILENCE_MILLIS)) {
      return true;
    } catch (IOException closed) {
      return false;
    }
  }

  @Test
  @Order(1)
  void afterTheOptOutTheCaptureFindsEveryMarker() throws Exception {
    assertThat(skein("swarm update --encrypt=false")).endsWith("Encryption between nodes is off.");
    awaitKernelPath();
    kept.add(connect(outside, near.address(), 8070, ANSWER_MILLIS));
    kept.add(connect(outside, near.address(), 8071, ANSWER_MILLIS));
    kept.add(connect(caller, virtualIp, 70, ANSWER_MILLIS));
    var capture = capture(CaptureStory::useAllWays);
    assertThat(markersIn(capture)).isEqualTo(MARKERS);
    innerPorts =
        Pattern.compile("\\.(\\d+): tcp")
            .matcher(capture.packets("tcp[tcpflags] == tcp-syn and dst host " + far.address()))
            .results()
            .map(match -> Integer.valueOf(match.group(1)))
            .distinct()
            .toList();
    assertThat(innerPorts).anyMatch(port -> accepts(outside, far, port));
    assertThat(accepts(outside, near, 2378)).isTrue();
  }

  @Test
  @Order(2)
  void theSwitchKeepsTasksAndConnectionsAndHidesEveryMarker() throws Exception {
    assertThat(skein("swarm update --encrypt")).endsWith("Encryption between nodes is on.");
    assertEncrypted(capture(CaptureStory::useAllWays));
    awaitKernelPath();
    assertThat(tasks()).isEqualTo(tasks);
    assertThat(skein("info")).containsPattern("Encryption: +on");
    assertThat(skein("node inspect --pretty w1")).containsPattern("Encryption:\\s+State: +On");
    assertThat(manager.fails(words("service update --publish-add 2377:90/udp echo")))
        .contains("in use by the encryption");
  }

  @Test
  @Order(3)
  void outsidersReachOnlyTheJoinPortAndWhatIsPublished() throws Exception {
    assertThat(innerPorts).noneMatch(port -> accepts(outside, far, port));
    for (var node : List.of(near, far)) {
      var listening =
          Pattern.compile(":(\\d+) ")
              .matcher(node.network().run("ss", "-Hltn"))
              .results()
              .map(match -> Integer.valueOf(match.group(1)))
              .distinct();
      assertThat(listening.filter(port -> accepts(outside, node, port)))
          .contains(443, 8071)
          .isSubsetOf(80, 443, 2377, 8070, 8071);
    }
  }

  @Test
  @Order(4)
  @ReleaseOnly(cheaper = "TunnelSwitchTest")
  void imagesAndVolumesPassTheTunnelAndTheDoctorIsContent() throws Exception {
    skein(
        "service create --name keeper --mount type=volume,source=kept,target=/data"
            + " --stop-grace-period 1s --constraint node.role==worker ? sh -c ?",
        cluster.sandbox().image(),
        "[ -e /data/note ] || echo marker-volume >/data/note; exec sleep 99999");
    skein("service update --constraint-rm node.role==worker keeper");
    var files = Files.createDirectory(directory.resolve("image"));
    Files.writeString(files.resolve("note"), "marker-image");
    var archive = directory.resolve("image.tar").toString();
    Programs.output("tar", "-cf", archive, "-C", files.toString(), "note");
    var capture =
        capture(() -> {
          skein("image import ? marked:1", archive);
          Await.soon(
              "w1 has a copy",
              () -> assertThat(skein("image ls --cluster")).containsPattern("marked.*w1"));
          skein("volume move kept --to m1");
        });
    assertThat(skein("exec keeper cat /data/note")).isEqualTo("marker-volume");
    assertEncrypted(capture);
    assertThat(capture.contains("marker-")).isFalse();
    skein("service rm keeper");
    Await.until("the doctor is content", Duration.ofMinutes(1), () -> skein("doctor --overlay"));
  }

  @Test
  @Order(5)
  @ReleaseOnly(cheaper = "TunnelSwitchTest#oneClosedFirewallIsOneProblem")
  void aClosedPortIsAProblemAndNothingFallsBackToPlainText() throws Exception {
    closeThePort();
    var capture =
        capture(() -> {
          outside.feed("marker-udp-kernel", "socat", "-u", "-", "UDP:" + near.address() + ":8090");
          Await.soon(
              "the problem is listed",
              () -> assertThat(skein("alert ls")).contains("2377/udp from"));
          outside.feed("marker-udp-proxy", "socat", "-u", "-", "UDP:" + near.address() + ":8091");
          assertThat(manager.run("doctor").failed().out())
              .contains("2377")
              .doesNotContain("4789", "this TCP port");
        });
    assertEncrypted(capture);
    openThePort();
    Await.soon("all ways work again", CaptureStory::useAllWays);
    Await.soon("the problem ends", () -> assertThat(skein("alert ls")).doesNotContain("2377/udp"));
  }

  /// As a provider's firewall would.
  private static void closeThePort() throws IOException {
    far.network()
        .run(
            "nft",
            "add table ip provider { chain in { type filter hook prerouting priority -500; udp"
                + " dport 2377 drop; }; }");
  }

  private static void openThePort() throws IOException {
    far.network().run("nft", "delete table ip provider");
  }

  @Test
  @Order(6)
  @ReleaseOnly(cheaper = "TunnelSwitchTest#onlyTheSettingLeadsBackToPlainText")
  void theOptOutKeepsTasksAndConnections() throws Exception {
    assertThat(skein("swarm update --encrypt=false")).endsWith("Encryption between nodes is off.");
    assertThat(markersIn(capture(CaptureStory::useAllWays))).isEqualTo(MARKERS);
    assertThat(tasks()).isEqualTo(tasks);
  }

  @Test
  @Order(7)
  @ReleaseOnly(cheaper = "TunnelSwitchTest#thePhaseIsOnOnceAllLiveNodesReachEachOther")
  void aSwitchBehindAClosedPortNamesTheRuleAndEndsOnceItOpens() throws Exception {
    closeThePort();
    assertThat(manager.fails(words("swarm update --encrypt")))
        .contains(
            "allow 2377/udp from %s to %s".formatted(near.address(), far.address()),
            "not encrypted yet");
    useAllWays();
    openThePort();
    skein("swarm update --encrypt");
    assertEncrypted(capture(CaptureStory::useAllWays));
  }

  @Test
  @Order(8)
  @ReleaseOnly(cheaper = "TunnelDispatchTest")
  void aRemovedNodeIsShutOutUntilItJoinsAgain() throws Exception {
    var daemon = ContainerLabStory.lab.node("w1");
    var task = awaitTask("echo", "w1");
    var callerIp = caller.run("dig", "+short", "@127.0.0.11", "tasks.caller").strip();
    var raft =
        far.network()
            .command(
                "socat",
                "-u",
                "/dev/null",
                "TCP:%s:2378,connect-timeout=2".formatted(near.address()))
            .toArray(String[]::new);
    var ping = task.command("ping", "-c1", "-W2", callerIp).toArray(String[]::new);
    // Without its daemon, the node keeps its key and never learns of its removal.
    daemon.kill();
    assertThat(List.of(raft, ping)).allMatch(Programs::succeeds);
    skein("node rm --force w1");
    Await.soon(
        "m1 refuses w1", () -> assertThat(List.of(raft, ping)).noneMatch(Programs::succeeds));

    daemon.start();
    var worker = new Cli(far.host());
    worker.ok(words("swarm leave --force"));
    var join = "swarm join --token ? --advertise-addr ? ?";
    var token = skein("swarm join-token -q worker");
    assertThat(worker.fails(words(join + " --behind-nat", token, near.address(), near.address())))
        .contains("node m1 has the address");
    closeThePort();
    assertThat(worker.fails(words(join, token, far.address(), near.address())))
        .contains("gets no tasks", "allow 2377/udp", "--encrypt=false");
    assertThat(skein("node ls")).containsPattern("w1 +Unknown");
    openThePort();
    for (var socket : kept) {
      socket.close();
    }
    kept.clear();
    assertEncrypted(capture(() -> Await.soon("the new node serves", CaptureStory::useAllWays)));
  }

  @Test
  @Order(9)
  @ReleaseOnly(cheaper = "RaftAtRpcPortTest")
  void aManagerJoinsAndLeavesThroughTheJoinPortAlone() throws Exception {
    var capture =
        capture(() -> {
          skein("node promote w1");
          skein("service rm echo caller");
          skein("node demote w1");
        });
    assertThat(capture.packets("dst host %s and tcp dst port 2377".formatted(far.address())))
        .isNotEmpty();
    assertThat(capture.packets("tcp port 2378")).isEmpty();
  }
}
