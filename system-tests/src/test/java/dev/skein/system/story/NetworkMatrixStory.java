package dev.skein.system.story;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A visitor and four containers try every path to three services on w1: `login` has a route with a
/// password, `listed` a published port with an allow-list, and `open` no access control.
///
/// The container `near` runs on w1 too. On m1 run `far`, `member`, which shares a network with
/// `login`, and `exempt`, which has both exceptions from the task firewall.
abstract class NetworkMatrixStory extends ContainerLabStory {
  /// Each path, and who gets through.
  private static final String ALWAYS =
      """
      route with the password: visitor near far member exempt
      route without the password:
      port with an allow-list: visitor
      open port: visitor near far member exempt
      overlay address of login: member
      assigned port of login:
      assigned port of listed:
      """;

  private static final String BY_DEFAULT =
      """
      assigned port of open: near far member exempt
      metadata: visitor near far member exempt
      """;
  private static final String WITH_THE_FIREWALL =
      """
      assigned port of open: exempt
      metadata: visitor exempt
      """;

  /// The stand-in has this address in the lab's own network, where the nodes' routes lead.
  private static final String METADATA = "169.254.169.254";

  private static final int SILENCE_MILLIS = 500;
  private static final int ANSWER_MILLIS = 10_000;
  private static final Map<String, Namespace> ACTORS = new LinkedHashMap<>();
  private static final Map<String, Predicate<Namespace>> PATHS = new HashMap<>();
  private static Namespace outside;
  private static ServerSocketChannel metadata;

  @BeforeAll
  static void deploy(@TempDir Path files) throws Exception {
    outside = new Namespace(lab.network().orElseThrow());
    var entry = lab.node("m1").address();
    var visitor = outside.run("ip", "route", "get", entry).replaceAll("(?s).* src (\\S+).*", "$1");
    outside.ip(List.of("address add " + METADATA + "/32 dev lo"));
    metadata = outside.call(ServerSocketChannel::open);
    metadata.bind(new InetSocketAddress(METADATA, 80), 1000);
    for (var node : List.of("m1", "w1")) {
      on(node, "ip", "route", "add", METADATA, "via", visitor);
    }

    var users =
        Files.writeString(files.resolve("users"), "u:$apr1$oAnwvEKi$WmE0gkze4MioWXLELLUUW.");
    skein("secret create login-users " + users);
    skein("network create -d overlay login-net");
    create(
        "login", "w1", "--network login-net --route login.test:80,tls=off,basic-auth=login-users");
    create("listed", "w1", "-p published=8181,target=80,allow=" + visitor);
    create("open", "w1", "-p 8182:80");
    create("near", "w1", "");
    create("far", "m1", "");
    create("member", "m1", "--network login-net");
    create("exempt", "m1", "--task-firewall-allow metadata --task-firewall-allow ports");
    ACTORS.put("visitor", outside);
    ACTORS.put("near", taskOf("near", "w1"));
    for (var name : List.of("far", "member", "exempt")) {
      ACTORS.put(name, taskOf(name, "m1"));
    }

    var login = Base64.getEncoder().encodeToString("u:pä:ss".getBytes(UTF_8));
    PATHS.put("route with the password", get(entry, 80, "Authorization: Basic " + login + "\r\n"));
    PATHS.put("route without the password", get(entry, 80, ""));
    PATHS.put("port with an allow-list", get(entry, 8181, ""));
    PATHS.put("open port", get(entry, 8182, ""));
    PATHS.put("metadata", NetworkMatrixStory::reachesMetadata);
    for (var name : List.of("login", "listed", "open")) {
      PATHS.put("assigned port of " + name, get(lab.node("w1").address(), assignedPort(name), ""));
    }
    var overlay = skein("service inspect -f ? login", "{{(index .Endpoint.VirtualIPs 0).Addr}}");
    PATHS.put("overlay address of login", get(overlay.split("/", 2)[0], 80, ""));
  }

  @AfterAll
  static void stop() throws IOException {
    metadata.close();
    skein("swarm update --encrypt --task-firewall=false");
  }

