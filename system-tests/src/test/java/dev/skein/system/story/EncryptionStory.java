package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabNode;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Clients at m1 use a task on w1 in every way, while w1's link is captured. Each way has a marker
/// of its own, which the capture finds only while encryption is off.
abstract class EncryptionStory extends ContainerLabStory {
  private static final String SERVERS =
      "socat TCP-LISTEN:70,fork,reuseaddr PIPE & socat UDP-RECVFROM:90,fork PIPE &"
          + " /usr/sbin/dnsmasq -d -R -C /dev/null --host-record=marker-dns.test,192.0.2.7 &"
          + " exec busybox httpd -f -p 80 -h \"$0\"";

  private static final List<String> MARKERS =
      List.of(
          "marker-route",
          "marker-cookie",
          "marker-tcp-kernel",
          "marker-tcp-proxy",
          "marker-udp-kernel",
          "marker-udp-proxy",
          "marker-overlay",
          "marker-dns",
          "marker-kept");

  /// Makes the kernel and the proxy send packets of the full size.
  private static final String BULK = "x".repeat(40_000);

  private static final int ANSWER_MILLIS = 20_000;
  private static final int SILENCE_MILLIS = 500;

  @TempDir static Path directory;
  private static Namespace outside;
  private static Namespace caller;
  private static LabNode near;
  private static LabNode far;
  private static String virtualIp;
  private static String tasks;
  private static List<Integer> innerPorts;
  private static final List<Socket> kept = new ArrayList<>();

