package dev.skein.system.story;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.FileTree;
import dev.skein.system.client.DataFiles;
import dev.skein.system.client.Docker;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.UUID;
import java.util.stream.LongStream;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// Tasks get their secrets and configs, and no disk does. The tests are consecutive steps on one
/// node.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class SecretStoryTest {
  @RegisterExtension
  static final TestCluster CLUSTER =
      TestCluster.of(1, 0, "--snapshot-interval", "25").withContainers();

  private static final Duration SOON = Duration.ofMinutes(2);

  /// Random, so that no other process has it. Its length is a multiple of three, for base64.
  private static final String MARKER = UUID.randomUUID().toString();

  private static final String STACK =
      """
      version: "3.8"
      services:
        db:
          image: IMAGE
          command: sleep 100000
          read_only: true
          stop_signal: SIGKILL
          networks: [host]
          secrets: [{source: key, uid: "70", gid: "71", mode: 0440}, password]
          configs: [{source: start, target: /opt/start.sh, mode: 0555}]
          entrypoint: /opt/start.sh
          deploy: {update_config: {monitor: 100ms}}
      networks: {host: {external: true}}
      secrets: {key: {file: key}, password: {external: true}}
      configs: {start: {file: start}}
      """;

  @TempDir private static Path inputs;

  private final TestNode node = CLUSTER.node("m1");
  private final Cli cli = node.cli();
  private final Docker docker = new Docker(node);

  @Test
  @Order(1)
  void aProcessFindsItsFilesAndOtherUsersCannotReadThem() throws Exception {
    cli.ok("secret", "create", "password", input("password", MARKER + "1"));
    docker.ok(
        "config",
        "create",
        "--template-driver",
        "golang",
        "url",
        input("url", "{{env \"WHO\"}}:{{secret \"password\"}}@{{.Service.Name}}.{{.Task.Slot}}"));
    cli.ok(
        words(
            "service create --name app --user 1234 --env WHO=me --secret password --config"
                + " src=url,target=/etc/url --restart-delay 0s --process -- sleep 100000"));

    var password = ofApp("SKEIN_SECRETS_DIR").resolve("password");
    assertThat(password).hasContent(MARKER + "1");
    assertThat(access(password)).isEqualTo("1234:1234 400");
    assertThat(Files.getFileStore(password).type()).isEqualTo("tmpfs");
    assertThat(ofApp("SKEIN_CONFIGS_DIR").resolve("etc/url"))
        .hasContent("me:" + MARKER + "1@app.1");
    assertThat(docker.fails("secret", "rm", "password"))
        .contains("in use by the following service: app");
  }

  @Test
  @Order(2)
  void anUpdateRollsTheUsersAndARollbackGetsTheFormerValue() throws Exception {
    var former = ofApp("SKEIN_SECRETS_DIR");
    cli.ok("secret", "update", "password", input("password", MARKER + "2"));
    awaitPassword("2");
    Await.until("the former task's files are gone", SOON, () -> assertThat(former).doesNotExist());
    assertThat(docker.ok("secret", "ls", "--format", "{{.Name}}")).isEqualTo("password");

    docker.ok("service", "rollback", "-d", "app");
    awaitPassword("1");
  }

  @Test
  @Order(3)
  void filesOutliveTheDaemonAndComeAgainAfterAReboot() throws Exception {
    var directory = ofApp("SKEIN_SECRETS_DIR");
    node.kill();
    node.start();
    // Only an agent that has taken over the tasks completes this.
    cli.ok(words("service create --name job --mode replicated-job --process -- true"));
    assertThat(directory.resolve("password")).hasContent(MARKER + "1");

    node.killAll();
    FileTree.delete(directory);
    node.start();
    awaitPassword("1");
    assertThat(directory.getParent()).doesNotExist();
  }

  @Test
  @Order(4)
  void aStackGetsItsFilesAndIsRolledOnlyWhenOneChanges() throws Exception {
    input("key", MARKER + "a");
    input("start", "#!/bin/sh\nexec \"$@\"\n");
    var deploy =
        words(
            "stack deploy -c "
                + input("stack.yml", STACK.replace("IMAGE", CLUSTER.image()))
                + " shop");
    docker.ok(deploy);
    assertThat(ofDb("key")).hasContent(MARKER + "a");
    assertThat(access(ofDb("key"))).isEqualTo("70:71 440");
    assertThat(ofDb("password")).hasContent(MARKER + "2");
    assertThat(access(ofDb("password"))).isEqualTo("0:0 444");

    docker.ok(deploy);
    input("key", MARKER + "b");
    docker.ok(deploy);
    Await.until(
        "the new key arrives",
        SOON,
        () -> assertThat(Files.readString(ofDb("key"))).isEqualTo(MARKER + "b"));
    assertThat(Tasks.of(node, "shop_db")).hasSize(2);
  }

  @Test
  @Order(5)
  void aBrokenTemplateIsToldWithoutItsText() throws Exception {
    assertThat(
            cli.fails(
                words("secret create --template-driver golang bad " + input("bad", MARKER + "{{"))))
        .contains("no valid template in line 1")
        .doesNotContain(MARKER);
    cli.ok(
        words(
            "secret create --template-driver golang bad " + input("bad", MARKER + "{{.Nothing}}")));
    cli.ok(
        words(
            "service create -d --name bad --secret bad --restart-condition none --process --"
                + " true"));
    Await.until(
        "the task fails",
        SOON,
        () ->
            assertThat(Tasks.of(node, "bad"))
                .anyMatch(task -> task.error().contains("the template of secret bad fails")));
  }

  @Test
  @Order(6)
  void noFileAnswerOrProcessShowsASecret() throws Exception {
    var shown = new StringBuilder(cli.ok("secret", "inspect", "password"));
    try (var client = node.client()) {
      for (var list : List.of("/secrets", "/services", "/tasks")) {
        shown.append(client.list(list));
      }
    }
    LongStream.concat(
            ProcessHandle.current().descendants().mapToLong(ProcessHandle::pid),
            node.taskProcesses().stream().mapToLong(Long::longValue))
        .forEach(
            each -> shown.append(ofProcess(each, "cmdline")).append(ofProcess(each, "environ")));

    assertThat(DataFiles.containing(node.directory(), "shop_key"))
        .as("the search reaches the journal")
        .anyMatch(file -> file.contains("worker/"));
    for (var text : List.of(MARKER, Base64.getEncoder().encodeToString(MARKER.getBytes(UTF_8)))) {
      assertThat(shown.indexOf(text)).isNegative();
      // State, journal and logs, and containerd's database and layers.
      assertThat(DataFiles.containing(node.directory().resolve(".."), text)).isEmpty();
    }
  }

  @Test
  @Order(7)
  void theFilesGoWithTheLastTask() throws Exception {
    var base = ofApp("SKEIN_SECRETS_DIR").resolve("../..").normalize();
    cli.ok(words("service update -d --secret-rm password --config-rm url app"));
    docker.ok("stack", "rm", "shop");
    Await.until(
        "no files are left",
        SOON,
        () -> assertThat(base).isDirectoryNotContaining("glob:**skein-files-" + node.id() + "*"));
    Await.until("the update is over", SOON, () -> cli.ok("secret", "rm", "password"));
    assertThat(cli.fails("service", "rollback", "app")).contains("secret not found: password");
  }

  @Test
  @Order(8)
  void aShutdownOfTheOnlyManagerStopsEveryTaskByItsSignalAndAllComeBack() throws Exception {
    var said = Files.createDirectory(inputs.resolve("said"));
    // The last words take longer than a daemon gets for an ordinary stop.
    var script =
        "trap 'sleep 6; echo stopped >>$0; exit 0' USR1; echo started >>$0; sleep 9999 & wait";
    var create = "service create -d --restart-condition none --stop-grace-period 1m";
    var how = " --stop-signal SIGUSR1 --name ? ";
    var mount = "type=bind,src=" + said + ",dst=/said";
    cli.ok(
        Cli.words(
            create + how + "--mode replicated-job --process -- sh -c ? ?",
            "work",
            script,
            said.resolve("work").toString()));
    cli.ok(
        Cli.words(
            create + how + "--mode global --network host --mount ? ? sh -c ? /said/box",
            "box",
            mount,
            CLUSTER.image(),
            script));
    docker.ok(
        Cli.words(
            "run -d --restart unless-stopped --stop-timeout 60"
                + how
                + "--network host --mount ? ? sh -c ? /said/alone",
            "alone",
            mount,
            CLUSTER.image(),
            script));
    var names = List.of("work", "box", "alone");
    for (var name : names) {
      Await.soon(name + " runs", () -> assertThat(said.resolve(name)).hasContent("started"));
    }

    node.shutDownMachine();
    assertThat(node.logTail()).contains("all tasks of this node have ended");
    names.forEach(name -> assertThat(said.resolve(name)).hasContent("started\nstopped"));

    node.start();
    for (var name : names) {
      Await.soon(
          name + " runs again",
          () -> assertThat(said.resolve(name)).hasContent("started\nstopped\nstarted"));
    }
  }

  private void awaitPassword(String version) throws Exception {
    Await.until(
        "the task has version " + version,
        SOON,
        () ->
            assertThat(Files.readString(ofApp("SKEIN_SECRETS_DIR").resolve("password")))
                .isEqualTo(MARKER + version));
  }

  private Path ofApp(String variable) throws Exception {
    return Await.value(
        "app has " + variable,
        SOON,
        () ->
            Arrays.stream(ofProcess(pid("app"), "environ").split("\0"))
                .filter(each -> each.startsWith(variable + "="))
                .map(each -> Path.of(each.substring(variable.length() + 1)))
                .findFirst());
  }

  private Path ofDb(String secret) throws Exception {
    return Path.of("/proc/" + pid("shop_db") + "/root/run/secrets", secret);
  }

  private long pid(String service) throws Exception {
    return Tasks.awaitRunning(node, service, 1).getFirst().pid();
  }

  private static String ofProcess(long pid, String file) {
    try {
      return Files.readString(Path.of("/proc/" + pid, file), StandardCharsets.ISO_8859_1);
    } catch (IOException ended) {
      return "";
    }
  }

  private static String access(Path file) throws IOException {
    return "%s:%s %o"
        .formatted(
            Files.getAttribute(file, "unix:uid"),
            Files.getAttribute(file, "unix:gid"),
            (int) Files.getAttribute(file, "unix:mode") & 0777);
  }

  private static String input(String name, String content) throws IOException {
    return Files.writeString(inputs.resolve(name), content).toString();
  }

  private static String[] words(String line) {
    return line.split(" ");
  }
}
