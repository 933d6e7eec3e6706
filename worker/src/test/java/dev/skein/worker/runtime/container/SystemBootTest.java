package dev.skein.worker.runtime.container;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.host.net.Namespace;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.sandbox.Layers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Boots Debian as a system container.
@Tag("root")
@ReleaseOnly(cheaper = "SystemContainerTest")
class SystemBootTest {
  private static final String ID = "system";

  // Null without root.
  private ContainerLab lab;
  private Namespace namespace;

  @BeforeEach
  void start() throws Exception {
    lab = new ContainerLab();
    namespace = Namespace.create(lab.directory.resolve("network"));
    var link = "ip link set lo up; ip link add eth0 up type veth; ip a add 10.9.9.1/24 dev eth0";
    run("nsenter", "--net=" + namespace.file(), "sh", "-ec", link);
  }

  @AfterEach
  void stop() throws Exception {
    if (lab != null) {
      lab.runtime().remove(ID);
      namespace.delete();
      lab.close();
    }
  }

  private static void run(String... command) throws Exception {
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    var said = process.inputReader().readAllAsString();
    assertThat(process.waitFor()).as(said).isZero();
  }

  /// With a secret, a memory limit, and the network configuration of a former LXC host.
  private RunningTask boot(Path system) throws Exception {
    var files = lab.directory.resolve("lxc");
    Files.writeString(
        Files.createDirectories(files.resolve("etc/network")).resolve("interfaces"),
        "auto eth0\niface eth0 inet dhcp\n");
    var image = lab.registry.push("debian", "12", Map.of(), List.of(system, lab.pack(files, "l")));
    var spec = ContainerSpec.newBuilder().setImage(image).setSystem(true).build();
    var secret = Files.writeString(lab.directory.resolve("secret"), "sesame");
    return lab.run(
        TaskSpec.of(ID, List.of())
            .withContainer(ContainerOptions.of(spec))
            .withLimits(new CgroupLimits(0, 256L << 20, 0)),
        new StartResources(
            Map.of(),
            ByteString.EMPTY,
            new StartResources.Network(namespace.file(), List.of(), List.of("10.9.9.1")),
            List.of(new StartResources.Bind(secret, "/run/secrets/word", true))));
  }

  private String exec(String script) throws Exception {
    return lab.runtime().exec(ID, List.of("sh", "-c", script), ContainerLab.LIMIT).output();
  }

  @Test
  void systemdBootsWithinItsLimitsAndPowersOff() throws Exception {
    var task = boot(Layers.debian("systemd", "systemd-sysv"));
    ContainerLab.await(() -> exec("systemctl is-system-running").matches("running|degraded"));

    assertThat(exec("systemctl --failed --no-legend")).isEmpty();
    assertThat(exec("cat /run/secrets/word")).isEqualTo("sesame");
    assertThat(exec("ip -o -4 address show eth0")).contains("10.9.9.1/24");
    assertThat(exec("cat /proc/1/cgroup")).contains(":/init.scope").doesNotContain("skein");
    assertThat(exec("grep CapBnd /proc/1/status")).endsWith("a84425fb");
    assertThat(lab.runtime().usage(ID).processes()).isGreaterThan(1);
    exec("cd /sys/fs/cgroup; echo max >memory.max; echo -1 >memory/memory.memsw.limit_in_bytes");
    exec("echo -1 >/sys/fs/cgroup/memory/memory.limit_in_bytes");
    var limit =
        SystemContainer.Layout.ofNode() == SystemContainer.Layout.UNIFIED
            ? "/sys/fs/cgroup%s/memory.max"
            : "/sys/fs/cgroup/memory%s/memory.limit_in_bytes";
    assertThat(Path.of(limit.formatted(lab.runtime().cgroup(ID)))).hasContent("268435456");

    var _ = lab.runtime().stop(ID, null, ContainerLab.LIMIT);
    assertThat(ContainerLab.exitOf(task).code()).isZero();
    assertThat(String.join("\n", lab.lines(ID)))
        .contains("Welcome to Debian", "Reached target multi-user.target", "Stopped target")
        .doesNotContain("\033[0;");
    lab.runtime().remove(ID);
    assertThat(Path.of("/sys/fs/cgroup/systemd" + lab.runtime().cgroup(ID))).doesNotExist();
  }

  @ParameterizedTest
  @CsvSource({"poweroff,0", "reboot,129"})
  void aPowerOffIsASuccessAndARebootIsNone(String command, int code) throws Exception {
    var task = boot(Layers.debian("systemd", "systemd-sysv"));
    ContainerLab.await(() -> exec("systemctl is-system-running").matches("running|degraded"));

    exec("systemctl " + command);
    assertThat(ContainerLab.exitOf(task).code()).isEqualTo(code);
  }

  @Test
  void sysvinitBootsAndShutsDown() throws Exception {
    var task = boot(Layers.debian("sysvinit", "sysvinit-core"));
    ContainerLab.await(() -> exec("runlevel").equals("N 2"));

    var _ = lab.runtime().stop(ID, null, ContainerLab.LIMIT);
    // The kernel reports a reboot as SIGHUP.
    assertThat(ContainerLab.exitOf(task).code()).isEqualTo(129);
    assertThat(String.join("\n", lab.lines(ID))).contains("Will now restart");
  }
}
