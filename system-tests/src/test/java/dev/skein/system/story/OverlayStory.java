package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A process calls containers by their service's name, without a pause, on two nodes with networks
/// of their own.
abstract class OverlayStory extends ContainerLabStory {

  private static final Duration SOON = Duration.ofMinutes(2);

  /// Answers with its host name. After the signal it finishes the calls that it has.
  private static final String WEB = "httpd -h /etc; trap 'sleep 2; exit' TERM; sleep 100000 & wait";

  private static final String CALLER =
      "while :; do busybox wget -qO- http://web/hostname || echo FAILED; sleep 0.02; done >>\"$0\""
          + " 2>&1";

  @TempDir static Path directory;
  private static Path answers;

  @BeforeAll
  static void start() throws Exception {
    answers = Files.createFile(directory.resolve("answers"));
    manager.ok(words("network create -d overlay shop"));
    manager.ok(
        words(
            "service create -d --name web --network shop --replicas 3 -p 8080:80 --update-monitor"
                + " 1ms --health-http /hostname --health-interval 500ms --health-start-period 2m ?"
                + " sh -c ?",
            lab.sandbox().orElseThrow().image(),
            WEB));
    lab.await(ClusterCondition.converged("web"), SOON);
    manager.ok(
        words(
            "service create -d --name caller --network shop --constraint node.role==manager"
                + " --health-cmd ? --health-interval 1s --process -- sh -c ? ?",
            "getent hosts web",
            CALLER,
            answers.toString()));
    lab.await(ClusterCondition.converged("caller"), SOON);
  }

  /// Waits for new answers of all three replicas, and returns their names.
  private static List<String> awaitAnswers() throws Exception {
    var seen = Files.readAllLines(answers).size();
    Await.until(
        "three replicas answer",
        SOON,
        () -> assertThat(since(seen)).hasSizeGreaterThanOrEqualTo(3));
    assertThat(since(0)).doesNotContain("FAILED");
    return since(seen);
  }

  private static List<String> since(int line) throws IOException {
    return Files.readAllLines(answers).stream().skip(line).distinct().sorted().toList();
  }

  @Test
  @Order(1)
  void replicasAnswerOnPort80WhileTheirDaemonIsDeadAndAfterItsRestart() throws Exception {
    var replicas = awaitAnswers();
    lab.node("w1").kill();
    assertThat(awaitAnswers()).isEqualTo(replicas);
    lab.node("w1").start();
    var published = "http://%s:8080/hostname".formatted(lab.node("w1").address());
    Await.until(
        "the mesh answers",
        SOON,
        () -> Programs.output(lab.node("m1").inside("busybox", "wget", "-qO-", published)));
    assertThat(awaitAnswers()).isEqualTo(replicas);
  }

  @Test
  @Order(2)
  void theDoctorTestsEveryNodeAndLeavesNothing() throws Exception {
    Await.until(
        "the doctor is content",
        SOON,
        () ->
            assertThat(manager.ok("network", "doctor"))
                .containsPattern("doctor-\\w+ to w1 .* ok +packets of up to 1450"));
    assertThat(manager.ok("service", "ls")).doesNotContain("doctor");
  }

  @Test
  @Order(3)
  void anUpdateAndADrainLoseNoCallAndTheDrainedNodeKeepsNothing() throws Exception {
    var old = awaitAnswers();
    manager.ok(
        words("service update --force --update-order start-first --update-parallelism 0 web"));
    Await.until(
        "only new replicas answer",
        SOON,
        () -> assertThat(awaitAnswers()).doesNotContainAnyElementsOf(old));
    var drained = namespacesOf("w1");
    assertThat(drained).as("w1 has a replica:%n%s", skein("service ps --no-trunc web")).exists();
    manager.ok(words("node update --availability drain w1"));
    Await.until("w1 has no namespace", SOON, () -> assertThat(drained).doesNotExist());
    awaitAnswers();
  }

  @Test
  @Order(4)
  void wrongForwardingEntriesAreRepaired() throws Exception {
    manager.ok(words("service rm caller"));
    manager.ok(words("node update --availability active w1"));
    var site = new FaultTarget(lab, lab.node("w1"), Map.of(), SOON.multipliedBy(3), new Random(1));
    // Its end fails unless packets cross again.
    FaultCatalogue.find("overlay.fdb").orElseThrow().inject(site).end();
  }

  private static final String PROJECT =
      """
      x-base: &base
        image: IMAGE
        restart: always
        stop_grace_period: 1s
        deploy: {update_config: {monitor: 1ms}}
      networks: {default: {ipam: {config: [{subnet: 172.22.1.0/24}]}}}
      services:
        vpn:
          <<: *base
          command: sh -c 'echo shared >/dev/shm/note; exec sleep 99999'
          ports: ["8081:80", "8082:81"]
          dns: 172.22.1.2
          ipc: shareable
          healthcheck: {test: "wget -qO- http://vpn/hostname", interval: 500ms, start_period: 2m}
        app:
          <<: *base
          command: httpd -f -h /etc
          network_mode: service:vpn
          pid: service:vpn
          ipc: service:vpn
          deploy: {placement: {constraints: [node.role==worker]}}
        dns:
          x-skein: {runtime: process}
          command: /usr/sbin/dnsmasq -d -R -C /dev/null --host-record=mail.test,192.0.2.7
          deploy: {placement: {constraints: [node.role==manager]}}
          networks: {default: {ipv4_address: 172.22.1.2}}
          depends_on: [vpn]
        site:
          <<: *base
          hostname: forwarded
          command: httpd -f -h /etc
      """;

