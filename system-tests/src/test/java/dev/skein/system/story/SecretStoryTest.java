package dev.skein.system.story;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.FileTree;
import dev.skein.model.task.SecretVariables;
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
import java.util.Locale;
import java.util.UUID;
import java.util.stream.LongStream;
import java.util.zip.ZipFile;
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

  private static final String VARIABLE = "variable-" + UUID.randomUUID();

  private static final String VARIABLES =
      """
      services:
        box:
          image: IMAGE
          command: sleep 100000
          user: "70"
          stop_signal: SIGKILL
          network_mode: host
          environment: {ORDINARY: stored}
          pre_start: [{command: [sh, -c, 'test -n "$$TOKEN"']}]
          healthcheck: {test: 'test -n "$$TOKEN"', interval: 1s}
          deploy: {update_config: {monitor: 100ms}, restart_policy: {delay: 0s}}
          x-skein: {secret_env: {TOKEN: token}}
      secrets: {token: {external: true}}
      """;

  private static final String GENERATED =
      """
      name: shop
      services:
        db:
          image: IMAGE
          command: [sh, -c, 'test -e /data/pw || cp /run/secrets/db_password /data/pw; exec sleep 100000']
          stop_signal: SIGKILL
          network_mode: host
          secrets: [db_password]
          volumes: ["data:/data"]
          healthcheck: {test: 'test "$$(cat /data/pw)" = "$$(cat /run/secrets/db_password)"', interval: 1s}
          deploy: {update_config: {monitor: 100ms}}
      volumes: {data: {}}
      secrets: {db_password: {x-skein: {generate: true}}}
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
    awaitNoFiles(base);
    Await.until("the update is over", SOON, () -> cli.ok("secret", "rm", "password"));
    assertThat(cli.fails("service", "rollback", "app")).contains("secret not found: password");
  }

  @Test
  @Order(8)
  void variablesReachEveryProcessOfATaskAndNoDisk() throws Exception {
    var value = VARIABLE + " \"env\":[ \\1 & $HOME 'é'\n\tline 2";
    cli.ok("secret", "create", "token", input("token", value + "\n"));
    var file = input("vars.yml", VARIABLES.replace("IMAGE", CLUSTER.image()));
    // Waits for the hook and the health check, which both need the variable.
    cli.ok("stack", "deploy", "-c", file, "vars");
    cli.ok(
        Cli.words(
            "service create --name plain --user 1234 --secret source=token,env=TOKEN"
                + " --health-cmd ? --health-interval 1s --restart-delay 0s --update-monitor 100ms"
                + " --process -- sleep 100000",
            "test -n \"$TOKEN\""));
    awaitToken(value);
    var note = DataFiles.named(node.data(), "secret-variables").getFirst();
    var tmpfs = Path.of(Files.readString(note).strip(), "../..").normalize();
    assertThat(Files.getFileStore(tmpfs).type()).isEqualTo("tmpfs");
    oneOffCommandsGetTheVariableOrOverrideIt();
    badValuesAndConflictsAreRefused();

    var longest = VARIABLE + "x".repeat(SecretVariables.BYTES_MAX - ("TOKEN=" + VARIABLE).length());
    cli.ok("secret", "update", "token", input("token", longest));
    node.kill();
    node.start();
    awaitToken(longest);

    // Docker's client doesn't know the variables, and must not drop them.
    docker.ok(words("service update -d --label-add a=b plain"));
    assertThat(cli.ok(words("service inspect --pretty plain")))
        .containsPattern("Env:\\s+TOKEN\\s+Source:\\s+token");
    noOutputOrFileHasTheVariable(file);

    cli.ok(words("service update --secret-rm token --no-healthcheck plain"));
    assertThat(ofProcess(pid("plain"), "environ")).contains("SKEIN_").doesNotContain("TOKEN=");
    cli.ok("stack", "rm", "vars");
    cli.ok("service", "rm", "plain");
    awaitNoFiles(tmpfs);
  }

  private void oneOffCommandsGetTheVariableOrOverrideIt() {
    // A run's output goes to a log, so it must not be the value.
    var print = "printf %s \"$TOKEN\" | tr a-z A-Z";
    var run = "stack run --interactive=false ";
    assertThat(cli.ok(Cli.words(run + "vars box sh -c ?", print)))
        .startsWith(VARIABLE.toUpperCase(Locale.ROOT));
    assertThat(cli.ok(Cli.words(run + "-e TOKEN=own vars box sh -c ?", print))).isEqualTo("OWN");
    for (var service : List.of("vars_box", "plain")) {
      assertThat(cli.ok(Cli.words("exec -e TOKEN=own ? sh -c ?", service, print))).isEqualTo("OWN");
    }
  }

  private void badValuesAndConflictsAreRefused() throws Exception {
    assertThat(cli.fails("secret", "update", "token", input("token", VARIABLE + "\0")))
        .contains("can't be the environment variable TOKEN: it contains a NUL byte")
        .doesNotContain(VARIABLE);
    assertThat(cli.fails("secret", "update", "token", input("token", VARIABLE.repeat(4500))))
        .contains("120 KiB")
        .doesNotContain(VARIABLE);
    assertThat(docker.fails(words("service update -d --env-add TOKEN=own plain")))
        .contains("TOKEN is set both directly and from secret token");
  }

  private void noOutputOrFileHasTheVariable(String file) throws Exception {
    var exported = cli.ok("stack", "export", "vars");
    assertThat(exported).containsPattern("secret_env:\\s+TOKEN: token");
    var shown = new StringBuilder(exported).append(cli.ok("stack", "diff", "-c", file, "vars"));
    shown.append(docker.ok("inspect", Tasks.awaitRunning(node, "vars_box", 1).getFirst().id()));
    try (var client = node.client()) {
      shown.append(client.list("/services")).append(client.list("/tasks"));
    }
    for (var container : docker.ok("ps", "-q").lines().toList()) {
      shown.append(docker.ok("container", "inspect", container));
    }
    node.taskProcesses().forEach(each -> shown.append(ofProcess(each, "cmdline")));
    var bundle = inputs.resolve("bundle.zip");
    cli.ok("support-bundle", bundle.toString());
    try (var zip = new ZipFile(bundle.toFile())) {
      for (var entry : zip.stream().toList()) {
        shown.append(new String(zip.getInputStream(entry).readAllBytes(), UTF_8));
      }
    }
    assertThat(shown.indexOf("ORDINARY=stored")).isNotNegative();
    assertThat(shown.indexOf(VARIABLE)).isNegative();

    var disk = node.directory().resolve("..");
    assertThat(DataFiles.containing(disk, "ORDINARY=stored"))
        .as("the search reaches containerd's database")
        .anyMatch(each -> each.endsWith("meta.db"));
    assertThat(DataFiles.named(disk, "init.pid")).as("and its bundles").isNotEmpty();
    assertThat(DataFiles.containing(disk, VARIABLE)).isEmpty();
  }

  private void awaitNoFiles(Path tmpfs) throws Exception {
    Await.until(
        "no files are left",
        SOON,
        () -> assertThat(tmpfs).isDirectoryNotContaining("glob:**skein-files-" + node.id() + "*"));
  }

  private void awaitToken(String value) throws Exception {
    var own = new String(value.getBytes(UTF_8), StandardCharsets.ISO_8859_1);
    for (var service : List.of("vars_box", "plain")) {
      Await.until(
          service + " and its commands have the variable",
          SOON,
          () -> {
            assertThat(ofProcess(pid(service), "environ").split("\0")).contains("TOKEN=" + own);
            assertThat(cli.ok("exec", service, "sh", "-c", "printf %s \"$TOKEN\""))
                .isEqualTo(value);
          });
    }
  }

  @Test
  @Order(9)
  void aGeneratedSecretStillFitsTheDataAfterItsStackWasRemoved() throws Exception {
    var file = input("generated.yml", GENERATED.replace("IMAGE", CLUSTER.image()));
    var output = new StringBuilder(cli.ok("stack", "deploy", "-c", file, "shop"));
    var value = Files.readString(ofDb("db_password"));
    assertThat(value).matches("[A-Za-z0-9]{32}");
    output.append(cli.ok("secret", "inspect", "shop_db_password"));
    output.append(cli.ok("stack", "config", "-c", file));
    assertThat(cli.ok("stack", "export", "shop")).contains("generate: true").doesNotContain(value);

    output.append(cli.ok("stack", "rm", "shop"));
    assertThat(cli.fails("secret", "rm", "shop_db_password")).contains("--accept-losses secret");
    assertThat(docker.fails("secret", "rm", "shop_db_password")).contains("causes losses");

    // The health check compares the secret with the value in the volume.
    output.append(cli.ok("stack", "deploy", "-c", file, "shop"));
    assertThat(ofDb("db_password")).hasContent(value);
    assertThat(output + node.logTail()).doesNotContain(value);

    cli.ok("stack", "rm", "shop");
    cli.ok("secret", "rm", "--accept-losses", "secret", "shop_db_password");
    assertThat(cli.fails("stack", "deploy", "-c", file, "shop")).contains("already has data");
  }

  @Test
  @Order(10)
  void aShutdownOfTheOnlyManagerStopsEveryTaskByItsSignalAndRepeatableOnesComeBack()
      throws Exception {
    var said = Files.createDirectory(inputs.resolve("said"));
    // The last words take longer than a daemon gets for an ordinary stop.
    var script =
        "trap 'sleep 6; echo stopped >>$0; exit 0' USR1; echo started >>$0; sleep 9999 & wait";
    var create = "service create -d --restart-condition none --stop-grace-period 1m";
    var how = " --stop-signal SIGUSR1 --name ? ";
    var mount = "type=bind,src=" + said + ",dst=/said";
    var job = how + "--mode replicated-job --process -- sh -c ? ?";
    var retried = create.replace("none", "on-failure");
    cli.ok(Cli.words(retried + job, "work", script, said.resolve("work").toString()));
    cli.ok(Cli.words(create + job, "once", script, said.resolve("once").toString()));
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
    var names = List.of("work", "box", "alone", "once");
    for (var name : names) {
      Await.soon(name + " runs", () -> assertThat(said.resolve(name)).hasContent("started"));
    }

    node.shutDownMachine();
    assertThat(node.logTail()).contains("all tasks of this node have ended");
    names.forEach(name -> assertThat(said.resolve(name)).hasContent("started\nstopped"));

    node.start();
    for (var name : List.of("work", "box", "alone")) {
      Await.soon(
          name + " runs again",
          () -> assertThat(said.resolve(name)).hasContent("started\nstopped\nstarted"));
    }
    Await.soon(
        "the job that must run once has failed",
        () -> assertThat(cli.ok("service", "ps", "--no-trunc", "once")).contains("interrupted"));
    assertThat(said.resolve("once")).hasContent("started\nstopped");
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
