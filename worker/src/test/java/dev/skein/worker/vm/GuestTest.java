package dev.skein.worker.vm;

import static dev.skein.worker.vm.VmLab.task;
import static dev.skein.worker.vm.VmLab.volume;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.google.protobuf.ByteString;
import dev.skein.host.net.Namespace;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.GuestCard;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.runtime.CommandsForbidden;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.sandbox.Guest;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The seed, the guest agent and the consoles, with real guests.
@Tag("root")
@ReleaseOnly(
    cheaper = {
      "GuestAccessTest",
      "VmStory#itIsATaskLikeAnyOther",
      "VmStory#theConsoleTakesCommands"
    })
class GuestTest {
  private static final String AWKWARD = "é \"a\" 'b' $HOME `id` \\\nend";
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private VmLab lab;

  @BeforeEach
  void open() throws Exception {
    lab = new VmLab();
  }

  @AfterEach
  void close() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  private String image(Guest guest) throws IOException {
    var all = lab.containers;
    return guest.push(new Sandbox(all.directory, all.registry, all.image, all.directory));
  }

  private StartResources.Bind file(String target, String content) throws IOException {
    var file = Files.writeString(Files.createTempFile(lab.containers.directory, "", ""), content);
    Files.setAttribute(file, "unix:mode", 0440);
    Files.setAttribute(file, "unix:uid", 1000);
    Files.setAttribute(file, "unix:gid", 7);
    return new StartResources.Bind(file, target, true);
  }

  private String sh(String script) throws Exception {
    var ended = lab.runtime().exec("g", List.of("sh", "-c", script), LIMIT);
    assertThat(ended.code()).as(ended.output()).isZero();
    return ended.output();
  }

  private static String read(ExecProcess.Output output, String wanted) throws Exception {
    var bytes = ByteString.EMPTY;
    while (!bytes.toString(UTF_8).contains(wanted)) {
      bytes = bytes.concat(Objects.requireNonNull(output.read(), bytes.toString(UTF_8)));
    }
    return bytes.toString(UTF_8);
  }

  private void awaitAgent() throws Exception {
    ContainerLab.await(() -> {
      try {
        return sh("true").isEmpty();
      } catch (RuntimeRejection notYet) {
        return false;
      }
    });
  }

  @Test
  @Timeout(300)
  void aGuestGetsItsSeedAndTakesCommandsAndViewers() throws Exception {
    // More files than one sector of the seed's directory lists.
    var files = new ArrayList<StartResources.Bind>();
    for (var i = 0; i < 28; i++) {
      files.add(file("/run/secrets/" + i, "x".repeat(i * 100)));
    }
    files.add(file("/etc/new/" + AWKWARD, "config"));
    var spec =
        task("g", image(Guest.SMALL), "memory_bytes: 134217728", "hostname: 'erp' env: 'B=b'");
    lab.fetch(spec).prepare(spec).start(StartResources.of(null).and(Map.of("A", AWKWARD), files));
    assertThatThrownBy(() -> sh("true")).hasMessageContaining("no guest agent runs");
    awaitAgent();

    assertThat(sh(". /run/skein/env; hostname; echo \"$A\"")).isEqualTo("erp\n" + AWKWARD);
    assertThat(sh(". /run/skein/env; cat \"/etc/new/$A\"; stat -c ' %u:%g %a %s' /run/secrets/27"))
        .isEqualTo("config 1000:7 440 2700");
    commandsRun();
    lab.restart();
    assertThat(sh("echo $B")).isEqualTo("b");

    try (var screen = lab.runtime().console("g", Console.CONSOLE_SCREEN);
        var one = lab.runtime().console("g", Console.CONSOLE_SERIAL);
        var two = lab.runtime().console("g", Console.CONSOLE_SERIAL)) {
      read(screen.outputs().getFirst(), "RFB 003.008\n");
      read(one.outputs().getFirst(), "guest: ready");
      one.write(ByteString.copyFromUtf8("echo $((6 * 7))x\n"));
      read(two.outputs().getFirst(), "42x");
      assertThat(lab.runtime().stop("g", null, LIMIT).get().code()).isZero();
      read(two.outputs().getFirst(), "guest: power button");
    }
    assertThatThrownBy(() -> sh("true")).hasMessageContaining("does not run");
  }

  @ParameterizedTest
  @ValueSource(strings = {"guest-exec", "guest-exec-status"})
  @Timeout(300)
  void anAgentThatForbidsCommandsIsNamedWithItsRepair(String blocked) throws Exception {
    var spec = task("g", image(Guest.SMALL), "memory_bytes: 134217728", "");
    var given = StartResources.of(null).and(Map.of("GUEST_AGENT", "no"), List.of());
    lab.fetch(spec).prepare(spec).start(given);
    lab.awaitLine("g", "guest: ready");
    try (var console = lab.runtime().console("g", Console.CONSOLE_SERIAL)) {
      var start = "qemu-ga -p /dev/$(ls /sys/class/virtio-ports) -t /run -b " + blocked + "\n";
      console.write(ByteString.copyFromUtf8(start));
      ContainerLab.await(() -> catchThrowable(() -> sh("true")) instanceof CommandsForbidden);
    }

    var config = ExecConfig.newBuilder().addCmd("true");
    try (var command =
        lab.runtime().exec(ExecRun.newBuilder().setTarget("g").setConfig(config).build())) {
      assertThat(command.await()).isEqualTo(126);
      read(command.outputs().getLast(), "allow guest-exec and guest-exec-status");
    }
  }

