package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.model.network.ContainerExceptions;
import dev.skein.system.client.Docker;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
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

/// A visitor and six containers try every path to the services on w1: `login` has a route with a
/// password, `listed` a published port with an allow-list, `local` a port on 127.0.0.1, `both` such
/// a port and a public one, and `open` no access control. All but `login` are on `bridge`, as is
/// the standalone container `database`, which has a port on 127.0.0.1.
///
/// On w1 also run the task `near`, and the standalone containers `plain` and `labelled`. On m1 run
/// `far`, `member`, which shares a network with `login`, and `exempt`. Only `labelled` and `exempt`
/// have the exceptions from the task firewall.
abstract class NetworkMatrixStory extends TwoNodeStory {
  /// Each path, and who gets through.
  private static final String ALWAYS =
      """
      route with the password: visitor near plain labelled far member exempt
      route without the password:
      port with an allow-list: visitor
      open port: visitor near plain labelled far member exempt
      port on 127.0.0.1:
      public port of both: visitor near plain labelled far member exempt
      overlay address of login: member
      assigned port of login:
      assigned port of listed:
      bridge address of listed:
      bridge address of open: near plain labelled
      """;

  private static final String BY_DEFAULT =
      """
      assigned port of open: labelled exempt
      assigned port of local: exempt
      bridge address of local: labelled
      bridge address of database: labelled
      metadata: visitor labelled exempt
      """;
  private static final String OPTED_OUT =
      """
      assigned port of open: near plain labelled far member exempt
      assigned port of local: far member exempt
      bridge address of local: near plain labelled
      bridge address of database: near plain labelled
      metadata: visitor near plain labelled far member exempt
      """;

  /// Opens only the ports that the installation guide lists for an encrypted cluster.
  private static final String HOST_FIREWALL =
      """
      table inet wall { chain input { type filter hook input priority 0; policy drop;
        ct state established,related accept; iifname lo accept; meta l4proto { tcp, udp } th dport 2377 accept; }; }\
      """;

  private static final String LABEL = ContainerExceptions.LABEL;
  private static final int SILENCE_MILLIS = 500;
  private static final int ANSWER_MILLIS = 10_000;
  private static final Map<String, Namespace> ACTORS = new LinkedHashMap<>();
  private static final Map<String, Predicate<Namespace>> PATHS = new HashMap<>();
  private static Namespace outside;
  private static Docker docker;
  private static MetadataStandIn metadata;

  @BeforeAll
  static void deploy(@TempDir Path files) throws Exception {
    outside = cluster.outside();
    docker = new Docker(cluster.node("w1").host(), files, Map.of());
    var entry = cluster.node("m1").address();
    var visitor = outside.run("ip", "route", "get", entry).replaceAll("(?s).* src (\\S+).*", "$1");
    metadata = MetadataStandIn.start(cluster);

    var users =
        Files.writeString(files.resolve("users"), "u:$apr1$oAnwvEKi$WmE0gkze4MioWXLELLUUW.");
    skein("secret create login-users " + users);
    skein("network create -d overlay login-net");
    create(
        "login", "w1", "--network login-net --route login.test:80,tls=off,basic-auth=login-users");
    create("listed", "w1", "-p published=8181,target=80,allow=" + visitor);
    create("open", "w1", "-p 8182:80");
    create("local", "w1", "-p 127.0.0.1:8183:80");
    create("both", "w1", "-p 127.0.0.1:8184:80 -p 8185:80");
    create("near", "w1", "");
    create("far", "m1", "");
    create("member", "m1", "--network login-net");
    create("exempt", "m1", "--task-firewall-allow metadata --task-firewall-allow ports");
    ACTORS.put("visitor", outside);
    ACTORS.put("near", awaitTask("near", "w1"));
    ACTORS.put("plain", standalone("plain", "other=label"));
    ACTORS.put("labelled", standalone("labelled", LABEL + "=metadata,ports"));
    for (var name : List.of("far", "member", "exempt")) {
      ACTORS.put(name, awaitTask(name, "m1"));
    }

    var login = Base64.getEncoder().encodeToString("u:pä:ss".getBytes(UTF_8));
    PATHS.put("route with the password", get(entry, 80, "Authorization: Basic " + login + "\r\n"));
    PATHS.put("route without the password", get(entry, 80, ""));
    PATHS.put("port with an allow-list", get(entry, 8181, ""));
    PATHS.put("open port", get(entry, 8182, ""));
    PATHS.put("port on 127.0.0.1", get(cluster.node("w1").address(), 8183, ""));
    PATHS.put("public port of both", get(cluster.node("w1").address(), 8185, ""));
    var database =
        docker.ok(
            words(
                "run -d --name database -p 127.0.0.1:8186:80 ? sh -c ?",
                image(),
                serve("database")));
    for (var name : List.of("listed", "local", "open", "database")) {
      var target = name.equals("database") ? containerOf(database) : awaitTask(name, "w1");
      var listing = target.run("ip", "-4", "-brief", "address", "show", "eth0");
      var address = listing.replaceAll("(?s).* (\\S+)/.*", "$1");
      PATHS.put("bridge address of " + name, get(address, 80, ""));
    }
    PATHS.put("metadata", from -> metadata.isReachedFrom(from, SILENCE_MILLIS));
    for (var name : List.of("login", "listed", "local", "open")) {
      PATHS.put(
          "assigned port of " + name, get(cluster.node("w1").address(), assignedPort(name), ""));
    }
    var overlay = skein("service inspect -f ? login", "{{(index .Endpoint.VirtualIPs 0).Addr}}");
    PATHS.put("overlay address of login", get(overlay.split("/", 2)[0], 80, ""));
  }

