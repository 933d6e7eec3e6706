package dev.skein.host.cgroup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.common.time.Wait;
import dev.skein.host.file.FileTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/// The version 2 hierarchy of this machine, pure or beside version 1. Run as root.
@Tag("root")
@EnabledIfSystemProperty(named = "user.name", matches = "root", disabledReason = "needs root")
class CgroupV2Test {

  private static final Duration LIMIT = Duration.ofSeconds(60);

  private final String daemonId = "test-" + UUID.randomUUID();

  private static List<String> mounts() throws IOException {
    return Files.readAllLines(Path.of("/proc/self/mounts"));
  }

  @Test
  void aTreeIsKilledCountedAndRemoved() throws Exception {
    var containment = ContainmentDetector.v2(mounts(), daemonId).orElseThrow();
    try {
      var cgroups = containment.create("task", CgroupLimits.NONE);
      var process = startIn(cgroups.getFirst());
      assertThat(containment.killAll("other", null, LIMIT)).isTrue();
      assertThat(containment.processes("task", null)).hasSize(21);
      assertThat(containment.usage("task", null, TaskUsage.NONE).processes()).isEqualTo(21);
      assertThat(containment.usage("task", null, TaskUsage.NONE).cpuTime()).isPositive();
      assertThat(containment.usage("task", null, TaskUsage.NONE).memoryBytes()).isPositive();

      var before = containment.usage("task", null, TaskUsage.NONE);
      assertThat(containment.killAll("task", null, LIMIT)).isTrue();
      assertThat(containment.processes("task", null)).isEmpty();
      assertThat(containment.usage("task", null, before).processes()).isZero();
      assertThat(process.waitFor()).isEqualTo(137);
      assertThat(containment.traces().taskIds()).containsExactly("task");
    } finally {
      containment.remove("task");
      assertThat(containment.traces().taskIds()).isEmpty();
      containment.tidy();
    }
  }

  @Test
  void processesInNestedCgroupsAreCountedAgainOnlyAfterOneHasRun(@TempDir Path top)
      throws Exception {
    var containment =
        ContainmentDetector.v2(List.of("c " + top + " cgroup2 rw"), "b").orElseThrow();
    var cgroup = containment.create("task", CgroupLimits.NONE).getFirst();
    var nested = Files.createDirectory(cgroup.resolve("nested"));
    var process = ProcessHandle.current().pid() + "\n";
    Files.writeString(nested.resolve("cgroup.procs"), process);
    Files.writeString(cgroup.resolve("cpu.stat"), "usage_usec 7\nuser_usec 1\n");
    Files.writeString(cgroup.resolve("memory.current"), "900\n");
    var first = containment.usage("task", null, TaskUsage.NONE);
    assertThat(first.processes()).isOne();
    assertThat(first.cpuTime()).hasNanos(7_000);

    Files.writeString(cgroup.resolve("cgroup.procs"), process);
    Files.writeString(cgroup.resolve("memory.stat"), "inactive_anon 1\ninactive_file 100\n");
    var rested = containment.usage("task", null, first);
    assertThat(rested.processes()).isOne();
    assertThat(rested.memoryBytes()).isEqualTo(800);

    Files.writeString(cgroup.resolve("cpu.stat"), "usage_usec 8\n");
    assertThat(containment.usage("task", null, rested).processes()).isEqualTo(2);
  }

  @Test
  void theCgroupsOfADaemonThatIsGoneAreRemovedOnceNothingRunsInThem() throws Exception {
    var containment = ContainmentDetector.v2(mounts(), daemonId).orElseThrow();
    var cgroup = containment.create("task", CgroupLimits.NONE).getFirst();
    var daemon = Objects.requireNonNull(cgroup.getParent());
    ContainmentDetector.sweep();
    assertThat(cgroup).as("its daemon lives").exists();

    var process = startIn(cgroup);
    containment.tidy();
    ContainmentDetector.sweep();
    assertThat(cgroup).as("its processes live").exists();

    assertThat(containment.killAll("task", null, LIMIT)).isTrue();
    process.waitFor();
    assertThat(
            Wait.upTo(LIMIT)
                .until(() -> {
                  ContainmentDetector.sweep();
                  return !Files.exists(daemon);
                }))
        .isTrue();
  }

  @Test
  void v1KillsAFrozenTaskWholeAndSparesOneThatRuns() throws Exception {
    var found = ContainmentDetector.v1(mounts(), daemonId);
    assumeTrue(found.isPresent(), "the machine has no freezer of version 1");
    var containment = found.get();
    containment.create("task", CgroupLimits.NONE);
    try {
      var freezer = containment.freezer("task").orElseThrow();
      var process = startIn(freezer.control().getParent());
      ContainmentDetector.killFrozen(List.of(process.pid()));
      assertThat(containment.processes("task", null)).hasSize(21);

      Files.writeString(freezer.control(), freezer.frozen());
      ContainmentDetector.killFrozen(List.of(process.pid()));
      assertThat(Wait.upTo(LIMIT).until(() -> containment.processes("task", null).isEmpty()))
          .isTrue();
    } finally {
      containment.killAll("task", null, LIMIT);
      containment.remove("task");
      containment.tidy();
    }
  }

