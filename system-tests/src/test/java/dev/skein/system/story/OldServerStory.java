package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Ova;
import dev.skein.worker.sandbox.Guest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A Debian server from VMware moves in as it is, and out again. The story changes none of its
/// settings, and speaks to it only as another host of the LAN.
abstract class OldServerStory extends ContainerLabStory {
  private static final Duration BOOT = Duration.ofMinutes(10);
  private static final String ADDRESS = "10.77.0.200";
  private static final String MAC = "00:50:56:9a:12:34";
  private static final String UUID = "564d1a2b-3c4d-5e6f-7081-92a3b4c5d6e7";

  private static final String CARD =
      """
      <rasd:Address>%s</rasd:Address>
      <rasd:ResourceSubType>VmxNet3</rasd:ResourceSubType>
      <vmw:Config ovf:required="false" vmw:key="slotInfo.pciSlotNumber" vmw:value="192"/>
      """
          .formatted(MAC);

  private static final String SYSTEM =
      """
      <System><VirtualSystemType>vmx-19</VirtualSystemType></System>
      <vmw:Config ovf:required="false" vmw:key="uuid" vmw:value="%s"/>
      </VirtualHardwareSection>
      """
          .formatted(UUID);

  private static final String IDENTIFY =
      "echo $(hostname) $(findmnt -no SOURCE /)"
          + " $(cat /sys/class/net/ens192/address /sys/class/dmi/id/product_uuid)";

  /// As on VMware, the guest reads the UUID's first three fields in the reverse order.
  private static final String IDENTITY =
      "ledger /dev/sda2 %s 2b1a4d56-4d3c-6f5e-7081-92a3b4c5d6e7".formatted(MAC);

  private static final String BOOT_ID = "cat /proc/sys/kernel/random/boot_id";
  private static final String READ = "cat /srv/books; head -c 6 /dev/sdb";

  @TempDir static Path directory;
  private static String accelerator;

  /// Runs a command that needs the client's programs.
  private static String onClient(String line, String... values) {
    var host = "unix://" + lab.node("m1").socket();
    var client = new Cli(host, directory.toString(), Map.of("PATH", System.getenv("PATH")));
    var result = client.run(words(line, values)).ok();
    return result.out() + result.err();
  }

  private static String ps(String format) {
    return skein("service ps --no-trunc -f desired-state=running --format ? ledger", format);
  }

  private static String at(String host, String script) throws IOException {
    var curl = "curl -sSf --noproxy '*' --connect-timeout 3 -m 60 --data-binary ? ?";
    return lab.outside().run(words(curl, script, "http://%s/cgi-bin/sh".formatted(host))).strip();
  }

  private static String inServer(String script) throws IOException {
    return at(ADDRESS, script);
  }

  private static void awaitTheSameComputer(String formerBoot) throws Exception {
    Await.until(
        "the server has booted, and answers at its address",
        BOOT,
        // A server that shuts down may give an empty answer.
        () -> assertThat(inServer(BOOT_ID)).isNotIn("", formerBoot));
    assertThat(inServer(IDENTIFY)).isEqualTo(IDENTITY);
  }

  private static void write(String word) throws IOException {
    var script =
        "echo %1$s >/srv/books && printf %1$s >/dev/sdb && sync && echo ok".formatted(word);
    assertThat(inServer(script)).isEqualTo("ok");
  }

  @Test
  @Order(1)
  void thePrintedCommandStartsItAndSkeinSaysWhyNothingReachesIt() throws Exception {
    var descriptor =
        Ova.descriptor(Ova.Controller.SCSI, 256)
            .replace("<rasd:ResourceSubType>E1000</rasd:ResourceSubType>", CARD)
            .replace("</VirtualHardwareSection>", SYSTEM);
    var ova = Ova.of(Guest.SERVER.disk(), descriptor, directory);
    var advice = onClient("image import ? ledger:1", ova.toString());

    skein(
        advice.replaceFirst(
            "(?s).*Run it with: skein service create(.*?)\n.*", "service create -d$1"));

    Await.until(
        "the guest is a problem",
        BOOT,
        () ->
            assertThat(manager.run(words("service explain ledger")).out())
                .contains("is not as desired", "sends from " + ADDRESS, "--network-add lan"));
    assertThat(manager.run(words("alert ls")).out()).contains("ledger", ADDRESS);
    accelerator = ps("{{.Accelerator}}");
    // tools/kvm-report reads this line.
    System.out.println("accelerator: " + accelerator);
  }

