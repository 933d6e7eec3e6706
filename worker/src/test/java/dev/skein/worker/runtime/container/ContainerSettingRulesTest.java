package dev.skein.worker.runtime.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.sandbox.Layers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;

/// A container's settings, as its program sees them on a real containerd.
@Tag("root")
class ContainerSettingRulesTest {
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

  private static List<String> output(String settings, String script) throws Exception {
    return lab.output(lab.image, settings, script);
  }

  @Test
  void capabilitiesAreDockersUnlessChanged() throws Exception {
    var script = "awk '/CapEff|NoNewPrivs/ {print $2}' /proc/self/status";
    assertThat(output("", script)).containsExactly("00000000a80425fb", "0");
    assertThat(output("capability_add: 'net_admin' capability_drop: 'CHOWN'", script))
        .containsExactly("00000000a80435fa", "0");
    assertThat(
            output(
                "capability_add: 'KILL' capability_drop: 'ALL' privileges {no_new_privileges:"
                    + " true}",
                script))
        .containsExactly("0000000000000020", "1");
  }

  @Test
  void seccompForbidsDangerousCallsUnlessACapabilityOrTheServiceAllowsThem() throws Exception {
    // Without options, the kernel lets everybody make this call.
    var script = "unshare true 2>/dev/null; echo $?";
    assertThat(output("", script)).containsExactly("1");
    assertThat(output("capability_add: 'SYS_ADMIN'", script)).containsExactly("0");
    assertThat(output("privileges {seccomp {mode: 'unconfined'}}", script)).containsExactly("0");

    var custom =
        """
        privileges {seccomp {mode: 'custom' profile: '{"defaultAction": "SCMP_ACT_ALLOW",'
          '"syscalls": [{"name": "unshare", "action": "SCMP_ACT_ERRNO", "errnoRet": 28}]}'}}
        """;
    assertThat(output(custom, "unshare true")).singleElement().asString().contains("No space left");
    assertThatThrownBy(() -> output("privileges {seccomp {mode: 'custom' profile: '[1'}}", "true"))
        .hasMessageContaining("the seccomp profile is not JSON");
  }

  /// Mounts `/socket CALL FAMILY...`, which says for each family whether seccomp denies the call.
  private String mountSocketProbe() throws Exception {
    var source =
        Files.writeString(
            lab.directory.resolve("socket.c"),
            """
            #include <errno.h>
            #include <stdio.h>
            #include <stdlib.h>
            #include <string.h>
            #include <sys/syscall.h>
            #include <unistd.h>
            static int words[3];
            static long call32(long number, long first, long second) {
            #ifdef __x86_64__
              __asm__ volatile("int $0x80" : "+a"(number) : "b"(first), "c"(second), "d"(0)
                  : "r8", "r9", "r10", "r11", "memory");
            #endif
              errno = -(int) number;
              return (int) number;
            }
            int main(int count, char **given) {
              for (int i = 2; i < count; i++) {
                long family = atol(given[i]);
                words[0] = family;
                words[1] = 5;
                long result =
                    !strcmp(given[1], "socket") ? syscall(SYS_socket, family, 5, 0)
                    : !strcmp(given[1], "socketpair") ? syscall(SYS_socketpair, family, 5, 0, words)
                    : !strcmp(given[1], "socket32") ? call32(359, family, 5)
                    : call32(102, 1, (long) words);
                puts(result < 0 && errno == EPERM ? "denied" : "allowed");
              }
            }
            """);
    var program = lab.directory.resolve("socket").toString();
    var compiler =
        new ProcessBuilder("musl-gcc", "-static", "-no-pie", "-o", program, source.toString());
    assertThat(compiler.inheritIO().start().waitFor()).isZero();
    return "mounts {source: '%s' target: '/socket'}".formatted(program);
  }

  @Test
  void seccompForbidsDangerousAndObsoleteSocketFamilies() throws Exception {
    var mount = mountSocketProbe();

    // The kernel ignores the upper half of a family's 64 bits.
    var forbidden = "3 4 5 6 11 12 19 20 23 25 34 37 38 40 " + ((1L << 32) + 1);
    assertThat(output(mount, "/socket socket " + forbidden)).hasSize(15).containsOnly("denied");
    assertThat(output(mount, "/socket socket 1 2 10 16 17 39 41 45"))
        .hasSize(8)
        .containsOnly("allowed");
    assertThat(output(mount, "/socket socketpair 1 2 3 38 40"))
        .containsExactly("allowed", "denied", "denied", "denied", "denied");
  }

  /// The C libraries of 32-bit x86 open every socket with `socketcall`.
  @Test
  @EnabledOnOs(architectures = "amd64")
  void programsOf32BitsHaveANetworkAndTheSameRulesForDirectCalls() throws Exception {
    var script = "/socket socketcall 1 2; /socket socket32 2 3 38 40";

    assertThat(output(mountSocketProbe(), script))
        .containsExactly("allowed", "allowed", "allowed", "denied", "denied", "denied");
  }