  @Test
  void theGuardOfAFreezeThawsWhenItsInputEnds() throws Exception {
    var containment = ContainmentDetector.v2(mounts(), daemonId).orElseThrow();
    try {
      startIn(containment.create("task", CgroupLimits.NONE).getFirst());
      var freezer = containment.freezer("task").orElseThrow();
      try (var freeze = freezer.begin(Duration.ofHours(1))) {
        assertThat(freeze.settle()).isTrue();
        freeze.guard.getOutputStream().close();
        assertThat(Wait.upTo(LIMIT).until(() -> !freeze.holds())).isTrue();
      }
    } finally {
      containment.killAll("task", null, LIMIT);
      containment.remove("task");
      containment.tidy();
    }
  }

  /// Twenty daemons that left their session, and their parent.
  private static Process startIn(Path cgroup) throws Exception {
    var script =
        "echo 0 >\"$0\"/cgroup.procs; for i in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20;"
            + " do setsid sleep 1000 & done; echo ready; wait";
    var process = new ProcessBuilder("sh", "-c", script, cgroup.toString()).start();
    assertThat(process.inputReader().readLine()).isEqualTo("ready");
    return process;
  }

  @Test
  void limitsAreWrittenOrDeclaredUnenforced() throws Exception {
    var containment = ContainmentDetector.v2(mounts(), daemonId).orElseThrow();
    try {
      for (var feature : containment.features()) {
        if (feature.name().equals(CgroupFeature.PIDS_LIMIT) && feature.enforced()) {
          var cgroup = containment.create("task", new CgroupLimits(0, 0, 7)).getFirst();
          assertThat(Files.readString(cgroup.resolve("pids.max"))).isEqualTo("7\n");
        } else if (!feature.enforced()) {
          assertThat(feature.how()).contains("cannot be enabled here");
        }
      }
      assertThat(containment.features())
          .filteredOn(feature -> feature.name().equals(CgroupFeature.PROCESS_TREE))
          .singleElement()
          .extracting(CgroupFeature::enforced)
          .isEqualTo(true);
    } finally {
      containment.remove("task");
      containment.tidy();
    }
  }

  @Test
  void swapIsLimitedOnlyWhereTheKernelOffersItsFile(@TempDir Path top) throws Exception {
    var v1 =
        ContainmentDetector.v1(List.of("c " + top + " cgroup memory,freezer"), "a").orElseThrow();
    var v2 = ContainmentDetector.v2(List.of("c " + top + " cgroup2 rw"), "b").orElseThrow();
    Files.createFile(top.resolve("cgroup.controllers"));
    assertThat(List.of(v1.limitsSwap(), v2.limitsSwap())).containsOnly(false);

    Files.createFile(top.resolve("memory.memsw.limit_in_bytes"));
    Files.createFile(top.resolve("skein/b/memory.swap.max"));
    assertThat(List.of(v1.limitsSwap(), v2.limitsSwap())).containsOnly(true);
    v1.tidy();
    v2.tidy();
  }

  @Test
  void v1GivesAllTasksOneShareOfTheProcessorAndAdoptsThoseOutsideIt() throws Exception {
    var top = Files.createTempDirectory("cgroup");
    var mounts =
        Stream.of("freezer", "cpu").map(("cgroup " + top + "/%1$s cgroup rw,%1$s 0 0")::formatted);
    var v1 = ContainmentDetector.v1(mounts.toList(), daemonId).orElseThrow();
    var task = "skein/" + daemonId + "/task";
    var both = List.of(top.resolve("freezer/" + task), top.resolve("cpu/" + task));
    assertThat(v1.create("task", CgroupLimits.NONE)).isEqualTo(both);
    assertThat(v1.joined("task", CgroupLimits.NONE)).isEqualTo(both);
    Files.delete(both.getLast());
    assertThat(v1.joined("task", CgroupLimits.NONE)).containsExactly(both.getFirst());
    v1.tidy();
    FileTree.delete(top);
  }

  @Test
  void v1NeedsTheFreezerAndSharedMountsAreJoinedOnce() throws Exception {
    assertThat(ContainmentDetector.v1(List.of("cgroup /x cgroup rw,memory 0 0"), daemonId))
        .isEmpty();
    var directory = Files.createTempDirectory("cgroup");
    var all =
        ContainmentDetector.v1(
                List.of("cgroup " + directory + " cgroup rw,cpu,cpuacct,freezer 0 0"), daemonId)
            .orElseThrow();
    assertThat(all.create("task", CgroupLimits.NONE))
        .containsExactly(directory.resolve("skein").resolve(daemonId).resolve("task"));
    all.remove("task");
    all.tidy();
    Files.delete(directory);
  }
}
