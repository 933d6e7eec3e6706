package dev.skein.system.story;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.skein.chaos.story.LabStory;
import dev.skein.cli.framework.ExitCode;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;

/// `skein doctor` and `skein support-bundle` in a cluster that gets worse and worse.
abstract class DoctorStory extends LabStory {
  private static final String PLANTED = "PLANTED";

  @Test
  void theDoctorNamesEachFaultAndTheBundleKeepsEachSecret() throws Exception {
    Await.soon("all is well", () -> cli("m1").ok("doctor"));
    assertThat(cli("m1").run("doctor", "--strict").failed().out()).contains("(cluster): backup");
    awaitFindings("w1", "(cluster) quorum ok", "w1 clock ok", "(cluster) other nodes skipped");

    bundleHasEveryNodeAndNoSecret();
    faultsOfAWorkerAreSeenFromAManager();
    managersFailOneByOne();
  }

  private static void bundleHasEveryNodeAndNoSecret() throws Exception {
    var secrets = plant();
    // As if a daemon had logged them.
    Files.write(lab.node("w1").log(), secrets, StandardOpenOption.APPEND);
    var files = new TreeMap<String, String>();
    Await.soon(
        "every node sends its files",
        () -> {
          files.putAll(bundle("m1"));
          assertThat(files.get("missing.txt")).isEmpty();
          assertThat(files.get("state/task.jsonl")).contains("the health check failed");
        });
    for (var node : lab.nodes()) {
      var prefix = "nodes/" + node.name() + "/";
      assertThat(files.get(prefix + "daemon.log")).contains("listening on");
      assertThat(files.get(prefix + "metrics.txt")).contains("node=\"" + node.name() + "\"");
      assertThat(files.get(prefix + "threads.txt")).contains("dev.skein.worker.agent.Agent");
    }
    assertThat(files.get("nodes/w1/daemon.log")).contains("[redacted]");
    assertThat(files.get("state/service.jsonl")).contains("DB=[redacted]", "registry.invalid/app");
    assertThat(files.get("doctor.txt")).contains("not as desired");
    files.forEach((name, text) ->
        assertThat(text)
            .as(name)
            .doesNotContain(secrets)
            .doesNotContain(PLANTED, "PRIVATE KEY", base64("PLANTE")));
    remove("sick");
  }

  /// Puts a secret into each place that takes one, and returns them.
  private static List<String> plant() throws Exception {
    var cli = cli("m1");
    for (var kind : List.of("secret", "config")) {
      cli.ok(
          kind,
          "create",
          kind,
          Files.writeString(directory.resolve(kind), PLANTED + kind).toString());
    }
    cli.ok(
        Cli.words(
            "service create -d --name sick --secret secret --config config --env DB=PLANTEDenv"
                + " --label a=PLANTEDlabel --restart-condition none --health-interval 100ms"
                + " --health-retries 1 --health-cmd ? --process -- sh -c ? PLANTEDarg",
            "echo planted | tr a-z A-Z; false",
            "exec sleep 999"));
    try (var client = lab.node("m1").client(60)) {
      client.useRegistryAuth(
          JsonParser.parseString("{username: PLANTEDuser, password: PLANTEDlogin}")
              .getAsJsonObject());
      client.post(
          "/services/create",
          JsonParser.parseString(
              """
              {"Name": "app", "Mode": {"Replicated": {"Replicas": 0}},
               "TaskTemplate": {"ContainerSpec": {"Image": "registry.invalid/app", "Mounts": [
                 {"Type": "volume", "Source": "share", "Target": "/share", "VolumeOptions": {"DriverConfig": {
                   "Options": {"type": "cifs", "device": "//nas/a", "o": "user=a,password=PLANTEDvolume"}}}}]}}}
              """));
    }
    cli.ok("swarm", "update", "--autolock");
    return Stream.concat(
            Stream.of("secret", "config", "env", "label", "arg", "user", "login", "volume")
                .map(PLANTED::concat),
            Stream.of("join-token -q worker", "join-token -q manager", "unlock-key -q")
                .map(line -> cli.ok(Cli.words("swarm " + line)).strip()))
        .toList();
  }

  private static void faultsOfAWorkerAreSeenFromAManager() throws Exception {
    var worker = lab.node("w1");
    var clock = inject("clock.offset", worker, Map.of("by", "+5m"));
    var disk = inject("disk.full", worker, Map.of());
    // The session stays; only new connections are refused.
    var manager = lab.node("m2").address();
    Programs.output(
        worker.inside(
            "nft",
            "add table ip wall; add chain ip wall out { type filter hook output priority 0; };"
                + " add rule ip wall out ip daddr "
                + manager
                + " tcp flags == syn reject with tcp reset"));
    var port = " port " + manager + ":" + RPC_PORT;
    awaitFindings(
        "m1",
        "w1 clock FAILED",
        "m1 clock ok",
        "w1 disk space FAILED",
        "w1" + port + " FAILED",
        "m3" + port + " ok");
    Programs.output(worker.inside("nft", "delete table ip wall"));
    disk.end();
    clock.end();

    var slow = inject("disk.slow", worker, Map.of());
    awaitFindings("w1", "w1 disk fsync WARNING");
    slow.end();
  }

  private static void managersFailOneByOne() throws Exception {
    lab.node("m3").kill();
    awaitFindings("m2", "the next failure loses the quorum", "m3 daemon FAILED", "w1 swarm ok");
    var dead = cli("m3").run("doctor");
    assertThat(dead.code()).isEqualTo(ExitCode.UNREACHABLE);
    assertThat(dead.out()).contains("Its log ends with");
    assertThat(bundle("m3").get("daemon.log")).contains("listening on");

    lab.node("m1").kill();
    lab.node("m1").launch();
    awaitFindings("m1", "m1 swarm FAILED this manager is locked");
    awaitFindings("w1", "no leader: 1 of 3 managers answer", "w1 swarm FAILED");
    awaitFindings("m2", "no leader: 1 of 3 managers answer", "only a leader can ask workers");
    assertThat(cli("m2").ok("alert", "ls", "-q")).startsWith("quorum-lost/quorum");
    assertThat(cli("m2").run("doctor").code()).isEqualTo(ExitCode.FAILURE);
    var files = bundle("m2");
    assertThat(files.get("state/service.jsonl")).contains("registry.invalid/app");
    assertThat(files.get("missing.txt")).contains("nodes/m1/", "nodes/m3/", "nodes/w1/");

    cli("m1").ok("swarm", "leave", "--force");
    awaitFindings("m1", "m1 swarm WARNING this node is in no swarm", "m1 overlay ok");
  }

  private static Cli cli(String node) {
    return new Cli("unix://" + lab.node(node).socket());
  }

  private static void awaitFindings(String node, String... expected) throws Exception {
    Await.soon(
        "the doctor on " + node + " finds " + List.of(expected),
        () ->
            assertThat(
                    cli(node)
                        .run("doctor", "--format", "{{.Node}} {{.Check}} {{.Result}} {{.Detail}}")
                        .out())
                .contains(expected));
  }

  /// The unpacked files by their names.
  private static Map<String, String> bundle(String node) throws IOException {
    var file = directory.resolve("bundle.zip");
    cli(node).ok("support-bundle", file.toString());
    var files = new TreeMap<String, String>();
    try (var zip = new ZipFile(file.toFile())) {
      for (var entry : zip.stream().toList()) {
        files.put(
            entry.getName().split("/", 2)[1],
            new String(zip.getInputStream(entry).readAllBytes(), UTF_8));
      }
    }
    Files.delete(file);
    return files;
  }

  private static String base64(String text) {
    return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
  }
}
