package dev.skein.worker.runtime.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.CgroupFeature;
import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.log.LogEntry;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Real processes, once in cgroups and once without them. Only root gets cgroups.
class ProcessRuntimeTest {

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void exitCodesAndSignalsAreReported(boolean cgroups) throws Exception {
    try (var lab = new RuntimeLab(cgroups)) {
      assertThat(RuntimeLab.exitOf(lab.shell("ok", "exit 0")).success()).isTrue();

      var failed = RuntimeLab.exitOf(lab.shell("failed", "exit 7"));
      assertThat(failed.code()).isEqualTo(7);
      assertThat(failed.message()).isEqualTo("task: non-zero exit (7)");

      var killed = RuntimeLab.exitOf(lab.shell("killed", "kill -SEGV $$"));
      assertThat(killed.code()).isEqualTo(139);
      assertThat(killed.signal()).isEqualTo(Signal.parse("SIGSEGV"));
      assertThat(killed.lost()).isFalse();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void onlyAProcessOfATaskIsKilledForMemory(boolean cgroups) throws Exception {
    var foreign = new ProcessBuilder("sleep", "1000").start();
    try (var lab = new RuntimeLab(cgroups)) {
      var greedy = lab.shell("greedy", "exec sleep 1000");
      var modest = lab.shell("modest", "exec sleep 1000");

      lab.runtime().killForMemory(ProcFs.stat(foreign.pid()).orElseThrow().id());
      lab.runtime().killForMemory(ProcFs.stat(greedy.pid()).orElseThrow().id());

      assertThat(RuntimeLab.exitOf(greedy).message())
          .isEqualTo("task: non-zero exit (137), out of memory");
      assertThat(foreign.isAlive()).isTrue();
      assertThat(modest.exit()).isNotDone();
      assertThat(lab.runtime().warnings().get("modest")).isEmpty();
    } finally {
      foreign.destroyForcibly();
    }
  }

  @Test
  @Tag("root")
  @EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
  void aTaskGetsExactlyItsEnvironment() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var env = new LinkedHashMap<String, String>();
      env.put("GREETING", "it's \"quoted\" $HOME `id` \\ ünïcode\nsecond line");
      env.put("spring.datasource.url", "jdbc:x");
      env.put("-odd name", "");
      env.put("PATH", "/usr/bin:/bin");
      env.put("LD_PRELOAD_NOT", "1");
      var task = lab.run(TaskSpec.of("env", List.of("env", "-0")).withEnv(env));
      assertThat(RuntimeLab.exitOf(task).code()).isZero();

      var seen =
          Files.readString(lab.directory.resolve("tasks/env/log/stdout"), StandardCharsets.UTF_8);
      assertThat(seen.split("\0"))
          .containsExactlyInAnyOrder(
              "PATH=/usr/bin:/bin",
              "HOME=/root",
              "LANG=C.UTF-8",
              "GREETING=it's \"quoted\" $HOME `id` \\ ünïcode\nsecond line",
              "spring.datasource.url=jdbc:x",
              "-odd name=",
              "LD_PRELOAD_NOT=1",
              "SKEIN_TASK=" + lab.daemonId + "/env");
    }
  }

