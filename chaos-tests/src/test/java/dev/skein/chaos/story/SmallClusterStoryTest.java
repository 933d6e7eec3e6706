package dev.skein.chaos.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabDisk;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/// Two servers, a distant witness and two workers, with encryption. The tests are consecutive
/// steps.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@NeedsRoot
@ReleaseOnly(cheaper = {"LeaderlessRestartsTest", "WitnessHandOverTest"})
final class SmallClusterStoryTest {
  private static final String SERVE = "echo hello >/tmp/index.html; exec httpd -f -h /tmp";

  @TempDir private static Path directory;
  private static TestLab lab;

  @BeforeAll
  static void start() throws Exception {
    lab = TestLab.create(Launcher.script(), TestLab.Plan.of(3, 2).withContainers());
    skein("m1", "node update --availability drain --label-add skein.witness=true m3");
    skein("m1", "network create -d overlay inner");
    skein("m1", "secret create key ?", Files.writeString(directory.resolve("key"), "k").toString());
    create("web --network inner -p 8080:80 --route web.localhost:80,tls=off", "w1");
    create("db --mount source=data,target=/data", "w1");
    create("shy --secret key", "w1");
    create("caller --network inner", "w2");
    for (var service : List.of("web", "db", "shy", "caller")) {
      lab.await(ClusterCondition.converged(service), Await.SOON);
    }
  }

  @AfterAll
  static void stop() throws IOException {
    if (lab != null) {
      lab.close();
    }
  }

  private static Cli at(String node) {
    return new Cli("unix://" + lab.node(node).socket());
  }

  private static String skein(String node, String line, String... values) {
    return at(node).ok(words(line, values));
  }

  private static void create(String options, String node) {
    skein(
        "m1",
        "service create -d --init --constraint node.hostname==%s --name %s ? sh -c ?"
            .formatted(node, options),
        lab.sandbox().orElseThrow().image(),
        SERVE);
  }

  private static Injection inject(String name, String node, Map<String, String> options)
      throws IOException {
    var fault = FaultCatalogue.find(name).orElseThrow();
    return fault.inject(
        new FaultTarget(
            lab,
            lab.node(node),
            FaultCatalogue.options(fault, options),
            Duration.ofMinutes(10),
            new Random(1)));
  }

  private static void awaitWeb(String node) throws Exception {
    for (var port : List.of(80, 8080)) {
      awaitHello(lab.outside(), "http://%s:%d/".formatted(lab.node(node).address(), port));
    }
  }

  private static void awaitHello(Namespace from, String url) throws Exception {
    var curl = from.command(words("curl -s -m 3 --noproxy * -H Host:web.localhost ?", url));
    Await.soon(
        url + " answers", () -> assertThat(Command.run(curl, Map.of()).out()).contains("hello"));
  }

  private static String awaitLeader(Set<String> among) throws Exception {
    return Await.value(
        "one of " + among + " leads",
        Await.SOON,
        () -> lab.findLeader().map(LabNode::name).filter(among::contains));
  }

  private static String runningTask(String service) {
    return skein("m1", "service ps -q --no-trunc -f desired-state=running ?", service);
  }

  @Test
  @Order(1)
  void aDistantWitnessLetsTheOtherServerLead() throws Exception {
    var leader = awaitLeader(Set.of("m1", "m2"));
    var other = leader.equals("m1") ? "m2" : "m1";
    var web = runningTask("web");
    var distance = inject("delay", "m3", Map.of("ms", "80"));
    var death = inject("power.cut", leader, Map.of());
    awaitLeader(Set.of(other));
    var terms = lab.reigns().size();
    for (var i = 0; i < 10; i++) {
      skein(other, "node update --label-add round=" + i + " w1");
    }
    assertThat(lab.reigns()).hasSize(terms);
    death.end();
    distance.end();
    lab.await(ClusterCondition.ready(), Await.SOON);
    assertThat(runningTask("web")).isEqualTo(web);
  }

  @Test
  @Order(2)
  void aManagerWithAFullDiskKeepsItsProxyCurrent() throws Exception {
    var m2 = lab.node("m2");
    var ballast = m2.data().resolve("ballast");
    LabDisk.fill(ballast);
    m2.kill();
    m2.start();
    assertThat(at("m2").run("node", "ls").err()).contains("takes writes again", "No space left");
    assertThat(at("m2").run("swarm", "leave").err()).contains("manager");

    skein("m1", "service update --force web");
    awaitWeb("m2");

    Files.delete(ballast);
    lab.await(ClusterCondition.ready(), Await.SOON);
    Await.soon("m2 is a manager again", () -> at("m2").run("node", "ls").ok());
  }

  @Test
  @Order(3)
  void soDoesOneWhoseDiskHasTurnedReadOnly() throws Exception {
    var m2 = lab.node("m2");
    var readOnly = inject("disk.readonly", "m2", Map.of());
    m2.kill();
    m2.start();
    assertThat(at("m2").run("node", "ls").err()).contains("Read-only file system");

    skein("m1", "service update --force web");
    awaitWeb("m2");

    readOnly.end();
    lab.await(ClusterCondition.ready(), Await.SOON);
  }

  @Test
  @Order(4)
  void aWorkerThatRebootsWithoutALeaderServesAgain() throws Exception {
    var web = runningTask("web");
    var caller =
        new Namespace(
            lab.node("w2").namespaces().orElseThrow().resolve(runningTask("caller") + ".net"));
    var virtualIp =
        skein(
                "m1",
                "service inspect --format ? web",
                "{{range .Endpoint.VirtualIPs}}{{.Addr}} {{end}}")
            .strip()
            .replaceAll(".* ", "");
    var w1 = lab.node("w1");
    var networks = w1.namespaces().orElseThrow();
    // The journal's last seconds may be lost.
    Programs.output("sync", "-f", w1.data().toString());
    for (var manager : lab.managers()) {
      manager.crash();
    }
    var off = inject("power.cut", "w1", Map.of());
    forgetKernelState(w1, networks);
    off.end();

    awaitWeb("w1");
    awaitWeb("w2");
    awaitHello(caller, "http://" + virtualIp.split("/", 2)[0]);
    assertThat(at("w1").run("doctor").out())
        .contains(
            "of db: it waits for a leader: it has data in the volume data",
            "of shy: it waits for a leader: it has secrets");

    for (var manager : lab.managers()) {
      manager.launch();
    }
    lab.await(ClusterCondition.ready(), Await.SOON);
    for (var service : List.of("web", "db", "shy")) {
      lab.await(ClusterCondition.converged(service), Await.SOON);
    }
    assertThat(runningTask("web")).isEqualTo(web);
    awaitWeb("m1");
  }

  /// The lab's power cut keeps the kernel's links and the files in `/run`, which a real one does
  /// not.
  private static void forgetKernelState(LabNode node, Path networks) throws Exception {
    assertThat(node.isIsolated()).isTrue();
    var forget =
        """
        for link in $(ip -o link | sed -n 's/^[0-9]*: \\(sk[^:@]*\\).*/\\1/p'); do ip link delete $link; done
        nft flush ruleset
        """;
    Programs.succeeds(node.inside("sh", "-c", forget).toArray(String[]::new));
    Programs.output(
        "sh",
        "-c",
        "for file in \"$0\"/*; do umount -l \"$file\" 2>/dev/null; done; rm -r \"$0\"",
        networks.toString());
  }
}
