package dev.skein.worker.runtime.process;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Signal;
import dev.skein.worker.runtime.TaskSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// A damaged file costs its task at most, and never the daemon or another task.
class DamagedFilesTest {

  /// What a task can't go on without.
  private static final List<String> VITAL = List.of("spec", "status");

  private static final List<String> OTHERS =
      List.of("exit", "log", "log/stdout", "times", "times/stdout", "work");

  private enum Damage {
    EMPTY,
    CUT,
    GARBAGE,
    LARGE,
    DIRECTORY,
    MISSING,
    LOCKED,
    FOREIGN;

    /// Whether root reads the file all the same.
    boolean isOfRights() {
      return this == LOCKED || this == FOREIGN;
    }

    void inflict(Path file) throws IOException {
      var content = Files.isRegularFile(file) ? Files.readAllBytes(file) : new byte[0];
      switch (this) {
        case LOCKED -> {
          Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("---------"));
          return;
        }
        case FOREIGN -> {
          Files.setAttribute(file, "unix:uid", 65_534);
          return;
        }
        default -> FileTree.delete(file);
      }
      switch (this) {
        case EMPTY -> Files.createFile(file);
        case CUT -> Files.write(file, java.util.Arrays.copyOf(content, content.length / 2));
        case GARBAGE -> Files.writeString(file, "\u0007 not what was written\n".repeat(3));
        case LARGE -> Files.write(file, new byte[3 << 20]);
        case DIRECTORY -> Files.createFile(Files.createDirectory(file).resolve("inside"));
        default -> {}
      }
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  @Tag("root")
  @EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
  void everyDamageOfEveryFileCostsItsTaskAtMost(boolean cgroups) throws Exception {
    try (var lab = new RuntimeLab(cgroups)) {
      var damaged = new LinkedHashMap<String, String>();
      lab.run(TaskSpec.of("whole", List.of("sleep", "1000")));
      var inflicted = new LinkedHashMap<Path, Damage>();
      for (var damage : Damage.values()) {
        for (var file : java.util.stream.Stream.concat(VITAL.stream(), OTHERS.stream()).toList()) {
          var id = damage + "-" + file.replace('/', '-');
          lab.shell(id, "echo up; exec sleep 1000");
          inflicted.put(lab.directory.resolve("tasks").resolve(id).resolve(file), damage);
          damaged.put(id, VITAL.contains(file) && !damage.isOfRights() ? file : "");
        }
      }

      for (var id : damaged.keySet()) {
        lab.awaitLines(id, 1);
      }
      for (var each : inflicted.entrySet()) {
        each.getValue().inflict(each.getKey());
      }

      var adopted = lab.reopen().adopt();

      assertThat(adopted).containsOnlyKeys(allOf(damaged));
      assertThat(Objects.requireNonNull(adopted.get("whole")).exit()).isNotDone();
      for (var entry : damaged.entrySet()) {
        var id = entry.getKey();
        var lost = !entry.getValue().isEmpty();
        if (!lost) {
          assertThat(Objects.requireNonNull(adopted.get(id)).exit()).as(id).isNotDone();
          lab.runtime().signal(id, Signal.TERM);
        }
        var exit = RuntimeLab.exitOf(adopted.get(id));
        assertThat(exit.lost()).as("%s: %s", id, exit).isEqualTo(lost);
        assertThat(exit.message())
            .as(id)
            .contains(lost ? "/tasks/" + id + "/" + entry.getValue() : "143");
      }
      lab.runtime().remove("whole");
      assertThat(lab.processes()).isEmpty();
    }
  }

  @Test
  void aDamagedFileOfATaskThatNeverStartedCostsNoOther() throws Exception {
    try (var lab = new RuntimeLab(false)) {
      lab.runtime().prepare(TaskSpec.of("waiting", List.of("sleep", "1000")));
      lab.run(TaskSpec.of("whole", List.of("sleep", "1000")));
      Damage.LARGE.inflict(lab.directory.resolve("tasks/waiting/exit"));

      var adopted = lab.reopen().adopt();

      assertThat(Objects.requireNonNull(adopted.get("whole")).exit()).isNotDone();
      assertThat(RuntimeLab.exitOf(adopted.get("waiting")).message())
          .contains("/tasks/waiting/exit");
    }
  }

