package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.format.Json;
import dev.skein.model.network.Networks;
import dev.skein.system.client.Docker;
import dev.skein.system.client.DockerSwarm;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/// Docker's own client deploys the ten files in `stacks/` to two nodes, each with a network and a
/// containerd of its own. The tests are consecutive steps. Needs root.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
final class StackStoryTest {
  private static final Duration SOON = Duration.ofMinutes(3);
  private static final Path FILES = Path.of("src/test/resources/stacks").toAbsolutePath();
  private static final List<String> STACKS =
      List.of("proxy shop blog database monitoring quorum tiers hardened host chores".split(" "));

  @TempDir private static Path directory;
  private static TestLab lab;
  private static Docker docker;

  @BeforeAll
  static void start() throws Exception {
    // A node that counted as down on a busy machine would have its tasks replaced.
    var swarm = new JsonObject();
    Json.make(swarm, "Dispatcher").addProperty("HeartbeatPeriod", Duration.ofSeconds(20).toNanos());
    lab =
        TestLab.create(
            Launcher.script(),
            TestLab.Plan.of(1, 1)
                .withContainers()
                .withSwarm(swarm)
                .with("SKEIN_DOCKER_SOCKET", "always"));
    docker = on("m1");
  }

  @AfterAll
  static void stop() throws Exception {
    lab.close();
  }

  private static String image() {
    return lab.sandbox().orElseThrow().image();
  }

  private static Docker on(String node) {
    return new Docker(
        "unix://" + lab.node(node).socket(),
        directory,
        Map.of("IMAGE", image(), "STACKS", FILES.toString()));
  }

  private static Cli skein() {
    return new Cli("unix://" + lab.node("m1").socket());
  }

  private static String file(String name) {
    return FILES.resolve(name).toString();
  }

  private static void deploy(String stack) throws Exception {
    docker.ok(words("stack deploy --with-registry-auth -c ? ?", file(stack + ".yml"), stack));
  }

  private static List<JsonElement> list(String path) throws IOException {
    return lab.ask(client -> client.list(path)).asList();
  }

  private static List<JsonElement> running(String service) throws IOException {
    return list("/tasks").stream()
        .filter(task -> Json.text(task, "ServiceName").equals(service))
        .filter(task -> Json.text(task, "Status.State").equals("running"))
        .toList();
  }

  /// The addresses of a service's tasks in its first network, as Traefik reads them.
  private static List<String> addresses(String service) throws IOException {
    var addresses =
        running(service).stream()
            .map(task -> Json.array(task, "NetworksAttachments").get(0))
            .map(each -> Networks.bare(Json.array(each, "Addresses").get(0).getAsString()))
            .toList();
    assertThat(addresses).isNotEmpty();
    return addresses;
  }

  /// Runs a line of the shell in one of a service's containers.
  private static String in(String service, String line) throws Exception {
    var tasks = running(service);
    assertThat(tasks).isNotEmpty();
    var task = tasks.getFirst();
    var node = lab.ask(client -> client.object("/nodes/" + Json.text(task, "NodeID")));
    return on(Json.text(node, "Description.Hostname"))
        .ok("exec", Json.text(task, "Status.ContainerStatus.ContainerID"), "sh", "-c", line);
  }

  private static void awaitIn(String service, String line, String expected) throws Exception {
    Await.until(line, SOON, () -> assertThat(in(service, line)).isEqualTo(expected));
  }

  /// Asks a node's port from the other node.
  private static void awaitPage(String node, int port, String expected) throws Exception {
    var url = "http://" + lab.node(node).address() + ":" + port;
    var wget =
        lab.node(node.equals("m1") ? "w1" : "m1")
            .inside(words("timeout 20 busybox wget -Y off -qO- ?", url));
    Await.until(
        url, SOON, () -> assertThat(Command.run(wget, Map.of()).ok().text()).isEqualTo(expected));
  }

  private static void awaitAsDesired() throws Exception {
    for (var service : list("/services")) {
      var path = "/skein/v1/services/" + Json.text(service, "ID") + "/explain";
      Await.until(
          Json.text(service, "Spec.Name") + " is as desired",
          SOON,
          () -> {
            var answer = lab.ask(client -> client.object(path));
            assertThat(Json.flag(answer, "AsDesired") && Json.flag(answer, "Settled"))
                .as("%s", answer)
                .isTrue();
          });
    }
  }

  @Test
  @Order(1)
  void allStacksComeUp() throws Exception {
    docker.ok(words("node update --label-add disk=ssd w1"));
    docker.ok(
        words(
            "secret create token ?",
            Files.writeString(directory.resolve("token"), "t0ken").toString()));
    docker.ok(words("config create rules ?", file("forward.sh")));
    assertThat(docker.fails(words("stack deploy -c ? shop", file("shop.yml"))))
        .contains("declared as external, but could not be found");

    for (var stack : STACKS) {
      deploy(stack);
    }
    awaitAsDesired();

    assertThat(docker.ok(words("stack ls --format {{.Name}}")).lines()).hasSameElementsAs(STACKS);
    assertThat(docker.ok(words("stack services shop"))).contains("shop_web", "2/2");
    assertThat(docker.ok(words("stack ps monitoring --format {{.Node}}")).lines())
        .containsOnly("m1", "w1");
  }

