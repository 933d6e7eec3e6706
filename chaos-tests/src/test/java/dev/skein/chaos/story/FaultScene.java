package dev.skein.chaos.story;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;

/// An isolated cluster in which [FaultChecks] watch faults from outside. The container `web` runs
/// on w2, with a route, a published port and a volume. `client` and `third` run on w1. Heartbeats
/// are slow, so that a short fault moves no task.
final class FaultScene implements AutoCloseable {
  static final int ROUTE = 80;
  static final int PUBLISHED = 8080;
  static final int ANSWER_MILLIS = 20_000;
  static final int SILENCE_MILLIS = 1_500;

  private static final Map<String, String> NODES =
      Map.of("web", "w2", "client", "w1", "third", "w1");

  /// A web server, and a process in a session of its own.
  private static final String SERVER =
      """
      mkdir -p /www/cgi-bin /data && cd /www
      echo hello >index.html
      dd if=/dev/urandom of=large bs=1000 count=300
      cat >cgi-bin/do <<'END'
      #!/bin/sh
      printf 'Content-Type: text/plain\\r\\n\\r\\n'
      exec 2>&1
      case $QUERY_STRING in
        write) echo row | dd of=/data/rows conv=fsync && echo stored ;;
        fill) dd if=/dev/zero of=/data/fill bs=1M count=8 conv=fsync; rm /data/fill ;;
        read) cat /data/rows ;;
        scribble)
          rm -f /data/loose /data/stopped
          echo row | dd of=/data/rows conv=fsync
          echo scribbled >/data/loose
          cat /data/loose ;;
        loose) cat /data/loose ;;
        stopped) cat /data/stopped ;;
        grow) dd if=/dev/zero of=/dev/null bs=100M count=1; echo "code $?" ;;
        spin) yes >/dev/null & sleep 3; echo "ticks $(awk '{print $14 + $15}' /proc/$!/stat)"; kill $! ;;
      esac
      END
      chmod +x cgi-bin/do
      trap 'echo orderly >/data/stopped; exit' TERM
      setsid sleep 99999 &
      httpd -f -p 80 -h /www &
      wait
      """;

  final TestLab lab;
  final LabNode m1;
  final LabNode w1;
  final LabNode w2;

  FaultScene() throws IOException {
    var swarm = JsonParser.parseString("{Dispatcher: {HeartbeatPeriod: 10000000000}}");
    var plan = TestLab.Plan.of(1, 2).withContainers().withSwarm(swarm.getAsJsonObject());
    lab = TestLab.create(Launcher.script(), plan);
    m1 = lab.node("m1");
    w1 = lab.node("w1");
    w2 = lab.node("w2");
  }

  void deploy(boolean encrypted) throws Exception {
    if (!encrypted) {
      assertThat(lab.skein("swarm update --encrypt=false")).contains("is off");
    }
    lab.skein("network create -d overlay inner");
    for (var service : NODES.keySet()) {
      var front = " --route web.test:80,tls=off -p 8080:80 --mount type=volume,src=data,dst=/data";
      lab.skein(
          "service create -d --network inner --restart-delay 1s --name %s --constraint node.hostname==%s%s"
              .formatted(service, NODES.get(service), service.equals("web") ? front : ""),
          lab.sandbox().orElseThrow().image(),
          "sh",
          "-c",
          SERVER);
    }
    awaitWhole();
  }

  /// Waits until every way to `web` works, and its volume takes writes.
  void awaitWhole() throws Exception {
    lab.await(ClusterCondition.ready(), Await.SOON);
    Await.soon(
        "all ways lead to web",
        () -> {
          for (var way : ways().values()) {
            assertThat(get(way.open(SILENCE_MILLIS), "/")).contains("hello");
          }
          assertThat(get(between("third", "web", SILENCE_MILLIS), "/")).contains("hello");
          assertThat(ask("web", "write")).contains("stored");
        });
  }

  /// A way to `web`.
  interface Way {
    Socket open(int millis) throws IOException;
  }

  /// The ways that lead from other nodes to `web`.
  Map<String, Way> ways() {
    return Map.of(
        "the route through m1", millis -> through(m1, ROUTE, millis),
        "the published port through m1", millis -> through(m1, PUBLISHED, millis),
        "the virtual address from w1", millis -> between("client", "web", millis));
  }

  Socket through(LabNode node, int port, int millis) throws IOException {
    return connect(lab.outside(), node.address(), port, millis);
  }

  Socket between(String from, String to, int millis) throws IOException {
    var addresses = Json.array(lab.object("/services/" + to), "Endpoint.VirtualIPs").asList();
    var inner = Json.text(lab.object("/networks/inner"), "Id");
    var virtual =
        addresses.stream().filter(each -> Json.text(each, "NetworkID").equals(inner)).toList();
    return connect(network(from), host(Json.text(virtual.getFirst(), "Addr")), 80, millis);
  }