  private static String runningTask(String service) throws Exception {
    var running = "service ps -q --no-trunc -f desired-state=running -f node=w1 ?";
    var id = manager.ok(words(running, service)).strip();
    assertThat(id).as("the task of %s on w1", service).isNotEmpty();
    return id;
  }

  private static void awaitSidecar() throws Exception {
    var check =
        "cat /dev/shm/note /proc/1/cmdline; hostname; wget -qO- http://vpn/hostname;"
            + " busybox nslookup -type=a mail.test";
    var published = "http://%s:8081/hostname".formatted(lab.node("m1").address());
    Await.until(
        "the sidecar serves in its owner's namespaces",
        SOON,
        () -> {
          var hostname = runningTask("side_vpn").substring(0, 12);
          assertThat(manager.ok(words("exec side_app sh -c ?", check)))
              .contains("shared", "99999", hostname + "\n" + hostname, "192.0.2.7");
          assertThat(Programs.output(lab.node("m1").inside("busybox", "wget", "-qO-", published)))
              .contains(hostname);
        });
  }

  @Test
  @Order(5)
  @ReleaseOnly(cheaper = {"SharedNamespaceStopsTest", "StackNetworkingTest"})
  void aSidecarFollowsAnOwnerThatChecksItsOwnNameAndAsksAFixedAddress() throws Exception {
    var project = PROJECT.replace("IMAGE", lab.sandbox().orElseThrow().image());
    var file = Files.writeString(directory.resolve("compose.yaml"), project);
    manager.ok(words("stack deploy -d -c ? side", file.toString()));
    awaitSidecar();
    assertThat(manager.ok(words("stack export side")))
        .contains("service:vpn", "ipc: shareable", "ipv4_address: \"172.22.1.2\"");

    var vpn = new Namespace(namespacesOf("w1").resolve(runningTask("side_vpn") + ".net"));
    vpn.sysctl("net.ipv4.ip_forward", "1");
    vpn.nft(
        """
        table ip own {
          chain in { type nat hook prerouting priority -100; tcp dport 81 dnat to %s:80; }
          chain out { type nat hook postrouting priority 100; oifname eth0 masquerade; }
        }
        """
            .formatted(vpn.run("dig", "+short", "@127.0.0.11", "site").strip()));
    var forwarded = "http://%s:8082/hostname".formatted(lab.node("m1").address());
    Await.until(
        "a forwarded port reaches a virtual IP",
        SOON,
        () ->
            assertThat(Programs.output(lab.node("m1").inside("busybox", "wget", "-qO-", forwarded)))
                .contains("forwarded"));

    var old = runningTask("side_app");
    lab.node("w1").kill();
    lab.node("w1").start();
    awaitSidecar();
    manager.ok(words("service update -d --force side_vpn"));
    manager.ok(
        words(
            "service update -d --constraint-rm node.role==manager --constraint-add"
                + " node.role==worker side_dns"));
    Await.until(
        "the sidecar is replaced",
        SOON,
        () -> assertThat(runningTask("side_app")).isNotEqualTo(old));
    Await.until("the name server has moved", SOON, () -> runningTask("side_dns"));
    awaitSidecar();
    manager.ok(words("stack rm side"));
  }

  @Test
  @Order(6)
  void theOnlyManagerAnswersItsTasksWhileItIsLockedAndAfterwards() throws Exception {
    var task =
        manager.ok(words("service ps -q --no-trunc -f desired-state=running -f node=m1 web"));
    var inside =
        new Namespace(namespacesOf("m1").resolve(task.lines().toList().getFirst() + ".net"));
    var dig = new String[] {"dig", "+short", "+time=1", "+tries=100", "@127.0.0.11", "web"};
    var address = inside.run(dig).lines().toList().getLast();
    assertThat(address).startsWith("10.");
    manager.ok(words("swarm update --autolock=true"));
    var key = manager.ok(words("swarm unlock-key -q"));
    Await.until(
        "m1 is locked after a restart",
        SOON,
        () -> {
          lab.node("m1").kill();
          lab.node("m1").start();
          assertThat(manager.ok("info")).containsPattern("Swarm: +locked");
        });
    assertThat(inside.run(dig)).contains(address);
    Namespace.HOST.feed(
        key,
        Launcher.script().toString(),
        "-H",
        "unix://" + lab.node("m1").socket(),
        "swarm",
        "unlock");
    assertThat(inside.run(dig)).contains(address);
  }
}
