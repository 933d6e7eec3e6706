package dev.skein.worker.volume.lease;

import static dev.skein.worker.runtime.container.ContainerLab.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.cgroup.Freezer;
import dev.skein.host.process.ProcFs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The script alone, with each version of cgroups that this machine has.
@Tag("root")
class WatchdogTest {
  @TempDir private Path directory;
  private final List<Process> processes = new ArrayList<>();
  private Path cgroup;
  private Freezer freezer;

  private Process startTask(int version) throws Exception {
    assumeTrue(System.getProperty("user.name").equals("root"), "cgroups are for root");
    var kind = version == 1 ? ".* cgroup \\S*freezer.*" : ".* cgroup2 .*";
    var mount =
        Files.readAllLines(Path.of("/proc/self/mounts")).stream()
            .filter(line -> line.matches(kind))
            .findFirst();
    assumeTrue(mount.isPresent(), "the machine has no cgroups of this version");
    cgroup =
        Files.createDirectory(Path.of(mount.get().split(" ", -1)[1], "test-" + UUID.randomUUID()));
    var state = cgroup.resolve(version == 1 ? "freezer.state" : "cgroup.events");
    freezer =
        version == 1
            ? new Freezer(state, "FROZEN", "THAWED", state, "FROZEN")
            : new Freezer(cgroup.resolve("cgroup.freeze"), "1", "0", state, "frozen 1");
    var task = new ProcessBuilder("cat").start();
    processes.add(task);
    Files.writeString(cgroup.resolve("cgroup.procs"), Long.toString(task.pid()));
    return task;
  }

  private Process startWatchdog() throws IOException {
    var watchdog = new ProcessBuilder("sh", "-s", directory.toString()).start();
    processes.add(watchdog);
    try (var script = Objects.requireNonNull(TaskFences.class.getResourceAsStream("watchdog.sh"));
        var input = watchdog.getOutputStream()) {
      script.transferTo(input);
    }
    return watchdog;
  }

  private boolean isFrozen() throws IOException {
    return Files.readAllLines(freezer.state()).contains(freezer.settled());
  }

  private void leaseUntil(long deadline) throws IOException {
    Files.writeString(directory.resolve("task.lease"), "%20d %s\n".formatted(deadline, cgroup));
  }

  @AfterEach
  void stop() throws Exception {
    for (var process : processes.reversed()) {
      process.destroyForcibly();
    }
    if (cgroup != null && Files.exists(cgroup)) {
      processes.getLast().waitFor();
      await(() -> {
        freezer.unfence();
        freezer.thaw();
        return cgroup.toFile().delete();
      });
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aTaskIsFrozenFromItsDeadlineToItsEnd(int version) throws Exception {
    var task = startTask(version);
    var deadline = ProcFs.uptimeMillis() + 300;
    leaseUntil(deadline);
    var first = startWatchdog();

    await(this::isFrozen);
    assertThat(ProcFs.uptimeMillis()).isGreaterThanOrEqualTo(deadline);
    assertThat(freezer.isFenced()).isTrue();

    var second = startWatchdog();
    await(() -> !first.isAlive());
    Files.writeString(freezer.control(), freezer.thawed());
    await(this::isFrozen);

    task.destroyForcibly();
    await(() -> {
      Files.writeString(freezer.control(), freezer.thawed());
      return !task.isAlive();
    });
    Files.writeString(freezer.control(), freezer.frozen());
    await(() -> !isFrozen());

    await(() -> {
      freezer.unfence();
      return cgroup.toFile().delete();
    });
    await(() -> !second.isAlive());
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void neitherTheEndOfAnotherFreezeNorItsGuardLiftsAFence(int version) throws Exception {
    startTask(version);
    leaseUntil(0);
    var watchdog = startWatchdog();
    await(this::isFrozen);
    watchdog.destroyForcibly().waitFor();

    try (var freeze = freezer.begin(Duration.ofMillis(1))) {
      await(() -> ProcessHandle.current().children().noneMatch(this::isGuard));
      assertThat(freeze.holds()).isTrue();
    }

    assertThat(isFrozen()).isTrue();
    freezer.unfence();
    freezer.thaw();
    assertThat(isFrozen()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2})
  void aDeadlineThatIsReadDuringItsRenewalFreezesNothing(int version) throws Exception {
    startTask(version);
    leaseUntil(ProcFs.uptimeMillis() + 3_600_000);
    var lease = directory.resolve("task.lease");
    var renewed = Files.move(lease, directory.resolve("renewed"));
    assertThat(new ProcessBuilder("mkfifo", lease.toString()).start().waitFor()).isZero();
    var watchdog = startWatchdog();

    try (var firstRead = Files.newBufferedWriter(lease)) {
      Files.move(renewed, lease, StandardCopyOption.ATOMIC_MOVE);
      Files.writeString(directory.resolve("watchdog"), "0\n");
      firstRead.write("0 " + cgroup + "\n");
    }

    await(() -> !watchdog.isAlive());
    assertThat(freezer.isFenced()).isFalse();
  }

  private boolean isGuard(ProcessHandle process) {
    var arguments = ProcFs.arguments(process.pid());
    return arguments.contains(cgroup.resolve("skein-fence").toString());
  }
}