  private static List<String> allOf(Map<String, String> damaged) {
    var all = new ArrayList<>(damaged.keySet());
    all.add("whole");
    return all;
  }

  @Test
  void aSpecificationOfAnotherVersionIsNotGuessedAt() throws Exception {
    try (var lab = new RuntimeLab(true)) {
      lab.run(TaskSpec.of("task", List.of("sleep", "1000")));
      var file = lab.directory.resolve("tasks/task/spec");
      var content = ChecksummedFile.read(file);
      content[3]++;
      ChecksummedFile.write(file, content, false);

      var exit = RuntimeLab.exitOf(lab.reopen().adopt().get("task"));

      assertThat(exit.message()).contains("it has version 2, this daemon reads 1");
      assertThat(lab.processes("task")).isEmpty();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"tasks", "supervise.sh", "supervise.sh.next"})
  void whatIsInThePlaceOfTheRuntimesOwnFilesIsSetAside(String name) throws Exception {
    try (var lab = new RuntimeLab(true)) {
      var file = lab.directory.resolve(name);
      FileTree.delete(file);
      if (name.equals("tasks")) {
        Files.writeString(file, "no directory");
      } else {
        Files.createFile(Files.createDirectory(file).resolve("inside"));
      }
      lab.reopen().adopt();
      assertThat(RuntimeLab.exitOf(lab.shell("t", "exit 7")).code()).isEqualTo(7);
      FileTree.delete(lab.directory.resolve(name + ".corrupt"));
    }
  }

  @Test
  @Tag("root")
  @EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
  void aDaemonThatMayNotUseWhatAnotherUserLeftStartsAllTheSame(@TempDir Path temporary)
      throws Exception {
    Files.setPosixFilePermissions(temporary, PosixFilePermissions.fromString("rwxr-xr-x"));
    var directory = Files.createDirectory(temporary.resolve("state"));
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxrwxrwx"));
    var left = Files.createDirectories(directory.resolve("tasks/old"));
    Files.writeString(left.resolve("spec"), "of root");
    Files.setPosixFilePermissions(
        directory.resolve("tasks"), PosixFilePermissions.fromString("rwx------"));
    var classes = Files.createDirectory(temporary.resolve("classes"));

    var agent = AgentProcess.startAsNobody(classes, directory, "nobody-2", "exit 5");

    RuntimeLab.await(
        () -> Files.readString(directory.resolve("tasks/t0/exit")).equals("exited   5\n"));
    agent.destroyForcibly().waitFor(RuntimeLab.LIMIT.toSeconds(), TimeUnit.SECONDS);
    assertThat(directory.resolve("tasks.corrupt/old/spec")).exists();
  }

  @Test
  @Tag("slow")
  void thousandsOfTasksThatNeverStartedCostOneLook() throws Exception {
    try (var lab = new RuntimeLab(false)) {
      for (var i = 0; i < 2_000; i++) {
        lab.runtime().prepare(TaskSpec.of("t" + i, List.of("sleep", "1000")));
      }
      lab.run(TaskSpec.of("started", List.of("sleep", "1000")));
      var before = System.nanoTime();

      assertThat(lab.reopen().adopt()).containsOnlyKeys("started");

      System.out.printf(
          "2000 tasks that never started: %d ms%n",
          Duration.ofNanos(System.nanoTime() - before).toMillis());
      // One is wanted again while the others are still being removed.
      assertThat(RuntimeLab.exitOf(lab.shell("t1999", "exit 3")).code()).isEqualTo(3);
      RuntimeLab.await(() -> {
        try (var left = Files.list(lab.directory.resolve("tasks"))) {
          return left.count() == 2;
        }
      });
    }
  }
}