  private static String host(String withPrefix) {
    return withPrefix.replaceFirst("/.*", "");
  }

  static Socket connect(Namespace from, String address, int port, int millis) throws IOException {
    var socket = from.call(SocketChannel::open).socket();
    try {
      socket.connect(new InetSocketAddress(address, port), millis);
      socket.setSoTimeout(millis);
      return socket;
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  /// Sends one request, and closes the connection.
  static String get(Socket socket, String path) throws IOException {
    try (socket) {
      var request =
          "GET %s HTTP/1.1\r\nHost: web.test\r\nConnection: close\r\n\r\n".formatted(path);
      socket.getOutputStream().write(request.getBytes(US_ASCII));
      return new String(socket.getInputStream().readAllBytes(), US_ASCII);
    }
  }

  /// What becomes of a request: `answered`, `silence`, or else the error or the other answer.
  static String outcome(Way way, int millis) {
    try {
      var answer = get(way.open(millis), "/");
      return answer.contains("hello") ? "answered" : answer;
    } catch (SocketTimeoutException e) {
      return "silence";
    } catch (IOException e) {
      return e.toString();
    }
  }

  /// Has a container do something, asked from within its own network.
  String ask(String service, String what) throws IOException {
    return ask(network(service), what, ANSWER_MILLIS);
  }

  static String ask(Namespace task, String what, int millis) throws IOException {
    return get(connect(task, "127.0.0.1", 80, millis), "/cgi-bin/do?" + what);
  }

  private JsonElement task(String service) throws IOException {
    return lab.list(RequestTarget.of("/tasks").filter("service", service)).asList().stream()
        .filter(task -> Json.text(task, "DesiredState").equals("running"))
        .filter(task -> Json.text(task, "Status.State").equals("running"))
        .findFirst()
        .orElseThrow(() -> new IOException(service + " has no running task"));
  }

  String id(String service) throws IOException {
    return Json.text(task(service), "ID");
  }

  Namespace network(String service) throws IOException {
    var node = lab.node(NODES.getOrDefault(service, ""));
    return new Namespace(node.namespaces().orElseThrow().resolve(id(service) + ".net"));
  }

  String address(String service) throws IOException {
    return Json.array(task(service), "NetworksAttachments").asList().stream()
        .filter(each -> Json.text(each, "Network.Spec.Name").equals("inner"))
        .map(each -> host(Json.texts(each, "Addresses").getFirst()))
        .findFirst()
        .orElseThrow();
  }

  /// How many of 200 datagrams get from one container to another, over the overlay network.
  int delivered(String from, String to) throws IOException {
    try (var sender = network(from).call(DatagramChannel::open);
        var receiver = network(to).call(DatagramChannel::open)) {
      var address = receiver.bind(new InetSocketAddress(address(to), 0)).getLocalAddress();
      for (var i = 0; i < 200; i++) {
        sender.send(ByteBuffer.allocate(1), address);
      }
      receiver.socket().setSoTimeout(SILENCE_MILLIS);
      var count = 0;
      try {
        for (; count < 200; count++) {
          receiver.socket().receive(new DatagramPacket(new byte[1], 1));
        }
      } catch (SocketTimeoutException e) {
        // The others are lost.
      }
      return count;
    }
  }

  static Namespace network(LabNode node) {
    return new Namespace(Path.of(node.inside().get(1).substring("--net=".length())));
  }

  /// The living processes in a network namespace.
  static List<ProcessStat> processes(Namespace network) throws IOException {
    return ProcFs.processes().stream().filter(it -> it.alive() && isIn(it, network)).toList();
  }

  private static boolean isIn(ProcessStat process, Namespace network) {
    try {
      return Files.isSameFile(Path.of("/proc/" + process.pid(), "ns/net"), network.file());
    } catch (IOException ended) {
      return false;
    }
  }

  /// Runs a check while a fault is in force.
  void during(String fault, LabNode node, Map<String, String> options, Await.Step check)
      throws Exception {
    during(lab, fault, node, options, check);
  }

  static void during(
      TestLab lab, String name, LabNode node, Map<String, String> given, Await.Step check)
      throws Exception {
    var fault = FaultCatalogue.find(name).orElseThrow();
    assertThat(fault.unsupported(lab)).isEmpty();
    var options = FaultCatalogue.options(fault, given);
    var injection =
        fault.inject(new FaultTarget(lab, node, options, Duration.ofMinutes(10), new Random(1)));
    try {
      check.check();
    } finally {
      injection.end();
    }
  }

  @Override
  public void close() throws IOException {
    lab.close();
  }
}