  private static void create(String name, String node, String options) {
    skein(
        "service create -d --stop-signal SIGKILL --name ? --constraint ? " + options + " ? sh -c ?",
        name,
        "node.hostname==" + node,
        lab.sandbox().orElseThrow().image(),
        "echo marker-" + name + " >/tmp/index.html; exec httpd -f -h /tmp");
  }

  private static String on(String node, String... command) throws IOException {
    return Programs.run(command[0], lab.node(node).inside(command), "");
  }

  private static Namespace taskOf(String service, String node) throws Exception {
    lab.await(ClusterCondition.converged(service), Await.SOON);
    var id = skein("service ps -q --no-trunc " + service);
    return new Namespace(namespacesOf(node).resolve(id + ".net"));
  }

  /// The port of w1 at which m1 itself gets the service's page.
  private static int assignedPort(String service) throws Exception {
    var node =
        new Namespace(Path.of("/proc/" + lab.node("m1").daemon().orElseThrow().pid() + "/ns/net"));
    return Await.value(
        "m1 reaches " + service,
        Await.SOON,
        () ->
            Pattern.compile("\\b2\\d{4}\\b")
                .matcher(on("w1", "nft", "list", "ruleset"))
                .results()
                .map(match -> Integer.valueOf(match.group()))
                .distinct()
                .filter(port ->
                    page(node, lab.node("w1").address(), port, "").contains("marker-" + service))
                .findFirst());
  }

  private static Predicate<Namespace> get(String address, int port, String headers) {
    return from -> page(from, address, port, headers).contains("marker-");
  }

  private static String page(Namespace from, String address, int port, String headers) {
    try (var socket = from.call(SocketChannel::open).socket()) {
      socket.connect(new InetSocketAddress(address, port), SILENCE_MILLIS);
      socket.setSoTimeout(ANSWER_MILLIS);
      var request =
          "GET / HTTP/1.1\r\nHost: login.test\r\nConnection: close\r\n" + headers + "\r\n";
      socket.getOutputStream().write(request.getBytes(UTF_8));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    } catch (IOException refused) {
      return "";
    }
  }

  private static boolean reachesMetadata(Namespace from) {
    try (var socket = from.call(SocketChannel::open).socket()) {
      socket.connect(new InetSocketAddress(METADATA, 80), SILENCE_MILLIS);
      return true;
    } catch (IOException refused) {
      return false;
    }
  }

  private static String tryPath(String path) {
    return ACTORS.keySet().stream()
        .filter(actor -> PATHS.get(path).test(ACTORS.get(actor)))
        .map(actor -> " " + actor)
        .collect(Collectors.joining("", path + ":", "\n"));
  }

  private static void expect(String matrix) throws Exception {
    Await.soon(
        "the nodes have applied the settings",
        () -> {
          var tried = matrix.lines().map(line -> tryPath(line.split(":", 2)[0]));
          assertThat(tried.collect(Collectors.joining())).isEqualTo(matrix);
        });
  }

  @Test
  @Order(1)
  void nobodyBypassesAccessControl() throws Exception {
    expect(ALWAYS + BY_DEFAULT);
  }

  @Test
  @Order(2)
  void theTaskFirewallClosesAssignedPortsAndMetadata() throws Exception {
    assertThat(skein("info")).doesNotContain("Task Firewall");
    skein("swarm update --task-firewall");
    assertThat(skein("info")).containsPattern("Task Firewall: +on");
    expect(ALWAYS + WITH_THE_FIREWALL);
  }

  @Test
  @Order(3)
  void theSameHoldsWithoutEncryption() throws Exception {
    skein("swarm update --encrypt=false");
    expect(ALWAYS + unencrypted(WITH_THE_FIREWALL));
    skein("swarm update --task-firewall=false");
    expect(ALWAYS + unencrypted(BY_DEFAULT));
  }

  /// Only encryption closes all assigned ports to visitors.
  private static String unencrypted(String matrix) {
    return matrix.replace("of open:", "of open: visitor");
  }
}