  @Test
  void aMemoryLimitCoversSwapOnlyWhereTheKernelCountsIt() throws Exception {
    var task =
        ContainerLab.task("swap", lab.image, "true").withLimits(new CgroupLimits(0, 16 << 20, 0));
    var user = new ContainerUser(0, 0, Set.of());
    assertThat(OciSpec.of(task, null, user, "/", true).toString())
        .contains("\"memory\":{\"limit\":16777216,\"swap\":16777216}");
    assertThat(OciSpec.of(task, null, user, "/", false).toString())
        .contains("\"memory\":{\"limit\":16777216}");
  }

  @Test
  void initLimitsSysctlsAndDevicesReachTheProgram() throws Exception {
    var settings =
        """
        init: true read_only: true oom_score_adj: 1000 umask: 027
        ulimits {name: 'nofile' soft: 123 hard: 456}
        sysctls {key: 'kernel.msgmax' value: '4321'}
        devices {path_on_host: '/dev/zero' path_in_container: '/dev/nought'}
        """;
    var script =
        "cat /proc/1/comm /proc/self/oom_score_adj /proc/sys/kernel/msgmax; ulimit -n; umask; stat"
            + " -c %t:%T /dev/nought; touch /x 2>&1";
    assertThat(output(settings, script))
        .containsExactly(
            "docker-init",
            "1000",
            "4321",
            "123",
            "0027",
            "1:5",
            "touch: /x: Read-only file system");
    assertThatThrownBy(() -> output("devices {path_on_host: '/etc'}", "true"))
        .hasMessage("/etc is no device on this node");
  }

  @Test
  void privilegesNeedTheNodesConsentAndLiftEveryConfinement() throws Exception {
    lab.runtime().allowPrivileged(false);
    assertThatThrownBy(() -> output("privileged: true", "true"))
        .hasMessageContaining("allow-privileged");
    assertThatThrownBy(() -> output("host_pid: true", "true"))
        .hasMessageContaining("allow-privileged");
    lab.runtime().allowPrivileged(true);
    var own = Files.readAllLines(Path.of("/proc/self/status"));
    var script =
        "grep CapBnd /proc/self/status; unshare true && echo unfiltered; grep -c ' /proc/'"
            + " /proc/mounts; grep -o ' /sys sysfs r.' /proc/mounts; grep -o size=8192k"
            + " /proc/mounts; ls /dev | wc -l";
    var lines = output("privileged: true shm_size: 8388608", script);
    assertThat(own).contains(lines.getFirst());
    assertThat(lines).containsSequence("unfiltered", "0", " /sys sysfs rw", "size=8192k");
    assertThat(Integer.parseInt(lines.getLast()))
        .isGreaterThan(Integer.parseInt(output("", "ls /dev | wc -l").getFirst()));
  }

  @Test
  void inTheNodesProcessNamespaceAllProcessesEndWithTheTask() throws Exception {
    lab.runtime().allowPrivileged(true);
    var task =
        lab.run(
            ContainerLab.script(
                "seeing",
                lab.image,
                "host_pid: true",
                "trap 'exit 7' TERM; sleep 1000 & echo $!; wait"));
    ContainerLab.await(() -> !lab.lines("seeing").isEmpty());
    var child = ProcessHandle.of(Long.parseLong(lab.lines("seeing").getFirst())).orElseThrow();
    assertThat(child.parent().orElseThrow().pid()).isEqualTo(task.pid());
    var seen =
        lab.runtime()
            .exec(
                "seeing",
                List.of("cat", "/proc/" + ProcessHandle.current().pid() + "/comm"),
                ContainerLab.LIMIT);
    assertThat(seen.output()).isEqualTo("java");
    assertThat(lab.runtime().stop("seeing", null, ContainerLab.LIMIT).get().code()).isEqualTo(7);
    ContainerLab.await(() -> !child.isAlive());
    lab.runtime().remove("seeing");
  }

  @Test
  void aHealthCheckHasTheContainersUmask() throws Exception {
    lab.run(ContainerLab.script("masked", lab.image, "umask: 077", "exec sleep 1000"));
    var seen = lab.runtime().exec("masked", List.of("sh", "-c", "umask"), ContainerLab.LIMIT);
    assertThat(seen.output()).isEqualTo("0077");
    lab.runtime().stop("masked", null, Duration.ZERO).get();
    lab.runtime().remove("masked");
  }

  @Test
  void aUlimitAboveTheNodesMaximumIsCutWithAWarning() throws Exception {
    var settings = "ulimits {name: 'nofile' soft: 123 hard: -1}";
    lab.run(ContainerLab.script("cut", lab.image, settings, "ulimit -Hn; sleep 1000"));
    ContainerLab.await(() -> lab.lines("cut").size() == 2);

    var lines = lab.lines("cut").stream().sorted().toList();
    var warning = "ulimit nofile=123:-1 was cut to " + lines.getFirst() + ",";
    assertThat(lines.getLast()).startsWith("skein: " + warning);
    assertThat(lab.runtime().warnings().get("cut")).singleElement().asString().startsWith(warning);
    lab.runtime().remove("cut");
  }