  @Test
  @Order(2)
  void clientsReachApplicationsThroughTheirProxies() throws Exception {
    awaitPage("m1", 8080, "one t0ken");
    awaitPage("m1", 8081, "a post");
    awaitPage("w1", 8081, "a post");
    awaitPage("w1", 8082, "a post");
  }

  @Test
  @Order(3)
  void namesResolveWithinTheirNetworksOnly() throws Exception {
    awaitIn("tiers_api", "wget -qO- redis cache tiers_cache | xargs", "cache cache cache");
    awaitIn("proxy_proxy", "wget -qO- api.example.test", "api");
    awaitIn("quorum_peer", "wget -qO- peer-1 peer-2 | xargs", "peer-1 peer-2");
    awaitIn("monitoring_agent", "wget -qO- agent-w1:9100/metrics", "agent-w1");
    Await.soon(
        "the nodes know all addresses",
        () -> {
          assertThat(in("quorum_peer", "nslookup -type=a peer."))
              .contains(addresses("quorum_peer"));
          assertThat(in("monitoring_agent", "nslookup -type=a tasks.agent."))
              .contains(addresses("monitoring_agent"));
        });

    var cache = addresses("tiers_cache").getFirst();
    assertThat(
            in(
                "proxy_proxy",
                "for to in redis %s; do timeout 1 wget -qO- $to || echo no; done | xargs"
                    .formatted(cache)))
        .isEqualTo("no no");
  }

  @Test
  @Order(4)
  void containersGetTheirFilesAndOptions() throws Exception {
    assertThat(in("database_db", "stat -c %u:%a $PASSWORD_FILE; cat $PASSWORD_FILE"))
        .isEqualTo("70:400\nnot a real password");
    assertThat(addresses("database_db")).allMatch(address -> address.startsWith("172.28.5."));
    assertThat(
            in(
                "monitoring_agent",
                "cmp /rules '/rootfs%s' && echo same".formatted(file("forward.sh"))))
        .isEqualTo("same");
    assertThat(in("proxy_proxy", "stat -c %F /var/run/docker.sock")).isEqualTo("socket");
    assertThat(in("proxy_proxy", "echo ${PORT-unset}")).isEqualTo("unset");
    // runc 1.1 now and then gives an exec the hard limit, so the task's own process is asked.
    var options =
        "id -u; awk '/open files/ { print $4 }' /proc/1/limits; sysctl -n net.core.somaxconn; grep"
            + " -c legacy /etc/hosts; touch /scratch/a && ! touch /tmp/a";
    assertThat(in("hardened_app", options).lines()).containsExactly("1000", "1000", "777", "1");
  }

  @Test
  @Order(5)
  void aOneOffContainerJoinsAnAttachableNetworkOnAWorker() throws Exception {
    var worker = on("w1");
    assertThat(worker.ok(words("network inspect -f {{.Scope}} public"))).isEqualTo("swarm");
    assertThat(worker.ok(words("run --rm --network public ? wget -qO- tiers_api", image())))
        .isEqualTo("api");
    assertThat(worker.fails(words("run --rm --network tiers_back ? true", image())))
        .contains("not manually attachable");
  }

  @Test
  @Order(6)
  void prometheusDiscoversNodesServicesAndTasks() throws Exception {
    var config =
        """
        scrape_configs:
          - job_name: swarm
            dockerswarm_sd_configs:
              - {host: "unix://%1$s", role: nodes, port: 1}
              - {host: "unix://%1$s", role: services, port: 2}
              - {host: "unix://%1$s", role: tasks, port: 3}
        """
            .formatted(lab.node("m1").socket());
    var path = Files.writeString(directory.resolve("prometheus.yml"), config).toString();
    var virtual =
        docker.ok(
            "service",
            "inspect",
            "-f",
            "{{range .Endpoint.VirtualIPs}}{{.Addr}}{{end}}",
            "shop_web");
    var expected =
        new ArrayList<>(List.of(lab.node("w1").address() + ":1", Networks.bare(virtual) + ":2"));
    addresses("monitoring_agent").forEach(address -> expected.add(address + ":3"));
    expected.add("\"__meta_dockerswarm_network_name\": \"monitoring_default\"");
    expected.add("\"__meta_dockerswarm_container_label_prometheus_job\": \"agent\"");

    var discover = List.of(words("promtool check service-discovery --timeout=3s ? swarm", path));
    Await.until(
        "all roles",
        SOON,
        () -> assertThat(Command.run(discover, Map.of()).ok().out()).contains(expected));
  }

