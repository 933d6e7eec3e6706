package dev.skein.worker.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRun;
import dev.skein.worker.runtime.container.ContainerLab;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// `skein exec --image` on a real containerd.
@Tag("root")
@Timeout(240)
class DebugSessionTest {
  // Null without root.
  private static ContainerLab lab;

  @BeforeAll
  static void start() throws Exception {
    lab = new ContainerLab();
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  /// A session that is carried in the background, and closed at its end.
  private static final class Session {
    final DebugSession session;
    final FutureTask<Integer> code;
    private volatile String output = "";

    Session(ExecRun run, Duration pullLimit) {
      session = new DebugSession(lab.runtime(), run, pullLimit, InstantSource.system());
      code =
          new FutureTask<>(() -> {
            try (session) {
              return session.carry(this::append);
            }
          });
      Thread.ofVirtual().start(code);
    }

    Session(String task, String script) {
      this(run(task, config(lab.image, script)), DebugSession.PULL_LIMIT);
    }

    private synchronized void append(ExecOutput more) {
      output = output + more.getStdout().toStringUtf8() + more.getStderr().toStringUtf8();
    }

    Session await(String text) throws Exception {
      ContainerLab.await(() -> code.isDone() || output.contains(text));
      assertThat(output).contains(text);
      return this;
    }

    String end(int expected) throws Exception {
      assertThat(code.get()).as(() -> output).isEqualTo(expected);
      return output.strip();
    }
  }

  private static ExecConfig.Builder config(String image, String script) {
    return ExecConfig.newBuilder().setImage(image).addAllCmd(List.of("sh", "-c", script));
  }

  private static ExecRun run(String task, ExecConfig.Builder config) {
    return ExecRun.newBuilder()
        .setId(UUID.randomUUID().toString())
        .setTarget(task)
        .setConfig(config)
        .build();
  }

  private static long task(String id, String settings) throws Exception {
    var spec = ContainerLab.script(id, lab.image, settings, "exec sleep 600");
    return lab.run(spec.withLimits(new CgroupLimits(0, 64 << 20, 50))).pid();
  }

  private static void assertNoneLeft() throws Exception {
    assertThat(lab.containers()).noneMatch(id -> id.startsWith("debug-"));
    assertThat(Files.readString(Path.of("/proc/self/mounts")))
        .doesNotContain("skein-mount-" + lab.daemonId);
  }

  private static List<Long> processes(String task) throws Exception {
    return lab.runtime().access().processes(task);
  }

  @Test
  void itSeesTheTasksProcessesAndFilesWithNoMoreRights() throws Exception {
    var pid =
        task(
            "confined",
            "user: 'web' read_only: true capability_drop: 'ALL' capability_add: 'KILL'"
                + " privileges { no_new_privileges: true }"
                + " mounts { type: MOUNT_TYPE_TMPFS target: '/data' }");
    lab.runtime()
        .exec("confined", List.of("sh", "-c", "echo own > /data/file"), Duration.ofMinutes(1));
    var script =
        "id -u; cat /proc/1/comm /task/data/file; grep -E 'CapBnd|NoNewPrivs|Seccomp:'"
            + " /proc/self/status; touch /task/tmp/x 2>&1; touch /tmp/x; ls /task/proc /task/sys |"
            + " wc -w; exit 7";
    assertThat(new Session("confined", script).end(7).lines())
        .containsExactly(
            "0",
            "sleep",
            "own",
            "CapBnd:\t0000000000000020",
            "NoNewPrivs:\t1",
            "Seccomp:\t2",
            "touch: /task/tmp/x: Read-only file system",
            "2");
    assertThat(Path.of("/proc/" + pid + "/root/proc/1")).exists();
    assertNoneLeft();
  }

  @Test
  void itIsInTheTasksCgroupsAndEndsWithTheTask() throws Exception {
    var pid = task("limited", "");
    var session = new Session("limited", "echo up; exec sleep 600").await("up");
    assertThat(processes("limited")).hasSize(2);
    for (var each : processes("limited")) {
      assertThat(Files.readString(Path.of("/proc/" + each + "/cgroup")))
          .isEqualTo(Files.readString(Path.of("/proc/" + pid + "/cgroup")));
    }
    lab.runtime().remove("limited");
    session.end(137);
    assertNoneLeft();
    assertThat(new Session("limited", "true").end(126)).contains("is not on this node");
  }

  @Test
  void nothingOutlivesTheCommandTheClientOrTheDaemon() throws Exception {
    var pid = task("lasting", "");
    new Session("lasting", "env -i sleep 600 & setsid sleep 600 &").end(0);
    ContainerLab.await(() -> processes("lasting").equals(List.of(pid)));

    new Session("lasting", "echo up; sleep 600").await("up").code.cancel(true);
    ContainerLab.await(() -> lab.containers().stream().noneMatch(id -> id.startsWith("debug-")));

    new Session("lasting", "echo up; sleep 600").await("up");
    lab.withoutRuntime(DebugSessionTest::assertNoneLeft);
    assertThat(lab.runtime().adopt()).containsKey("lasting");
    assertThat(processes("lasting")).containsExactly(pid);
  }

  @Test
  void aPullThatHangsSaysSoAndEndsAtItsLimitOrAtCtrlC() throws Exception {
    try (var silent = new ServerSocket(0, 5, InetAddress.getLoopbackAddress())) {
      var image = "127.0.0.1:" + silent.getLocalPort() + "/tool";
      var late = new Session(run("any", config(image, "true")), Duration.ofSeconds(1));
      assertThat(late.end(126))
          .contains("Waiting up to 1s for the node to pull " + image, "took longer than 1s");

      var typed =
          new Session(run("any", config(image, "true").setTty(true)), DebugSession.PULL_LIMIT);
      typed.session.write(ByteString.copyFromUtf8("\r"));
      typed.session.write(ByteString.copyFromUtf8("\3"));
      typed.end(130);
    }
  }

  @Test
  void aMissingShellSuggestsAnImageAndAMissingProgramLeavesNothing() throws Exception {
    task("bare", "");
    for (var shell : List.of("bash", "/bin/bash")) {
      var config = ExecConfig.newBuilder().addCmd(shell);
      assertThatThrownBy(() -> lab.runtime().exec(run("bare", config)))
          .hasMessageEndingWith("run \"skein exec -it --image busybox bare sh\"");
      var beside = new Session(run("bare", config.setImage(lab.image)), DebugSession.PULL_LIMIT);
      assertThat(beside.end(126)).contains("cannot start a container from", shell);
    }
    assertNoneLeft();
  }
}