  @AfterAll
  static void stop() throws Exception {
    metadata.close();
    var _ = docker.run(words("rm -f plain labelled database"));
    skein("swarm update --encrypt --task-firewall");
  }

  static void create(String name, String node, String options) {
    skein(
        "service create -d --stop-signal SIGKILL --name ? --constraint ? " + options + " ? sh -c ?",
        name,
        "node.hostname==" + node,
        image(),
        serve(name));
  }

  private static String serve(String name) {
    return "echo marker-" + name + " >/tmp/index.html; exec httpd -f -h /tmp";
  }

  private static String image() {
    return cluster.sandbox().image();
  }

  private static Namespace standalone(String name, String label) throws Exception {
    var id = docker.ok(words("run -d --name ? --label ? ? sleep 3600", name, label, image()));
    return containerOf(id);
  }

  private static Namespace containerOf(String id) throws Exception {
    return cluster.node("w1").task(id.strip());
  }

  private static Namespace insideOf(String node) throws IOException {
    return cluster.node(node).network();
  }

  private static String on(String node, String... command) throws IOException {
    return insideOf(node).run(command);
  }

  /// The port of w1 at which m1 itself gets the service's page.
  private static int assignedPort(String service) throws Exception {
    var node = insideOf("m1");
    var w1 = cluster.node("w1").address();
    return Await.value(
        "m1 reaches " + service,
        Await.SOON,
        () ->
            Pattern.compile("\\b2\\d{4}\\b")
                .matcher(on("w1", "nft", "list", "ruleset"))
                .results()
                .map(match -> Integer.valueOf(match.group()))
                .distinct()
                .filter(port -> page(node, w1, port, "").contains("marker-" + service))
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
  void aBlockedServiceIsAProblemThatNamesTheException() throws Exception {
    assertThat(skein("info")).containsPattern("Task Firewall: +on");
    Await.soon(
        "the nodes have reported the blocked connections",
        () ->
            assertThat(skein("alert ls --format {{.Cause}}{{.Repair}}"))
                .contains("allow-add metadata far", "allow-add ports far", "allow-add ports near")
                .contains("blocked service exempt from the protected port 80/tcp of service")
                .doesNotContain("metadata exempt", "ports exempt"));
    assertThat(docker.fails(words("create --label ? ?", LABEL + "=metdata", image())))
        .contains("invalid label " + LABEL, "use metadata");
    assertThat(docker.ok("inspect", "labelled"))
        .contains("metadata,ports")
        .doesNotContain("Predates");
  }

  @Test
  @Order(2)
  void publishedPortsObeyTheHostFirewall() throws Exception {
    var nodes = List.of("m1", "w1");
    try {
      for (var node : nodes) {
        on(node, "nft", HOST_FIREWALL);
      }
      var open = get(cluster.node("m1").address(), 8182, "");
      var advice = "nft add rule inet wall input tcp dport 8182 accept";
      Await.soon(
          "the port is closed, and listed as such",
          () -> {
            assertThat(skein("route public")).contains("m1, w1 keeps port 8182/tcp closed", advice);
            assertThat(open.test(outside)).isFalse();
          });
      skein("service update -d --task-firewall-allow-add host-firewall:8182 open");
      Await.soon("the exception opens it", () -> assertThat(open.test(outside)).isTrue());
      skein("service update -d --task-firewall-allow-rm host-firewall:8182 open");
      Await.soon("it closes again", () -> assertThat(open.test(outside)).isFalse());
      on("m1", advice.split(" "));
      Await.soon(
          "a client reaches the replica on w1 through m1",
          () -> {
            assertThat(open.test(outside)).isTrue();
            assertThat(skein("route public")).contains("of w1 keeps port 8182/tcp closed");
          });
      assertThat(get(cluster.node("w1").address(), 8182, "").test(outside)).isFalse();

      var started =
          docker.run(words("run -d --name walled -p 8199:80 ? httpd -f -h /etc", image()));
      assertThat(started.ok().err())
          .contains("keeps port 8199/tcp closed", "tcp dport 8199 accept");
      var w1 = cluster.node("w1").address();
      Await.soon(
          "it serves", () -> assertThat(page(insideOf("w1"), w1, 8199, "")).contains("HTTP/1"));
      assertThat(page(outside, w1, 8199, "")).isEmpty();
    } finally {
      var _ = docker.run(words("rm -f walled"));
      for (var node : nodes) {
        on(node, "nft", "add table inet wall; delete table inet wall");
      }
    }
  }

  @Test
  @Order(3)
  void theSameHoldsWithoutEncryption() throws Exception {
    skein("swarm update --encrypt=false");
    expect(ALWAYS + unencrypted(BY_DEFAULT));
    skein("swarm update --task-firewall=false");
    expect(ALWAYS + unencrypted(OPTED_OUT));
  }

  /// Only encryption closes all assigned ports to visitors.
  private static String unencrypted(String matrix) {
    return matrix.replace("of open:", "of open: visitor");
  }
}