  @Test
  void theLimitOfOpenFilesDoesNotDependOnContainerd() throws Exception {
    var most = output("ulimits {name: 'nofile' soft: -1 hard: -1}", "ulimit -Hn");
    var limit = Math.min(1_048_576, Long.parseLong(Collections.min(most)));
    var script = "echo $(ulimit -Sn):$(ulimit -Hn)";

    assertThat(output("", script)).containsExactly(limit + ":" + limit);
    assertThat(output("ulimits {name: 'core'}", script)).containsExactly(limit + ":" + limit);
  }

  @Test
  void theStreamsOpenByNameAfterAChangeOfUser() throws Exception {
    var script = "su web -c 'echo out >/dev/stdout; echo err >/dev/stderr; %s'";
    assertThat(output("open_stdin: true", script.formatted("true </dev/stdin")))
        .containsExactlyInAnyOrder("out", "err");
    assertThat(output("tty: true", script.formatted("true")))
        .map(String::strip)
        .containsExactly("out", "err");
  }

  @Test
  void hostsAndDnsOptionsAreInEtc() throws Exception {
    var settings =
        """
        hosts: '10.1.2.3 db alias' hosts: 'host-gateway node'
        dns_config {nameservers: '10.0.0.53' search: 'a.test' search: 'b.test' options: 'ndots:2'}
        """;
    var lines = output(settings, "cat /etc/hosts /etc/resolv.conf");
    assertThat(lines)
        .contains("10.1.2.3 db alias", "127.0.0.1 node", "search a.test b.test", "options ndots:2");
    assertThat(lines)
        .filteredOn(line -> line.startsWith("nameserver"))
        .containsExactly("nameserver 10.0.0.53");
  }

  @Test
  void aBareNameUnsetsTheImagesVariable() throws Exception {
    var image =
        lab.registry.push(
            "variables", "1", Map.of("Env", List.of("A=1", "B=2")), List.of(lab.layer));
    assertThat(lab.output(image, "env: 'A'", "echo ${A-unset} $B")).containsExactly("unset 2");
  }

  @Test
  void aTerminalAndAnOpenInputKeepAReaderWaiting() throws Exception {
    var script = "test -t 1; echo $? $TERM; timeout 1 cat; echo cat $?";
    assertThat(output("tty: true open_stdin: true", script))
        .map(String::strip)
        .contains("0 xterm", "cat 143");
    assertThat(output("open_stdin: true", script)).contains("1", "cat 143");
  }

  @Test
  void theImagesHealthCheckFillsWhatTheServiceLeavesOutAlsoForTheNextDaemon() throws Exception {
    var check = Map.of("Test", List.of("CMD", "true"), "Interval", 2_000_000_000L, "Retries", 7);
    var image = lab.registry.push("checked", "1", Map.of("Healthcheck", check), List.of(lab.layer));
    lab.run(ContainerLab.script("checked", image, "healthcheck {retries: 2}", "sleep 1000"));
    lab.withoutRuntime(() -> {});

    var adopted = Objects.requireNonNull(lab.runtime().adopt().get("checked"));

    var merged = OciSpec.container(adopted.spec()).getHealthcheck();
    assertThat(merged.getTestList()).containsExactly("CMD", "true");
    assertThat(merged.getInterval().getSeconds()).isEqualTo(2);
    assertThat(merged.getRetries()).isEqualTo(2);
  }

  @Test
  void logOptionsBoundTheLog() throws Exception {
    var task = ContainerLab.script("talker", lab.image, "", "seq 200000; sleep 1000");
    var driver =
        DriverConfig.newBuilder().putOptions("max-size", "100k").putOptions("max-file", "2");
    lab.run(task.withContainer(new ContainerOptions(OciSpec.container(task), driver.build())));

    lab.awaitLine("talker", "200000");
    ContainerLab.await(() -> lab.lines("talker").size() < 30_000);
  }

  @Test
  void anImageMayLinkItsUsersAndUndoItsEntrypoint() throws Exception {
    var files = lab.directory.resolve("nix");
    Files.writeString(
        Files.createDirectories(files.resolve("store")).resolve("users"), "app:x:70:71::/store:\n");
    Files.createSymbolicLink(
        Files.createDirectory(files.resolve("etc")).resolve("passwd"), Path.of("/store/users"));
    var image =
        lab.registry.push(
            "nix",
            "1",
            Map.of("User", "app", "Entrypoint", List.of(""), "WorkingDir", "tmp"),
            List.of(lab.layer, Layers.pack(files)));
    // nginx, too, opens its output by name.
    assertThat(lab.output(image, "", "echo $(id -u) $(id -g) $HOME $PWD >/dev/stdout"))
        .containsExactly("70 71 /store /tmp");
  }

  @Test
  void aDirectoryStandsForItsDevices() throws Exception {
    assertThat(
            output(
                "devices {path_on_host: '/dev/pts' path_in_container: '/dev/all'}",
                "stat -c %t:%T /dev/all/ptmx"))
        .containsExactly("5:2");
  }
}
