package dev.skein.system.story;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Clients at m1 use a task on w1 in every way, while w1's link is captured. Each way has a marker
/// of its own, which the capture finds only while encryption is off.
abstract class CaptureStory extends TwoNodeStory {
  private static final String SERVERS =
      "socat TCP-LISTEN:70,fork,reuseaddr PIPE & socat UDP-RECVFROM:90,fork PIPE &"
          + " /usr/sbin/dnsmasq -d -R -C /dev/null --host-record=marker-dns.test,192.0.2.7 &"
          + " exec busybox httpd -f -p 80 -h \"$0\"";

  static final List<String> MARKERS =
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

  static final int ANSWER_MILLIS = 20_000;
  static final int SILENCE_MILLIS = 500;

  @TempDir static Path directory;
  static Namespace outside;
  static Namespace caller;
  static StoryCluster.Node near;
  static StoryCluster.Node far;
  static String virtualIp;
  static final List<Socket> kept = new ArrayList<>();

  @BeforeAll
  static void start() throws Exception {
    outside = cluster.outside();
    near = cluster.node("m1");
    far = cluster.node("w1");
    var pages = far.directory().resolve("pages");
    Files.writeString(Files.createDirectories(far.file(pages)).resolve("page"), "marker-route");
    skein("network create -d overlay inner");
    skein(
        "service create -d --name echo --network inner --constraint node.role==worker -p 8070:70 -p"
            + " published=8071,target=70,max-connections=99 -p 8090:90/udp -p"
            + " published=8091,target=90,protocol=udp,max-connections=99 --route echo.test:80"
            + " --process -- sh -c ? ?",
        SERVERS,
        pages.toString());
    skein(
        "service create -d --name caller --network inner --constraint node.role==manager --process"
            + " -- sleep 99999");
    awaitTask("echo", "w1");
    caller = awaitTask("caller", "m1");
    virtualIp =
        skein("service inspect --format ? echo", "{{(index .Endpoint.VirtualIPs 0).Addr}}")
            .split("/", 2)[0];
    Await.soon("all ways work", CaptureStory::useAllWays);
  }

  static Socket connect(Namespace from, String address, int port, int millis) throws IOException {
    var socket = from.call(SocketChannel::open).socket();
    socket.connect(new InetSocketAddress(address, port), millis);
    socket.setSoTimeout(ANSWER_MILLIS);
    return socket;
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

  static void useAllWays() throws IOException {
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

  static LinkCapture capture(Await.Step work) throws Exception {
    return LinkCapture.during(outside, far, directory, work);
  }

  static List<String> markersIn(LinkCapture capture) throws IOException {
    var found = new ArrayList<String>();
    for (var marker : MARKERS) {
      if (capture.contains(marker)) {
        found.add(marker);
      }
    }
    return found;
  }

  static void assertEncrypted(LinkCapture capture) throws IOException {
    var between = "ip host %s and ip host %s".formatted(near.address(), far.address());
    assertThat(markersIn(capture)).isEmpty();
    assertThat(capture.packets(between + " and udp port 2377")).isNotEmpty();
    assertThat(capture.packets(between + " and not port 2377")).isEmpty();
  }

  /// Whether the kernel, and not the proxy, carries a client of the port 8070: only then its
  /// address reaches the task.
  static void awaitKernelPath() throws Exception {
    var task = awaitTask("echo", "w1");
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
    assertEncrypted(capture(CaptureStory::useAllWays));
  }
}