  @BeforeAll
  static void start() throws Exception {
    outside = new Namespace(lab.network().orElseThrow());
    near = lab.node("m1");
    far = lab.node("w1");
    Files.writeString(directory.resolve("page"), "marker-route");
    skein("network create -d overlay inner");
    skein(
        "service create -d --name echo --network inner --constraint node.role==worker -p 8070:70 -p"
            + " published=8071,target=70,max-connections=99 -p 8090:90/udp -p"
            + " published=8091,target=90,protocol=udp,max-connections=99 --route echo.test:80"
            + " --process -- sh -c ? ?",
        SERVERS,
        directory.toString());
    skein(
        "service create -d --name caller --network inner --constraint node.role==manager --process"
            + " -- sleep 99999");
    lab.await(ClusterCondition.converged("echo"), Await.SOON);
    lab.await(ClusterCondition.converged("caller"), Await.SOON);
    caller =
        new Namespace(
            namespacesOf("m1").resolve(skein("service ps -q --no-trunc caller") + ".net"));
    virtualIp =
        skein("service inspect --format ? echo", "{{(index .Endpoint.VirtualIPs 0).Addr}}")
            .split("/", 2)[0];
    Await.soon("all ways work", EncryptionStory::useAllWays);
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

  private static Socket connect(Namespace from, String address, int port, int millis)
      throws IOException {
    var socket = from.call(SocketChannel::open).socket();
    socket.connect(new InetSocketAddress(address, port), millis);
    socket.setSoTimeout(ANSWER_MILLIS);
    return socket;
  }

  private static boolean accepts(Namespace from, LabNode node, int port) {
    try (var _ = connect(from, node.address(), port, SILENCE_MILLIS)) {
      return true;
    } catch (IOException closed) {
      return false;
    }
  }

  private static void echo(Socket socket, String marker) throws IOException {
    var sent = (marker + BULK).getBytes(US_ASCII);
    socket.getOutputStream().write(sent);
    assertThat(socket.getInputStream().readNBytes(sent.length)).as(marker).isEqualTo(sent);
  }

  private static void echo(Namespace from, String address, int port, String marker)
      throws IOException {
    try (var socket = connect(from, address, port, ANSWER_MILLIS)) {
      echo(socket, marker);
    }
  }

  private static void echoDatagram(int port, String marker) throws IOException {
    try (DatagramChannel channel = outside.call(DatagramChannel::open)) {
      channel
          .connect(new InetSocketAddress(near.address(), port))
          .write(ByteBuffer.wrap(marker.getBytes(US_ASCII)));
      var answer = new DatagramPacket(new byte[marker.length()], marker.length());
      channel.socket().setSoTimeout(4 * SILENCE_MILLIS);
      channel.socket().receive(answer);
      assertThat(answer.getData()).asString(US_ASCII).isEqualTo(marker);
    }
  }

  private static void useAllWays() throws IOException {
    assertThat(
            outside.run(
                "curl",
                "-sSk",
                "-m",
                "20",
                "--cookie",
                "session=marker-cookie",
                "--noproxy",
                "*",
                "--resolve",
                "echo.test:443:" + near.address(),
                "https://echo.test/page"))
        .contains("marker-route");
    echo(outside, near.address(), 8070, "marker-tcp-kernel");
    echo(outside, near.address(), 8071, "marker-tcp-proxy");
    echoDatagram(8090, "marker-udp-kernel");
    echoDatagram(8091, "marker-udp-proxy");
    echo(caller, virtualIp, 70, "marker-overlay");
    assertThat(caller.run("dig", "+short", "@127.0.0.11", "echo")).contains(virtualIp);
    assertThat(caller.run("dig", "+short", "@" + virtualIp, "marker-dns.test"))
        .contains("192.0.2.7");
    for (var socket : kept) {
      echo(socket, "marker-kept");
    }
  }

  private static LinkCapture capture(Await.Step work) throws Exception {
    return LinkCapture.during(outside, far, directory, work);
  }

  private static List<String> markersIn(LinkCapture capture) throws IOException {
    var found = new ArrayList<String>();
    for (var marker : MARKERS) {
      if (capture.contains(marker)) {
        found.add(marker);
      }
    }
    return found;
  }

  private static void assertEncrypted(LinkCapture capture) throws IOException {
    var between = "ip host %s and ip host %s".formatted(near.address(), far.address());
    assertThat(markersIn(capture)).isEmpty();
    assertThat(capture.packets(between + " and udp port 2377")).isNotEmpty();
    assertThat(capture.packets(between + " and not port 2377")).isEmpty();
  }

  /// Whether the kernel, and not the proxy, carries a client of the port 8070: only then its
  /// address reaches the task.
  private static void awaitKernelPath() throws Exception {
    var task =
        new Namespace(
            namespacesOf("w1")
                .resolve(skein("service ps -q --no-trunc -f desired-state=running echo") + ".net"));
    Await.soon(
        "the kernel carries clients",
        () -> {
          try (var socket = connect(outside, near.address(), 8070, ANSWER_MILLIS)) {
            assertThat(task.run("ss", "-Htn"))
                .contains(socket.getLocalAddress().getHostAddress() + ":" + socket.getLocalPort());
          }
        });
  }

  @Test
  @Order(0)
  void aClusterWithoutAnyEncryptionSettingHidesEveryMarker() throws Exception {
    awaitKernelPath();
    assertEncrypted(capture(EncryptionStory::useAllWays));
  }

  @Test
  @Order(1)
  void afterTheOptOutTheCaptureFindsEveryMarker() throws Exception {
    assertThat(skein("swarm update --encrypt=false")).endsWith("Encryption between nodes is off.");
    awaitKernelPath();
    kept.add(connect(outside, near.address(), 8070, ANSWER_MILLIS));
    kept.add(connect(outside, near.address(), 8071, ANSWER_MILLIS));
    kept.add(connect(caller, virtualIp, 70, ANSWER_MILLIS));
    var capture = capture(EncryptionStory::useAllWays);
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
    assertEncrypted(capture(EncryptionStory::useAllWays));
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
              .matcher(Programs.output(node.inside("ss", "-Hltn")))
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
        lab.sandbox().orElseThrow().image(),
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
    Await.soon("all ways work again", EncryptionStory::useAllWays);
    Await.soon("the problem ends", () -> assertThat(skein("alert ls")).doesNotContain("2377/udp"));
  }

  /// As a provider's firewall would.
  private static void closeThePort() throws IOException {
    Programs.output(
        far.inside(
            "nft",
            "add table ip provider { chain in { type filter hook prerouting priority -500; udp"
                + " dport 2377 drop; }; }"));
  }

  private static void openThePort() throws IOException {
    Programs.output(far.inside("nft", "delete table ip provider"));
  }

  @Test
  @Order(6)
  @ReleaseOnly(cheaper = "TunnelSwitchTest#onlyTheSettingLeadsBackToPlainText")
  void theOptOutKeepsTasksAndConnections() throws Exception {
    assertThat(skein("swarm update --encrypt=false")).endsWith("Encryption between nodes is off.");
    assertThat(markersIn(capture(EncryptionStory::useAllWays))).isEqualTo(MARKERS);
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
    assertEncrypted(capture(EncryptionStory::useAllWays));
  }

  @Test
  @Order(8)
  @ReleaseOnly(cheaper = "TunnelDispatchTest")
  void aRemovedNodeIsShutOutUntilItJoinsAgain() throws Exception {
    var home = namespacesOf("w1");
    var task = new Namespace(home.resolve(skein("service ps -q --no-trunc echo") + ".net"));
    var callerIp = caller.run("dig", "+short", "@127.0.0.11", "tasks.caller").strip();
    var raft =
        far.inside(
                "socat",
                "-u",
                "/dev/null",
                "TCP:%s:2378,connect-timeout=2".formatted(near.address()))
            .toArray(String[]::new);
    var ping = task.command("ping", "-c1", "-W2", callerIp).toArray(String[]::new);
    // Without its daemon, the node keeps its key and never learns of its removal.
    far.kill();
    assertThat(List.of(raft, ping)).allMatch(Programs::succeeds);
    skein("node rm --force w1");
    Await.soon(
        "m1 refuses w1", () -> assertThat(List.of(raft, ping)).noneMatch(Programs::succeeds));

    far.start();
    var worker = new Cli("unix://" + far.socket());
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
    assertEncrypted(capture(() -> Await.soon("the new node serves", EncryptionStory::useAllWays)));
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
