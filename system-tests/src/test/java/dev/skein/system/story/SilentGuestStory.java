package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.format.Json;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.Guest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Imported servers that nothing reaches, and one that its owner powers off.
abstract class SilentGuestStory extends ContainerLabStory {
  private static final Duration BOOT = Duration.ofMinutes(3);
  private static final String STATIC = "sends from 192.168.77.50 instead of its address";

  /// Makes a copy of the small guest in which a static address takes the place of DHCP.
  private static final String MAKE_STATIC =
      """
      cd "$1" && qemu-img convert -O raw "$2" static.raw && mkdir -p patch/etc
      printf '#!/bin/sh\\nip link set eth0 up\\nip addr add 192.168.77.50/24 dev eth0\\nkill -9 $PPID\\n' >patch/etc/dhcp
      chmod +x patch/etc/dhcp
      mcopy -i static.raw@@1M ::cloud.rd cloud.rd
      (cd patch && echo etc/dhcp | busybox cpio -o -H newc) >>cloud.rd
      mcopy -o -i static.raw@@1M cloud.rd ::
      """;

  @TempDir static Path directory;

  /// Imports a disk, and runs the command that the import prints. Returns its warnings.
  private static String importAndRun(Path disk, String name, String flags) {
    var host = "unix://" + lab.node("m1").socket();
    var imported =
        new Cli(host, directory.toString(), Map.of("PATH", System.getenv("PATH")))
            .run("image", "import", "--format", "raw", disk.toString(), name + ":1");
    assertThat(imported.code()).as(imported.err()).isZero();
    var printed =
        (imported.out() + imported.err()).replaceAll("(?s).*Run it with: skein ([^\n]*).*", "$1");
    var created = manager.run(words(printed.replace("--vm", "--vm " + flags)));
    assertThat(created.code()).as(created.err()).isZero();
    return created.err();
  }

  private static String problems() {
    return skein("alert ls --format ?", "{{.ID}} {{.Condition}} {{.Cause}} {{.Repair}}");
  }

  private static void awaitProblem(String service, String text) throws Exception {
    var pattern = "guest-silent/%s failing .*\\Q%s\\E".formatted(service, text);
    Await.until(text, BOOT, () -> assertThat(problems()).containsPattern(pattern));
  }

  private static void awaitNoProblem(String service) throws Exception {
    Await.until(
        service + " has no problem",
        BOOT,
        () -> assertThat(problems()).doesNotContain("/" + service + " "));
  }

  /// Runs the last command that the problem's repair quotes and that begins with these words.
  private static void repair(String service, String begin, String... replaced) {
    var line = "(?s).*guest-silent/%s [^\n]*?\"skein (%s[^\"]*)\".*".formatted(service, begin);
    var command = problems().replaceAll(line, "$1");
    for (var i = 0; i < replaced.length; i += 2) {
      command = command.replace(replaced[i], replaced[i + 1]);
    }
    skein(command);
  }

  private static String ps(String service, String format) {
    return skein("service ps --no-trunc -f desired-state=running --format ? ?", format, service);
  }

  @Test
  @Order(1)
  void aBiosFindsNothingToBoot() throws Exception {
    var blank = Files.write(directory.resolve("blank.raw"), new byte[1 << 20]);

    var warnings =
        importAndRun(blank, "blank", "--memory 256m --stop-grace-period 1s --update-monitor 1s");

    var cause = "found nothing to boot, and stopped at 'No bootable device'";
    assertThat(warnings).contains(cause, "skein service update --firmware uefi blank");
    awaitProblem("blank", cause);
    assertThat(problems()).doesNotContain("replicas-failing");
    assertThat(ps("blank", "{{.Error}}")).contains(cause);
    assertThat(manager.run(words("service explain blank")).out()).contains("not as desired", cause);
    assertThat(manager.run(words("doctor")).out()).contains(cause);
  }

  @Test
  @Order(2)
  @ReleaseOnly(cheaper = "BootMessagesTest")
  void neitherDoesUefi() throws Exception {
    repair("blank", "service update --firmware");
    awaitProblem("blank", "stopped at 'Shell>'");
    skein("service rm blank");
    awaitNoProblem("blank");
  }

