package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.story.LabStory;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetSocketAddress;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// A visitor on the lab's LAN calls a floating address while its holders fail.
abstract class FloatingStory extends LabStory {
  private static final String ADDRESS = NodeIsolation.NETWORK + "201";
  private static final String VISITOR = NodeIsolation.NETWORK + "254";
  private static final int TIMEOUT_MILLIS = 500;

  /// Both answer with their client's address.
  private static final String WEB =
      """
      import http.server, os
      class Handler(http.server.BaseHTTPRequestHandler):
          def do_GET(self):
              self.send_response(200)
              self.end_headers()
              self.wfile.write(('from ' + self.client_address[0]).encode())
      http.server.ThreadingHTTPServer(('', int(os.environ['PORT'])), Handler).serve_forever()
      """;

  private static final String ECHO =
      """
      import os, socket
      port = socket.socket(type=socket.SOCK_DGRAM)
      port.bind(('', int(os.environ['PORT'])))
      while True:
          client = port.recvfrom(99)[1]
          port.sendto(('from ' + client[0]).encode(), client)
      """;

  private Path runs;

  private static Cli besides(LabNode node) {
    var other = lab.managers().stream().filter(each -> each != node).findFirst().orElseThrow();
    return new Cli("unix://" + other.socket());
  }

  private static String get(int port) {
    try (var socket = lab.outside().call(SocketChannel::open).socket()) {
      socket.connect(new InetSocketAddress(ADDRESS, port), TIMEOUT_MILLIS);
      socket.setSoTimeout(TIMEOUT_MILLIS);
      socket
          .getOutputStream()
          .write("GET / HTTP/1.0\r\nHost: shop.test\r\n\r\n".getBytes(US_ASCII));
      return new String(socket.getInputStream().readAllBytes(), US_ASCII);
    } catch (IOException e) {
      return e.toString();
    }
  }

  /// A connected socket takes only answers that come from the floating address.
  private static String echo(int port) {
    try (var socket = lab.outside().call(DatagramChannel::open).socket()) {
      socket.connect(new InetSocketAddress(ADDRESS, port));
      socket.setSoTimeout(TIMEOUT_MILLIS);
      var packet = new DatagramPacket(new byte[99], 99);
      socket.send(packet);
      socket.receive(packet);
      return new String(packet.getData(), 0, packet.getLength(), US_ASCII);
    } catch (IOException e) {
      return e.toString();
    }
  }

  private static List<LabNode> holders() throws IOException {
    var holders = new ArrayList<LabNode>();
    for (var node : lab.nodes()) {
      if (!Programs.output(node.inside("ip", "address", "show", "to", ADDRESS)).isBlank()) {
        holders.add(node);
      }
    }
    return holders;
  }

  /// Waits until another node alone has the address, serves everything there, and has run the job.
  private LabNode awaitMove(String cause, LabNode former) throws Exception {
    var begin = System.nanoTime();
    Await.soon(
        "the address moves after " + cause,
        () -> {
          assertThat(holders()).hasSize(1).doesNotContain(former);
          assertThat(get(80)).contains("200 OK");
        });
    var taken = Duration.ofNanos(System.nanoTime() - begin);
    System.out.println("the route answers " + taken.toMillis() + " ms after " + cause);
    Await.soon("the kernel serves TCP", () -> assertThat(get(8091)).endsWith("from " + VISITOR));
    Await.soon("the kernel serves UDP", () -> assertThat(echo(8093)).isEqualTo("from " + VISITOR));
    Await.soon(
        "the proxy serves TCP",
        () -> assertThat(get(8092)).contains("200 OK").doesNotContain(VISITOR));
    Await.soon(
        "the proxy serves UDP",
        () -> assertThat(echo(8094)).startsWith("from ").doesNotContain(VISITOR));
    Await.soon(
        "the job has run on the holder, which the leader names",
        () -> {
          var name = holders().getFirst().name();
          assertThat(Files.readAllLines(runs)).endsWith(ADDRESS + " " + name);
          assertThat(besides(former).ok("info")).containsPattern("Holder:\\s+" + name);
        });
    return holders().getFirst();
  }

  @Test
  void theAddressMovesWhenItsHolderIsKilledDrainedCutOffOrPaused() throws Exception {
    runs = Files.createFile(directory.resolve("floating-runs"));
    var cli = besides(null);
    cli.ok("network", "create", "--driver", "overlay", "front");
    cli.ok(
        words(
            """
            service create -d --name shop --mode global --route shop.test:80,tls=off
              --publish 8091:80 --publish published=8092,target=80,max-connections=99
              --network front --stop-grace-period 1s --process -- /usr/bin/python3 -c ?
            """,
            WEB));
    cli.ok(
        words(
            """
            service create -d --name echo --mode global --publish 8093:53/udp
              --publish published=8094,target=53,protocol=udp,max-connections=999
              --network front --stop-grace-period 1s --process -- /usr/bin/python3 -c ?
            """,
            ECHO));
    cli.ok(words("swarm update --floating-address ? --floating-address-job assign", ADDRESS));
    cli.ok(
        words(
            "service create -d --name assign --mode global-job --process -- sh -c ?",
            "echo $SKEIN_FLOATING_ADDRESS $SKEIN_NODE_HOSTNAME >>" + runs));
    var first = awaitMove("the update", null);
    assertThat(Files.readAllLines(runs)).containsOnly(ADDRESS + " " + first.name());

    assertThat(first.daemon().orElseThrow().destroy()).isTrue();
    Await.soon("the daemon has stopped", () -> assertThat(first.isRunning()).isFalse());
    assertThat(get(80)).as("while the daemon restarts").contains("200 OK");
    first.start();
    awaitReady(first);
    assertThat(holders()).containsExactly(first);

    first.crash();
    var second = awaitMove("a crash", first);
    first.start();
    awaitReady(first);

    besides(second).ok("node", "update", "--availability", "drain", second.name());
    var third = awaitMove("a drain", second);
    besides(second).ok("node", "update", "--availability", "active", second.name());

    var cut = inject("partition", third, Map.of("peers", "managers"));
    var fourth = awaitMove("a partition", third);
    cut.end();
    awaitReady(third);
    assertThat(holders()).containsExactly(fourth);

    var pause = inject("pause", fourth, Map.of());
    var fifth = awaitMove("a pause", fourth);
    pause.end();
    awaitReady(fourth);
    assertThat(holders()).containsExactly(fifth);

    cli.ok("swarm", "update", "--floating-address", "");
    Await.soon("no node has the address", () -> assertThat(holders()).isEmpty());
    assertThat(cli.ok("info")).doesNotContain("Floating");
    for (var service : List.of("shop", "echo", "assign")) {
      remove(service);
    }
    Await.soon("the network is unused", () -> cli.ok("network", "rm", "front"));
  }

  private static void awaitReady(LabNode node) throws Exception {
    Await.soon(
        node + " is ready",
        () ->
            assertThat(besides(node).ok("node", "inspect", "--pretty", node.name()))
                .containsPattern("State:\\s+Ready"));
  }
}