  @Test
  void noShellInterpretsArguments() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var arguments =
          List.of("printf", "[%s]\\n", "$(id)", "; exit 9", "a  b", "*", "-n", "'\"", "");
      var task = lab.run(TaskSpec.of("args", arguments));
      assertThat(RuntimeLab.exitOf(task).code()).isZero();
      assertThat(lab.lines("args"))
          .containsExactly("[$(id)]", "[; exit 9]", "[a  b]", "[*]", "[-n]", "['\"]", "[]");
    }
  }

  @Test
  void aTaskHasASessionOfItsOwnAndDefaultSignals() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var task = lab.shell("session", "trap; cat /proc/self/status; kill -KILL 0");
      // Killing its own process group does not reach the supervisor, so the code is known.
      assertThat(RuntimeLab.exitOf(task))
          .extracting(TaskExit::code, TaskExit::lost)
          .containsExactly(137, false);
      assertThat(lab.lines("session"))
          .contains("SigBlk:\t0000000000000000")
          .filteredOn(line -> line.startsWith("SigIgn:"))
          .singleElement()
          .asString()
          // The C library reserves signals 32 and 33; their state depends on the JVM's ancestors.
          .matches("SigIgn:\t0000000[01][08]0000000");
    }
  }

  @Test
  @Tag("root")
  @EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
  void aTaskRunsAsAnotherUserInItsOwnDirectory() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var task =
          lab.run(
              TaskSpec.of(
                      "user",
                      List.of(
                          "sh",
                          "-c",
                          "id -un; id -Gn; echo $HOME; touch here && ls -l /dev/null here | wc -l;"
                              + " echo named >/dev/stderr"))
                  .withUser("nobody"));
      assertThat(RuntimeLab.exitOf(task).code()).isZero();
      assertThat(lab.entries("user", LogOptions.ALL.only(LogStream.STDOUT)))
          .extracting(LogEntry::line)
          .containsExactly("nobody", "nogroup", "/nonexistent", "2");
      assertThat(lab.entries("user", LogOptions.ALL.only(LogStream.STDERR)))
          .extracting(LogEntry::line)
          .containsExactly("named");
      assertThat(lab.directory.resolve("tasks/user/work/here")).isRegularFile();
    }
  }

  @Test
  @Tag("root")
  @EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
  void aTaskRunsAsANumberThatTheSystemDoesNotKnow() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var task = lab.run(TaskSpec.of("uid", List.of("id")).withUser("12345:54321"));
      assertThat(RuntimeLab.exitOf(task).code()).isZero();
      assertThat(lab.lines("uid")).containsExactly("uid=12345 gid=54321 groups=54321");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aTaskThatIgnoresTermIsKilledAfterItsGrace(boolean cgroups) throws Exception {
    try (var lab = new RuntimeLab(cgroups)) {
      var task = lab.shell("stubborn", "trap '' TERM; echo ready; while :; do sleep 1; done");
      lab.awaitLines("stubborn", 1);

      var before = System.nanoTime();
      var exit =
          lab.runtime()
              .stop(task.id(), Signal.TERM, Duration.ofMillis(300))
              .get(30, TimeUnit.SECONDS);
      assertThat(Duration.ofNanos(System.nanoTime() - before))
          .isGreaterThanOrEqualTo(Duration.ofMillis(300));
      assertThat(exit.code()).isEqualTo(137);
      assertThat(lab.processes("stubborn")).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aTaskThatEndsWhenAskedKeepsItsCode(boolean cgroups) throws Exception {
    try (var lab = new RuntimeLab(cgroups)) {
      lab.shell("polite", "trap 'exit 3' QUIT; echo ready; while :; do sleep 0.01; done");
      lab.awaitLines("polite", 1);
      var exit =
          lab.runtime()
              .stop("polite", Signal.parse("quit"), Duration.ofSeconds(20))
              .get(30, TimeUnit.SECONDS);
      assertThat(exit.code()).isEqualTo(3);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Tag("slow")
  void aForkingTreeIsKilledAsAWhole(boolean cgroups) throws Exception {
    try (var lab = new RuntimeLab(cgroups)) {
      lab.shell(
          "bomb",
          """
          i=0
          while [ $i -lt 50 ]; do (trap '' TERM; while :; do sleep 0.05; done) & i=$((i+1)); done
          trap '' TERM
          echo ready
          wait
          """);
      lab.awaitLines("bomb", 1);
      assertThat(lab.processes("bomb")).hasSizeGreaterThan(50);

      lab.runtime().stop("bomb", Signal.TERM, Duration.ZERO).get(30, TimeUnit.SECONDS);
      assertThat(lab.processes("bomb")).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aDaemonThatLeftItsSessionGoesWithItsTask(boolean cgroups) throws Exception {
    try (var lab = new RuntimeLab(cgroups)) {
      var task =
          lab.shell(
              "parent",
              "setsid --fork setsid --fork sh -c 'touch up; sleep 1000; :';"
                  + " while [ ! -e up ]; do sleep 0.01; done; echo left; exit 4");
      var exit = RuntimeLab.exitOf(task);
      assertThat(exit.code()).isEqualTo(4);
      assertThat(lab.lines("parent")).contains("left");
      // The exit is told only when nothing of the task runs any more.
      assertThat(lab.processes("parent")).isEmpty();
    }
  }

  @Test
  @Tag("root")
  @EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
  void inACgroupNotEvenAClearedEnvironmentEscapes() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var task =
          lab.shell(
              "cleared",
              "env -i setsid --fork sh -c 'echo $$; touch up; exec sleep 1000';"
                  + " while [ ! -e up ]; do sleep 0.01; done");
      RuntimeLab.exitOf(task);
      var daemon = Long.parseLong(lab.lines("cleared").getFirst());
      assertThat(ProcFs.stat(daemon).filter(stat -> stat.alive())).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aKilledSupervisorLosesTheCodeButNotTheTask(boolean cgroups) throws Exception {
    try (var lab = new RuntimeLab(cgroups)) {
      var task = lab.shell("orphan", "echo ready; while [ ! -e go ]; do sleep 0.01; done; exit 5");
      lab.awaitLines("orphan", 1);
      killSupervisor(task);
      assertThat(task.exit()).isNotDone();
      assertThat(lab.reopen().adopt()).containsOnlyKeys("orphan");
      assertThat(ProcFs.stat(task.pid())).isPresent();

      Files.createFile(lab.directory.resolve("tasks/orphan/work/go"));
      var adopted = lab.runtime().stop("orphan", Signal.CONT, Duration.ofSeconds(20));
      var exit = adopted.get(30, TimeUnit.SECONDS);
      assertThat(exit.lost()).isTrue();
      assertThat(exit.code()).isEqualTo(TaskExit.LOST_CODE);
      assertThat(exit.message()).contains("its supervisor was killed");
    }
  }

  private static void killSupervisor(RunningTask task) throws Exception {
    var supervisor = ProcFs.stat(ProcFs.stat(task.pid()).orElseThrow().parent()).orElseThrow();
    var id = new ProcessId(supervisor.pid(), supervisor.startTicks());
    Signals.send(id, Signal.KILL);
    RuntimeLab.await(() -> !ProcFs.alive(id));
  }

  @Test
  void aTaskThatEndedUnwatchedIsAdoptedWithItsCode() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var spec = TaskSpec.of("ended", List.of("sh", "-c", "echo out; echo err >&2; exit 42"));
      var given =
          new StartResources(
              Map.of("PORT", "80"), ByteString.copyFromUtf8("noted"), null, List.of());
      var task = lab.runtime().prepare(spec).start(given);
      lab.runtime().close();
      RuntimeLab.await(() -> ProcFs.stat(task.pid()).isEmpty());

      var adopted = lab.reopen().adopt();
      assertThat(adopted).containsOnlyKeys("ended");
      assertThat(Objects.requireNonNull(adopted.get("ended")).spec()).isEqualTo(spec.with(given));
      var exit = RuntimeLab.exitOf(adopted.get("ended"));
      assertThat(exit.code()).isEqualTo(42);
      assertThat(exit.at()).isBetween(task.startedAt(), Instant.now());
      assertThat(lab.lines("ended")).containsExactlyInAnyOrder("out", "err");
    }
  }

  @Test
  void aTaskThatWasNeverStartedIsNotAdopted() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      lab.runtime().prepare(TaskSpec.of("prepared", List.of("true")));
      assertThat(lab.reopen().adopt()).isEmpty();
      // The runtime removes it in the background.
      RuntimeLab.await(() -> !Files.exists(lab.directory.resolve("tasks/prepared")));
    }
  }

  @Test
  @Tag("root")
  @EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
  void limitsAreEnforcedInCgroups() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var description = lab.runtime().describe();
      assertThat(description.features())
          .anyMatch(it -> it.name().equals(CgroupFeature.MEMORY_LIMIT) && it.enforced());

      var hungry =
          lab.run(
              TaskSpec.of(
                      "hungry",
                      List.of(
                          "sh", "-c", "x=$(head -c 100000000 /dev/zero | tr '\\0' x); echo ${#x}"))
                  .withLimits(new CgroupLimits(0, 16 << 20, 0)));
      assertThat(RuntimeLab.exitOf(hungry).oomKilled()).isTrue();
      assertThat(RuntimeLab.exitOf(hungry).success()).isFalse();

      var forking =
          lab.run(
              TaskSpec.of(
                      "forking",
                      List.of("sh", "-c", "for i in 1 2 3 4 5 6 7 8; do sleep 60 & done; wait"))
                  .withLimits(new CgroupLimits(0, 0, 5)));
      assertThat(RuntimeLab.exitOf(forking).success()).isFalse();
      assertThat(lab.lines("forking")).anyMatch(line -> line.contains("fork"));

      lab.run(
          TaskSpec.of("busy", List.of("sh", "-c", "while :; do :; done"))
              .withLimits(new CgroupLimits(100_000_000, 0, 0)));
      RuntimeLab.await(() -> lab.runtime().usage("busy").cpuTime().toMillis() > 50);
      var start = System.nanoTime();
      var before = lab.runtime().usage("busy").cpuTime();
      RuntimeLab.await(() -> System.nanoTime() - start > 500_000_000);
      var used = lab.runtime().usage("busy").cpuTime().minus(before);
      // A tenth of the time that went by, and a period of slack on either side.
      var passed = Duration.ofNanos(System.nanoTime() - start);
      assertThat(used).isLessThan(passed.dividedBy(10).plusMillis(100));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Tag("slow")
  void usageCountsTheWholeTask(boolean cgroups) throws Exception {
    try (var lab = new RuntimeLab(cgroups)) {
      lab.shell("usage", "sleep 100 & while :; do :; done");
      RuntimeLab.await(() -> lab.runtime().usage("usage").cpuTime().toMillis() >= 100);
      RuntimeLab.await(() -> lab.runtime().usage("usage").processes() == 2);
      assertThat(lab.runtime().usage("usage").memoryBytes()).isBetween(100_000L, 100_000_000L);
    }
  }

  @Test
  @Tag("slow")
  void aHundredTasksStartTogether() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
        var all = new ArrayList<Callable<RunningTask>>();
        for (var i = 0; i < 100; i++) {
          var spec = TaskSpec.of("many-" + i, List.of("sleep", "1000"));
          all.add(() -> lab.run(spec));
        }
        for (var started : executor.invokeAll(all)) {
          assertThat(started.get().exit()).isNotDone();
        }
      }
    }
  }
}