  @Test
  @Order(7)
  void deployingAgainReplacesNoTask() throws Exception {
    var before = list("/tasks").stream().map(task -> Json.text(task, "ID")).toList();
    var variables = Files.writeString(directory.resolve("env"), "IMAGE=" + image()).toString();
    for (var stack : List.of("shop", "chores")) {
      var line = "stack deploy --env-file ? -c ? ?";
      assertThat(skein().ok(words(line, variables, file(stack + ".yml"), stack)))
          .contains("up to date (revision 1)");
    }
    for (var stack : STACKS) {
      deploy(stack);
    }
    awaitAsDesired();
    assertThat(list("/tasks")).map(task -> Json.text(task, "ID")).isEqualTo(before);
  }

  @Test
  @Order(8)
  void theExportsOfThisClusterAndOfASwarmReplaceNoTask() throws Exception {
    try (var swarm = new DockerSwarm(directory.resolve("swarm"))) {
      var other = swarm.init(Map.of("IMAGE", image(), "STACKS", FILES.toString()));
      other.ok(words("secret create token ?", file("password.txt")));
      other.ok(words("config create rules ?", file("forward.sh")));
      for (var stack : STACKS) {
        other.ok(words("stack deploy --resolve-image never -c ? ?", file(stack + ".yml"), stack));
        for (var from : List.of("", swarm.socket())) {
          var export = skein().run("stack", "export", "--from", from, stack).ok();
          assertThat(export.err()).doesNotContain("can't say", "replaces");
          var file = Files.writeString(directory.resolve("export.yml"), export.out());
          var diff = skein().ok("stack", "diff", "-c", file.toString());
          assertThat(diff).as(export.out()).doesNotContain("+ create", "replaces ");
        }
      }
    }
  }

  @Test
  @Order(9)
  void aChangedFileUpdatesItsServicesAndPrunesOthers() throws Exception {
    docker.ok(
        words(
            "service create -d --name shop_old --replicas 0 -l com.docker.stack.namespace=shop ?"
                + " true",
            image()));
    docker.ok(
        words("stack deploy --prune -c ? -c ? shop", file("shop.yml"), file("shop.next.yml")));
    awaitAsDesired();

    awaitPage("m1", 8080, "two t0ken");
    assertThat(docker.ok(words("stack services shop --format {{.Name}}"))).isEqualTo("shop_web");
  }

  @Test
  @Order(10)
  void aServiceMovesToAnotherNetwork() throws Exception {
    var skein = skein();
    skein.ok(
        words(
            "network create --subnet 10.66.0.0/16 --ip-range 10.66.3.8/29 --label use=once extra"));
    skein.ok(
        words(
            "service update -d --network-rm tiers_back --network-add public,alias=kv --network-add"
                + " extra tiers_cache"));
    awaitIn("proxy_proxy", "timeout 5 wget -qO- kv", "cache");

    assertThat(skein.ok(words("service inspect --pretty tiers_cache")))
        .contains("extra, virtual IP 10.66.3.")
        .doesNotContain("tiers_back");
    assertThat(skein.ok(words("network inspect --pretty extra")))
        .contains("10.66.3.8/29", "tiers_cache.1.");
    assertThat(skein.ok(words("network ls -f label=use=once --format {{.Name}}")))
        .isEqualTo("extra");
    assertThat(skein.fails(words("network rm extra"))).contains("in use by service tiers_cache");
  }

  @Test
  @Order(11)
  void aStackThatIsRemovedAndDeployedAtOnceKeepsItsData() throws Exception {
    docker.ok(words("stack rm database"));
    deploy("database");
    awaitIn("database_db", "timeout 5 wget -qO- db:5432/journal | xargs", "started started");
  }

  @Test
  @Order(12)
  void removedStacksLeaveNothingButVolumesAndWhatWasExternal() throws Exception {
    docker.ok(words("stack rm " + String.join(" ", STACKS.reversed())));
    assertThat(skein().ok(words("network prune -f")).lines())
        .containsExactly("Deleted Networks:", "extra");

    assertThat(docker.ok(words("network ls -q")).lines())
        .containsExactly("bridge", "host", "ingress", "none");
    assertThat(docker.ok(words("secret ls --format {{.Name}}"))).isEqualTo("token");
    assertThat(docker.ok(words("config ls --format {{.Name}}"))).isEqualTo("rules");
    Await.until("no task is left", SOON, () -> assertThat(list("/tasks")).isEmpty());
    assertThat(skein().ok(words("stack ls --format {{.Name}}"))).isEmpty();
    for (var node : lab.nodes()) {
      Await.until(
          node + " is clean",
          SOON,
          () -> {
            assertThat(Command.run(node.inside("ip", "-o", "link"), Map.of()).ok().out())
                .doesNotContain(": skt");
            assertThat(on(node.name()).ok("ps", "-aq")).isEmpty();
          });
    }
    assertThat(on("w1").ok(words("volume ls -q"))).contains("database_data", "peer-");
  }
}
