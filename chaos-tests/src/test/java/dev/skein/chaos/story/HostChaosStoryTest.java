package dev.skein.chaos.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.node.directory.DaemonProcess;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Outcome;
import dev.skein.testcluster.Script;
import dev.skein.testcluster.TestCluster;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// Experiments on a cluster known only by its API, like a real one. Its daemons run on this
/// machine, but the experiments don't use that.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@ReleaseOnly(cheaper = {"DeadMansSwitchTest", "TlsTest"})
class HostChaosStoryTest {

  private static final String EXPERIMENT =
      """
      apiVersion: chaos/v1
      title: A worker is killed and the leader changes
      seed: 7
      workload: {clients: 2, keys: 6, rate: 20/s, services: 1, replicas: 2}
      steadyState:
        - {probe: write_ok, p99: 10s}
      method:
        - {at: 1s, fault: kill, target: w1, for: 5s}
        - {at: 3s, fault: lead, target: m2}
        - {at: 3s, fault: disk.full, target: w1}
        - {at: 14s, fault: partition, target: w1, for: 2s}
        - {at: 15s, fault: demote, target: m2, for: 4s}
      abort: [write_gap > 90s]
      guard: {deadman: 60s}
      verify: [linearizable, no_lost_ack, equal_states, one_leader_per_term, slots_unique, converged<90s]
      """;

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(3, 1);

  @TempDir private static Path top;

  /// Runs a command as a user who knows the cluster by one of its managers.
  private static Outcome skein(String... words) throws IOException, InterruptedException {
    var all = new ArrayList<>(List.of("--host", CLUSTER.node("m1").host()));
    all.addAll(List.of(words));
    return Script.run(
        Launcher.script(),
        Map.of("SKEIN_DEV_ROOT", top.resolve("dev").toString()),
        all.toArray(String[]::new));
  }

  private static String experiment(String name, String text) throws IOException {
    return Files.writeString(top.resolve(name), text).toString();
  }

  private static ProcessHandle daemonOf(String node) throws IOException {
    return DaemonProcess.of(CLUSTER.node(node).data()).orElseThrow();
  }

  private static boolean isPaused(String node) throws IOException {
    var stat = Files.readString(Path.of("/proc", Long.toString(daemonOf(node).pid()), "stat"));
    return stat.startsWith("T", stat.lastIndexOf(')') + 2);
  }

  @Test
  @Order(1)
  void whereNoLabelAllowsItNothingIsDone() throws Exception {
    assertThat(skein("chaos", "run", experiment("kill.yaml", EXPERIMENT)).failed().err())
        .contains("step 1", "w1 does not carry the label chaos.allowed=true")
        .contains("skein node update --label-add chaos.allowed=true w1")
        .contains("step 2", "m2 does not carry");
    assertThat(skein("service", "ls", "-q").ok().text()).isEmpty();
    assertThat(skein("chaos", "doctor").ok().text()).contains("kill", "m3 does not carry");
  }

  @Test
  @Order(2)
  void theClusterCarriesAFaultToALabelledNodeAndIsLeftAsItWas() throws Exception {
    skein("node", "update", "--label-add", "chaos.allowed=true", "w1").ok();
    skein("node", "update", "--label-add", "chaos.allowed=true", "m2").ok();
    // The user's own service, with a name that experiments could have chosen.
    skein("service", "create", "--name", "chaos-service-1", "--process", "--", "sleep", "1000")
        .ok();
    var before = daemonOf("w1").pid();
    var run =
        skein(
            "chaos",
            "run",
            "--via",
            CLUSTER.node("m2").host(),
            "--via",
            CLUSTER.node("m3").host(),
            experiment("kill.yaml", EXPERIMENT));
    assertThat(run.text())
        .contains("kill at w1", "kill at w1 has ended", "lead at m2", "PASSED")
        .contains("demote at m2", "demote at m2 has ended")
        .contains("linearizable: held", "equal-states: held", "converged: held")
        .contains("slots-unique: held", "whether two tasks of a slot really ran at once was not")
        .doesNotContain("longest-overlap")
        // Steps that can't be done or observed from here are reported, and don't count as success.
        .contains("step 3", "only for the local cluster", "2 steps were skipped")
        .contains("step 4 partition w1 is skipped: w1 and m1 are on one machine")
        .contains("one-leader-per-term can't be seen from here");
    assertThat(run.code()).isZero();
    assertThat(daemonOf("w1").pid()).isNotEqualTo(before);
    assertThat(skein("service", "ls", "--format", "{{.Name}}").ok().text())
        .isEqualTo("chaos-service-1");
    assertThat(skein("chaos", "status").ok().text()).isEqualTo("Nothing is in force.");
  }