  @Test
  @Order(3)
  @ReleaseOnly(cheaper = {"CardEvidenceTest", "GuestProblemsTest"})
  void aStaticAddressIsAProblemOnEveryNodeUntilTheGuestUsesItsOwn() throws Exception {
    var small = Guest.SMALL.disk().toString();
    Command.run(List.of("sh", "-ec", MAKE_STATIC, "sh", directory.toString(), small), Map.of())
        .ok();

    importAndRun(directory.resolve("static.raw"), "old", "--memory 128m -p 8010:80 -d");

    awaitProblem("old", STATIC + " 192.0.0.2");
    assertThat(skein("service ps old")).contains("GUEST ADDRESSES", "192.168.77.50");
    skein("task migrate old");
    assertThat(problems()).contains(STATIC);
    skein("exec old ip addr add 192.0.0.2/29 dev eth0");
    awaitNoProblem("old");
    assertThat(skein("service explain old")).contains("is as desired").doesNotContain("booting");
  }

  @Test
  @Order(4)
  @ReleaseOnly(cheaper = "CardEvidenceTest")
  void theNextDaemonKnowsThatTheGuestWorksAndLooksAgainAfterItsReboot() throws Exception {
    var node = lab.node(ps("old", "{{.Node}}"));
    node.kill();
    node.start();
    Await.soon("the guest is adopted", () -> skein("exec old sync"));
    assertThat(ps("old", "{{.Error}}")).isEmpty();
    assertThat(skein("service explain old")).doesNotContain("booting");
    awaitNoProblem("old");

    skein("exec old sh -c ?", "(sleep 1; reboot -f) >/dev/null 2>&1 &");

    awaitProblem("old", STATIC);
  }

  @Test
  @Order(5)
  @ReleaseOnly(cheaper = "GuestProblemsTest")
  void aServerStaysOffAfterItsPowerOffButNotAfterACrash() throws Exception {
    var first = ps("old", "{{.ID}}");
    skein("exec old sh -c ?", "(sleep 1; poweroff -f) >/dev/null 2>&1 &");
    Await.soon(
        "it is off", () -> assertThat(ps("old", "{{.CurrentState}}")).startsWith("Complete"));
    for (var node : lab.nodes()) {
      node.kill();
      node.start();
    }

    var start = "has powered off: start it with 'skein service start old'";
    Await.soon(start, () -> assertThat(skein("service explain old")).contains(start));
    assertThat(manager.run(words("service ps old")).err()).contains(start);
    assertThat(ps("old", "{{.ID}}")).isEqualTo(first);
    awaitNoProblem("old");

    assertThat(skein("service start old")).contains(STATIC);
    var second = ps("old", "{{.ID}}");
    assertThat(second).isNotEqualTo(first);
    var pid = Json.number(lab.object("/tasks/" + second), "Status.ContainerStatus.PID", -1);
    ProcessHandle.of(pid).orElseThrow().destroy();
    Await.soon("it is replaced", () -> assertThat(ps("old", "{{.ID}}")).isNotIn("", second));
  }

  @Test
  @Order(6)
  @ReleaseOnly(cheaper = {"CardEvidenceTest", "GuestProblemsTest"})
  void theRepairPutsTheStaticAddressOnTheLan() throws Exception {
    awaitProblem("old", STATIC);
    repair("old", "network create", "INTERFACE lan", "eth0 old-lan");
    repair("old", "service update --network-add", " lan", " old-lan --publish-rm 80");

    Await.until(
        "the new guest uses its address",
        BOOT,
        () -> assertThat(ps("old", "{{.GuestAddresses}} {{.Error}}")).isEqualTo("192.168.77.50"));
    awaitNoProblem("old");
    lab.outside().ip(List.of("address add 192.168.77.1/24 dev " + outsideLink()));
    try {
      var url = "http://192.168.77.50/boot-id";
      assertThat(lab.outside().run("curl", "-sSf", "--noproxy", "*", "-m", "30", url)).isNotBlank();
    } finally {
      lab.outside().ip(List.of("address delete 192.168.77.1/24 dev " + outsideLink()));
    }
    skein("service rm old");
    Await.soon("the network is free", () -> skein("network rm old-lan"));
  }

  /// The link by which the world outside reaches the nodes.
  private static String outsideLink() throws Exception {
    var route = lab.outside().run("ip", "route", "get", lab.node("m1").address());
    return route.replaceAll("(?s).* dev (\\S+).*", "$1");
  }
}
