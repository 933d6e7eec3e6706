package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Launcher;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A project's services run once, run commands, stop and start, with containers on two nodes.
abstract class SecondDayStory extends ContainerLabStory {
  private static final String FILE =
      """
      name: day
      services:
        db:
          image: IMAGE
          command: [sleep, "999"]
          restart: always
          stop_grace_period: 1s
          volumes: [data:/d]
        web:
          image: IMAGE
          command: [sleep, "999"]
          stop_grace_period: 1s
          depends_on: [db]
        seed: {image: IMAGE, command: [sh, -c, "echo seed >>/d/runs"], volumes: [data:/d]}
        tool:
          image: IMAGE
          profiles: [tools]
          stop_grace_period: 1s
          command: [cat, /run/secrets/word, /d/runs]
          secrets: [word]
          volumes: [data:/d]
        plain: {profiles: [tools], command: [sh, -c, "echo process; exit 3"], network_mode: host, x-skein: {runtime: process}}
      volumes: {data: {}}
      secrets: {word: {file: word}}
      """;

  private static final String JOBS =
      """
      name: chores
      services:
        app:
          image: IMAGE
          command: [sleep, "999"]
          stop_grace_period: 1s
          umask: 077
          healthcheck: {test: 'test "$$(umask)" = 0077', interval: 1s}
          deploy: {update_config: {monitor: 100ms}}
          pre_start: [{command: [sh, -c, "echo step >/own/log"], volumes: [own:/own]}]
      jobs:
        first:
          image: IMAGE
          command: [sh, -c, "echo first >>/own/log"]
          volumes: [own:/own]
          triggers: {schedule: ["0 0 29 2 *"]}
        second:
          image: IMAGE
          command: [sh, -c, "umask; cat /own/log; exit 4"]
          umask: 027
          volumes: [own:/own]
          depends_on: [first]
          triggers: {manual: true}
      volumes: {own: {}}
      """;

  @TempDir static Path directory;
  private static String file;

  @BeforeAll
  static void deploy() throws IOException {
    Files.writeString(directory.resolve("word"), "sesame\n");
    var text = FILE.replace("IMAGE", lab.sandbox().orElseThrow().image());
    file = Files.writeString(directory.resolve("compose.yaml"), text).toString();
    assertThat(skein("stack deploy -c ?", file)).contains("exited with code 0");
  }

  @AfterAll
  static void remove() {
    skein("stack rm day");
  }

  /// The real client in the project's folder.
  private static Process client(String... words) throws IOException {
    var command = new ArrayList<>(List.of(Launcher.script().toString()));
    command.addAll(List.of(words));
    var builder = new ProcessBuilder(command).directory(directory.toFile());
    builder.environment().put("SKEIN_HOST", "unix://" + lab.node("m1").socket());
    return builder.redirectErrorStream(true).start();
  }

  @Test
  @Order(1)
  void aRunHasTheSettingsOfAnUndeployedServiceAndLeavesNothing() {
    assertThat(skein("stack run --interactive=false -c ? tool", file)).isEqualTo("sesame\nseed");
    assertThat(skein("stack services --format {{.Name}}={{.Replicas}} day").lines())
        .containsExactly("day_db=1/1", "day_seed=0/1", "day_web=1/1");
    assertThat(skein("service explain day_seed")).contains("is as desired");
    assertThat(skein("secret ls --format {{.Name}}")).doesNotContain("day_word");
  }

  @Test
  @Order(2)
  void aRunTakesInputAndReturnsItsExitCode() throws Exception {
    var run =
        client(
            "stack",
            "run",
            "-e",
            "A=b",
            "-w",
            "/d",
            "db",
            "sh",
            "-c",
            "cat >>runs; echo $A; exit 7");
    try (var input = run.getOutputStream()) {
      input.write("run\n".getBytes(UTF_8));
    }
    assertThat(new String(run.getInputStream().readAllBytes(), UTF_8)).isEqualTo("b\n");
    assertThat(run.waitFor()).isEqualTo(7);
    assertThat(manager.run(words("stack run --interactive=false --entrypoint /none day db")).err())
        .contains("could not be started");
  }

  @Test
  @Order(3)
  void aStopAndAStartKeepTheOrderTheDataAndWhatHasCompleted() {
    assertThat(skein("stack stop day"))
        .containsSubsequence("day_db: waits for day_web to stop", "day_db: stopped");
    assertThat(skein("stack services --format {{.Replicas}} day").lines())
        .containsOnly("0/0 (stopped)");
    assertThat(skein("stack start day"))
        .contains("day_web: waits for day_db to start", "day_web: started");
    assertThat(skein("stack exec --interactive=false -c ? db cat /d/runs", file))
        .isEqualTo("seed\nrun");
  }

  @Test
  @Order(6)
  void aManualJobRunsOnlyOnRequestAndAfterTheJobThatItNeeds() throws IOException {
    var text = JOBS.replace("IMAGE", lab.sandbox().orElseThrow().image());
    var jobs = Files.writeString(directory.resolve("jobs.yaml"), text).toString();
    try {
      skein("stack deploy -c ?", jobs);
      assertThat(skein("service ps -q chores_first chores_second")).isEmpty();
      var run = manager.run(words("stack run --interactive=false -c ? second", jobs));
      assertThat(run.out()).isEqualTo("0027\nstep\nfirst\n");
      assertThat(run.code()).isEqualTo(4);
      assertThat(skein("exec chores_app sh -c umask")).isEqualTo("0077");
      assertThat(skein("exec -u 5 chores_app sh -c umask")).isEqualTo("0077");
    } finally {
      skein("stack rm chores");
    }
  }

  @Test
  @Order(4)
  @ReleaseOnly(cheaper = {"StopStartStepsTest", "StackRunsTest"})
  void singleServicesRestartAndAnInterruptedRunIsRemoved() throws Exception {
    assertThat(skein("stack restart -c ? web", file))
        .containsSubsequence("day_web: stopped", "day_web: started");
    assertThat(skein("service stop day_web")).endsWith("day_web: stopped");
    assertThat(skein("service start day_web")).endsWith("day_web: started");
    var run = client("stack", "run", "tool", "sh", "-c", "echo up; sleep 999");
    try {
      assertThat(run.inputReader().readLine()).isEqualTo("up");
      assertThat(skein("stack deploy --prune -c ?", file)).doesNotContain("-run-");
      assertThat(skein("service ls")).contains("day_tool-run-");
    } finally {
      run.toHandle().destroy();
    }
    run.waitFor();
    assertThat(skein("service ls")).doesNotContain("-run-");
  }

  @Test
  @Order(5)
  @ReleaseOnly(cheaper = "SecondDayStory#aRunTakesInputAndReturnsItsExitCode")
  void aRunDeliversLargeOutputHasATerminalAndWorksForProcesses() throws Exception {
    var large = client("stack", "run", "db", "head", "-c", "50000000", "/dev/zero");
    assertThat(large.getInputStream().transferTo(OutputStream.nullOutputStream()))
        .isEqualTo(50_000_000);
    assertThat(large.waitFor()).isZero();
    assertThat(
            skein("stack run -t --interactive=false day db sh -c ?", "test -t 1 && echo terminal"))
        .isEqualTo("terminal");
    var process = manager.run(words("stack run --interactive=false -c ? plain", file));
    assertThat(process.out()).isEqualTo("process\n");
    assertThat(process.code()).isEqualTo(3);
  }
}