  @Test
  @Order(2)
  void onTheLanAnotherHostReachesItAtItsOldAddress() throws Exception {
    skein("network create -d macvlan -o parent=eth0 wire");
    skein("service update -d --network-add wire ledger");

    awaitTheSameComputer("");
    Await.soon(
        "the problem has ended",
        () -> assertThat(manager.run(words("alert ls")).out()).doesNotContain("ledger"));
  }

  @Test
  @Order(3)
  void aFurtherDiskRenamesNeitherItsCardNorItsRoot() throws Exception {
    var boot = inServer(BOOT_ID);

    skein("service update -d --disk-add source=ledger-data,size=64m ledger");

    awaitTheSameComputer(boot);
    write("before");
    skein("volume checkpoint --name good ledger");
    write("broken");
    assertThat(skein("volume checkpoints ledger")).containsPattern("good .*ledger-data");
  }

  @Test
  @Order(4)
  void itAnswersAtItsAddressAfterAMigration() throws Exception {
    var boot = inServer(BOOT_ID);
    var source = ps("{{.Node}}");

    skein("task migrate ledger");

    assertThat(ps("{{.Node}}")).isNotEqualTo(source);
    Await.soon("it answers", () -> assertThat(inServer(BOOT_ID)).isEqualTo(boot));
    assertThat(inServer(READ)).isEqualTo("broken\nbroken");
  }

  @Test
  @Order(5)
  void oneCommandReturnsBothDisksToTheCheckpoint() throws Exception {
    var boot = inServer(BOOT_ID);

    skein("volume revert --force ledger good");

    awaitTheSameComputer(boot);
    assertThat(inServer(READ)).isEqualTo("before\nbefore");
  }

  @Test
  @Order(6)
  void qemuAloneBootsItsExport() throws Exception {
    write("latest");
    var away = Files.createDirectory(directory.resolve("away"));
    var advice = onClient("vm export ledger ?", away.resolve("ledger.ova").toString());

    // The printed commands, without a window and with a way to the guest's address.
    var network =
        "user,restrict=on,net=10.77.0.0/24,hostfwd=tcp:127.0.0.1:8047-" + ADDRESS + ":80,";
    var script =
        String.join("\n", advice.lines().filter(line -> line.startsWith("  ")).toList())
            .replace("qemu-system-x86_64", "exec qemu-system-x86_64 -display none")
            .replace("accel=kvm:tcg", accelerator.equals("kvm") ? "accel=kvm" : "accel=tcg")
            .replace("user,", network);
    var qemu =
        new ProcessBuilder(lab.outside().command("sh", "-ec", script))
            .directory(away.toFile())
            .redirectErrorStream(true)
            .redirectOutput(away.resolve("log").toFile())
            .start();
    try {
      Await.until(
          "the export has booted",
          BOOT,
          () -> {
            if (!qemu.isAlive()) {
              return;
            }
            assertThat(at("127.0.0.1:8047", IDENTIFY)).isEqualTo(IDENTITY);
          });
      assertThat(qemu.isAlive()).as(Files.readString(away.resolve("log"))).isTrue();
      assertThat(at("127.0.0.1:8047", READ)).isEqualTo("latest\nlatest");
    } finally {
      qemu.destroyForcibly().waitFor();
    }
  }

  @Test
  @Order(7)
  void itStaysOffAfterItsOwnPoweroffUntilItIsStarted() throws Exception {
    var boot = inServer(BOOT_ID);

    inServer("systemd-run --quiet --on-active=1 systemctl poweroff");

    Await.until(
        "it is off",
        BOOT,
        () -> assertThat(skein("service explain ledger")).contains("skein service start ledger"));
    assertThat(manager.run(words("alert ls")).out()).doesNotContain("ledger");
    skein("service start ledger");
    awaitTheSameComputer(boot);
  }
}