  @Test
  @Order(3)
  void whatARunThatWasKilledLeftEndsByItselfOrByStop() throws Exception {
    var longer =
        experiment(
            "pause.yaml",
            EXPERIMENT.replace(
                "fault: kill, target: w1, for: 5s", "fault: pause, target: w1, for: 55s"));
    var run =
        new ProcessBuilder(
                Launcher.script().toString(),
                "--host",
                CLUSTER.node("m1").host(),
                "chaos",
                "run",
                longer)
            .redirectOutput(top.resolve("killed.log").toFile())
            .redirectErrorStream(true);
    run.environment().put("SKEIN_DEV_ROOT", top.resolve("dev").toString());
    run.environment().put("SKEIN_NO_BUILD", "1");
    var process = run.start();
    Await.soon("the worker is paused", () -> assertThat(isPaused("w1")).isTrue());
    process.destroyForcibly().waitFor();
    assertThat(skein("chaos", "status").ok().text()).contains("pause", "w1");
    assertThat(skein("chaos", "run", experiment("kill.yaml", EXPERIMENT)).failed().err())
        .contains("stop --all");
    assertThat(skein("chaos", "stop", "--all").ok().text()).contains("removed");
    Await.soon("the worker goes on", () -> assertThat(isPaused("w1")).isFalse());
    assertThat(skein("service", "ls", "--format", "{{.Name}}").ok().text())
        .isEqualTo("chaos-service-1");
  }

  /// Creates an authority, and a key with a certificate for a daemon and its clients.
  private static final String CERTIFICATES =
      """
      cd "$0"
      key='-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes'
      openssl req -x509 $key -keyout ca-key.pem -out ca.pem -subj /CN=authority -days 2
      openssl req $key -keyout key.pem -out request.pem -subj /CN=node
      echo "subjectAltName=IP:$1" >names
      openssl x509 -req -in request.pem -CA ca.pem -CAkey ca-key.pem -CAcreateserial -days 2 \
        -extfile names -out cert.pem
      """;

  /// Needs openssl.
  @Test
  @Order(4)
  void aClusterIsNamedByTcpWithACertificateOfTheClients() throws Exception {
    var m1 = CLUSTER.node("m1");
    var keys = Files.createDirectory(top.resolve("keys"));
    var made =
        new ProcessBuilder("sh", "-ec", CERTIFICATES, keys.toString(), m1.address())
            .redirectErrorStream(true)
            .redirectOutput(top.resolve("keys.log").toFile())
            .start();
    assertThat(made.waitFor()).as("apt-get install openssl").isZero();
    var listen = m1.address() + ":2376";
    var files = new String[] {"ca.pem", "cert.pem", "key.pem"};
    for (var i = 0; i < files.length; i++) {
      files[i] = keys.resolve(files[i]).toString();
    }
    m1.useOptions(
        words(
            "--api-listen ? --api-tlscacert ? --api-tlscert ? --api-tlskey ?",
            listen,
            files[0],
            files[1],
            files[2]));
    m1.terminate();
    m1.start();
    CLUSTER.awaitReady(4, 3);
    var experiment =
        experiment(
            "crash.yaml",
            EXPERIMENT
                .replaceAll("(?m)^ *- .at: (3|14|15)s.*\n", "")
                .replace("fault: kill", "fault: crash"));
    var words = new ArrayList<>(List.of("--host", "tcp://" + listen));
    words.addAll(List.of("--tlscacert", files[0], "--tlscert", files[1], "--tlskey", files[2]));
    words.addAll(List.of("chaos", "run", experiment));
    var environment = Map.of("SKEIN_DEV_ROOT", top.resolve("dev").toString());
    var run = Script.run(Launcher.script(), environment, words.toArray(String[]::new)).ok();
    assertThat(run.text()).contains("crash at w1", "crash at w1 has ended", "PASSED");
    // Requests without a certificate are refused.
    assertThat(
            Script.run(
                    Launcher.script(),
                    environment,
                    "--host",
                    "tcp://" + listen,
                    "--tlscacert",
                    files[0],
                    "chaos",
                    "status")
                .failed()
                .err())
        .contains("--tlscert");
  }
}