  private void commandsRun() throws Exception {
    var config =
        ExecConfig.newBuilder()
            .addAllCmd(List.of("sh", "-c", "cat; seq 20000; echo $B$C >&2; exit 3"))
            .addEnv("C=c")
            .setAttachStdin(true);
    try (var command =
        lab.runtime().exec(ExecRun.newBuilder().setTarget("g").setConfig(config).build())) {
      command.write(ByteString.copyFromUtf8("input\n"));
      command.endInput();
      assertThat(command.await()).isEqualTo(3);
      assertThat(read(command.outputs().getFirst(), "20000\n")).startsWith("input\n1\n");
      read(command.outputs().getLast(), "bc\n");
    }
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var answers =
          threads.invokeAll(
              IntStream.range(0, 4)
                  .<Callable<String>>mapToObj(i -> () -> sh("echo " + i))
                  .toList());
      assertThat(answers).map(answer -> answer.get()).containsExactly("0", "1", "2", "3");
    }
    var missing = lab.runtime().exec("g", List.of("nonsense"), LIMIT);
    assertThat(missing.code()).isEqualTo(126);
    assertThat(missing.output()).contains("nonsense");
    assertThat(lab.runtime().exec("g", List.of("sleep", "999"), Duration.ofSeconds(1)).timedOut())
        .isTrue();
    sh("while pidof sleep >/dev/null; do usleep 100000; done");
  }

  @Test
  @Timeout(3600)
  void cloudInitSetsUpDebianOnceAndKeepsItCurrentOnAKeptDisk() throws Exception {
    var image = image(Guest.DEBIAN);
    var namespace = Namespace.create(lab.containers.directory.resolve("net"));
    Process dhcp = null;
    try {
      namespace.ip(
          List.of(
              "tuntap add tap0 mode tap vnet_hdr group " + Vms.TAP_GROUP,
              "address add 10.9.0.1/24 dev tap0",
              "link set tap0 up"));
      dhcp =
          new ProcessBuilder(
                  "nsenter",
                  "--net=" + namespace.file(),
                  "dnsmasq",
                  "--no-daemon",
                  "--conf-file=/dev/null",
                  "--port=0",
                  "--leasefile-ro",
                  "--quiet-dhcp",
                  "--dhcp-range=10.9.0.2,10.9.0.9")
              .start();
      assertThat(boot(image, namespace.file(), 1)).isEqualTo(boot(image, namespace.file(), 2));
    } finally {
      if (dhcp != null) {
        dhcp.destroyForcibly().waitFor();
      }
      namespace.delete();
    }
  }

  /// Returns the guest's host key.
  private String boot(String image, Path namespace, int round) throws Exception {
    var key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + Integer.toString(round).repeat(43);
    var secret = "the secret of round " + round;
    var hardware =
        """
        memory_bytes: 536870912 ssh_keys: '%s me'
        user_data: '#cloud-config\\nlocale: "false"\\nresize_rootfs: false\\nssh_genkeytypes: [ed25519]\\n'
          'runcmd: [echo once >>/count]\\nbootcmd: [echo boot >>/count]\\n'
        """
            .formatted(key);
    var settings = "hostname: 'erp%d' %s".formatted(round, volume("root", "/", 0));
    var spec = task("g", image, hardware, settings);
    var card =
        GuestCard.newBuilder()
            .setTap("tap0")
            .setMac("02:00:00:00:00:01")
            .setMtu(1400)
            .addAddresses("fd00::%d/128".formatted(round))
            .addIpv6Routes("fd00::/64");
    var network =
        new StartResources.Network(namespace, List.of(), List.of(), List.of(card.build()));
    var files = List.of(file("/run/secrets/s", secret), file("/etc/app/s", secret));
    lab.fetch(spec)
        .prepare(spec)
        .start(StartResources.of(network).and(Map.of("A", AWKWARD + round), files));
    try (var serial = lab.runtime().console("g", Console.CONSOLE_SERIAL)) {
      assertThat(read(serial.outputs().getFirst(), "Datasource DataSourceNoCloud"))
          .doesNotContain("WARNING");
    }
    awaitAgent();

    assertThat(sh("hostname")).isEqualTo("erp" + round);
    assertThat(sh("cat /home/debian/.ssh/authorized_keys")).isEqualTo(key + " me");
    assertThat(sh("systemd-run -qP -p EnvironmentFile=/run/skein/env printenv A"))
        .isEqualTo(AWKWARD + round);
    assertThat(sh("cat /run/secrets/s /etc/app/s; stat -c ' %u:%g %a' /etc/app/s"))
        .isEqualTo(secret + secret + " 1000:7 440");
    assertThat(sh("ip address show eth0"))
        .contains("mtu 1400", "inet 10.9.0.")
        .containsOnlyOnce("fd00::")
        .contains("fd00::" + round);
    assertThat(sh("cat /count")).isEqualTo(round == 1 ? "boot\nonce" : "boot\nonce\nboot");
    var hostKey = sh("cat /etc/ssh/ssh_host_ed25519_key.pub");

    assertThat(lab.runtime().stop("g", null, Duration.ofMinutes(5)).get().code()).isZero();
    lab.runtime().remove("g");
    var volume = lab.containers.runtime().volumes().get("root").getMountpoint();
    var layer = new String(Files.readAllBytes(Path.of(volume, "disk0.qcow2")), UTF_8);
    assertThat(layer.contains("erp" + round)).isTrue();
    assertThat(layer.contains(secret)).isFalse();
    return hostKey;
  }
}
