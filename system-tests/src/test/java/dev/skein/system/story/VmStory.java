package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.ProcFs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Ova;
import dev.skein.testing.Part;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.BootSectors;
import dev.skein.worker.sandbox.Guest;
import dev.skein.worker.sandbox.Layers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Virtual machines beside the container `peer`. Each boot of a guest costs 5 to 10 s of processor
/// time.
abstract class VmStory extends ContainerLabStory {
  private static final Duration BOOT = Duration.ofMinutes(5);

  private static final String STACK =
      """
      services:
        app:
          image: IMAGE
          environment: {VERSION: "1"}
          networks: [backend]
          healthcheck: {test: [CMD, "true"], timeout: 1m, start_period: 5m, start_interval: 1s}
          deploy: {replicas: 2, update_config: {parallelism: 1, monitor: 1s}}
          x-skein:
            volume_discard: true
            vm: {memory: 128m, user_data: "#!/bin/sh\\necho $$VERSION >/www/version"}
      networks:
        backend: {external: true}
      """;

  @TempDir static Path directory;
  private static String image;
  private static String bootId;
  private static String checksum;

  @BeforeAll
  static void start() throws Exception {
    var sandbox = lab.sandbox().orElseThrow();
    image = Guest.SMALL.push(sandbox);
    skein("network create -d overlay backend");
    skein("secret create word ?", Files.writeString(directory.resolve("word"), "sesame") + "");
    skein("node update --availability pause m1");
    skein(
        """
        service create -d --name erp --vm --memory 128m --hostname erp-guest --network backend
          -p 8000:80 -p 7000:7000 --keep-disk erp --secret word --health-http /hostname
          --health-timeout 1m --health-start-period 5m --health-start-interval 1s ?
        """,
        image);
    Await.soon("erp is on w1", () -> assertThat(ps("erp", "{{.Node}}")).isEqualTo("w1"));
    skein("node update --availability active m1");
    skein(
        """
        service create -d --name peer --init --hostname peer-container --network backend
          --constraint node.role==manager ? httpd -f -h /etc
        """,
        sandbox.image());
  }

  private static String ps(String service, String format) {
    return skein("service ps --no-trunc -f desired-state=running --format ? ?", format, service);
  }

  /// Waits until the service's one task runs.
  private static JsonObject running(String service) throws Exception {
    return Await.value(
        service + " runs",
        BOOT,
        () -> {
          assertThat(ps(service, "{{.CurrentState}} {{.Error}}")).startsWith("Running");
          return Optional.of(lab.object("/tasks/" + ps(service, "{{.ID}}")));
        });
  }

  private static String inside(String service, String script) {
    return skein("exec ? sh -c ?", service, script);
  }

  /// Also waits for the guest's agent and for names.
  private static void awaitInside(String service, String script, String output) throws Exception {
    Await.soon(script, () -> assertThat(inside(service, script)).isEqualTo(output));
  }

  private static void awaitLog(String service, String text) throws Exception {
    Await.soon(text, () -> assertThat(skein("service logs --raw ?", service)).contains(text));
  }

  private static String published(String node, String path) throws IOException {
    var url = "http://%s:8000/%s".formatted(lab.node(node).address(), path);
    return lab.outside().run("curl", "-sSf", "--noproxy", "*", "-m", "30", url).strip();
  }

  private static void awaitSameBootThroughEveryNode() throws Exception {
    for (var node : lab.nodes()) {
      Await.soon(
          node + " publishes the guest",
          () -> assertThat(published(node.name(), "boot-id")).isEqualTo(bootId));
    }
  }

  /// The task's QEMUs on all nodes.
  private static List<Long> qemus(JsonObject task) throws IOException {
    var name = " -name " + Json.text(task, "ID") + " ";
    var found = new ArrayList<Long>();
    for (var process : ProcFs.processes()) {
      var line = String.join(" ", ProcFs.arguments(process.pid()));
      if (line.matches("(?s)\\S*qemu-system.*") && line.contains(name)) {
        found.add(process.pid());
      }
    }
    return found;
  }

  private static Namespace networkOfPeer() throws IOException {
    return new Namespace(namespacesOf("m1").resolve(ps("peer", "{{.ID}}") + ".net"));
  }

  private static String resolve(String name) throws IOException {
    return networkOfPeer().run("dig", "+short", "+tries=20", "@127.0.0.11", name).strip();
  }

  private static void assertDiskIsIntact() throws Exception {
    awaitInside("erp", "echo 3 >/proc/sys/vm/drop_caches; md5sum /data/random", checksum);
  }

  @Test
  @Order(1)
  void aMachineAndAContainerCallEachOtherByNameAndEveryNodePublishesThePort() throws Exception {
    running("erp");
    running("peer");
    awaitInside("peer", "wget -qO- http://erp/hostname", "erp-guest");
    awaitInside("erp", "wget -qO- http://peer/hostname", "peer-container");

    bootId = inside("erp", "cat /proc/sys/kernel/random/boot_id");
    checksum =
        inside("erp", "head -c 1000000 /dev/urandom >/data/random && sync && md5sum /data/random");
    awaitSameBootThroughEveryNode();
  }

  @Test
  @Order(2)
  void itIsATaskLikeAnyOther() throws Exception {
    assertThat(Json.text(running("erp"), "Status.Health.Status")).isEqualTo("healthy");
    assertThat(skein("service ps erp")).containsPattern("(?s)ACCELERATOR.*(emulation|kvm)");
    awaitLog("erp", "guest: ready");
    Await.soon(
        "its memory is measured",
        () ->
            assertThat(skein("stats --no-stream")).containsPattern("erp\\.1.* [1-9][\\d.]+MiB /"));
    assertThat(inside("erp", "cat /run/secrets/word")).isEqualTo("sesame");
    assertThat(manager.run(words("exec erp sh -c 'exit 7'")).code()).isEqualTo(7);

    var worker = new Cli("unix://" + lab.node("w1").socket());
    assertThat(worker.fails(words("volume rm -f erp"))).contains("volume is in use");
    assertThat(worker.fails(words("image rm -f ?", image))).contains("uses it");
  }

  @Test
  @Order(3)
  void theConsoleTakesCommands() throws Exception {
    var shown = directory.resolve("console");
    var builder =
        new ProcessBuilder(lab.command(lab.node("w1"), "console", "erp"))
            .redirectErrorStream(true)
            .redirectOutput(shown.toFile());
    builder.environment().put("SKEIN_NO_BUILD", "1");
    var console = builder.start();
    try {
      try (var keys = console.getOutputStream()) {
        keys.write("echo $((6 * 7))nd\n".getBytes(UTF_8));
        keys.flush();
        Await.soon(
            "the shell answers",
            () -> assertThat(shown).content().contains("guest: ready", "42nd"));
      }
      assertThat(console.waitFor(Await.SOON.toSeconds(), TimeUnit.SECONDS)).isTrue();
      assertThat(console.exitValue()).isZero();
    } finally {
      console.destroyForcibly();
    }
  }

  @Test
  @Order(4)
  @ReleaseOnly(
      cheaper = {
        "VmStory#aMigrationFailsWhenTheSourcesDaemonIsKilledAndTheGuestRunsOn",
        "VmRuntimeTest#aConfinedMachineIsAdoptedWithItsImageAndVolumeAndStopped"
      })
  void theGuestOutlivesItsDaemonAndIsAdopted() throws Exception {
    var task = running("erp");
    var qemu = qemus(task);
    assertThat(qemu).hasSize(1);

    lab.node("w1").kill();
    assertThat(inside("peer", "wget -qO- http://erp/boot-id")).isEqualTo(bootId);
    lab.node("w1").start();

    awaitInside("erp", "cat /www/boot-id", bootId);
    awaitSameBootThroughEveryNode();
    assertThat(qemus(task)).isEqualTo(qemu);
    assertThat(skein("service ps -q --no-trunc erp")).isEqualTo(Json.text(task, "ID"));
  }

  private static String latestJob(String format) {
    return skein("volume jobs --format ?", format).lines().findFirst().orElseThrow();
  }

  /// The low rate holds the job in its first phase. The next step shows that a further migration
  /// works.
  @Test
  @Order(5)
  void aMigrationFailsWhenTheSourcesDaemonIsKilledAndTheGuestRunsOn() throws Exception {
    var task = running("erp");
    var source = qemus(task);
    skein("task migrate --detach --rate 16k --to m1 erp");
    Await.soon(
        "the disks are being copied",
        () -> assertThat(latestJob("{{.Message}}")).startsWith("copying disks"));
    assertThat(qemus(task)).hasSize(2);

    lab.node("w1").kill();
    lab.node("w1").start();

    Await.soon("the job has failed", () -> assertThat(latestJob("{{.Phase}}")).isEqualTo("failed"));
    Await.soon("only the source's QEMU is left", () -> assertThat(qemus(task)).isEqualTo(source));
    assertThat(ps("erp", "{{.ID}} {{.Node}}")).isEqualTo(Json.text(task, "ID") + " w1");
    assertThat(lab.node("m1").data().resolve("volumes/erp")).doesNotExist();
    awaitSameBootThroughEveryNode();
    assertDiskIsIntact();
  }

  /// Runs a command that migrates `erp`, while the guest writes to its disk, and counts to the
  /// container and through both nodes' published ports.
  private static void assertMigrates(String command, String from, String to) throws Exception {
    var task = running("erp");
    var source = qemus(task);
    var address = resolve("tasks.erp");
    assertThat(address).startsWith("10.");
    var writer = inside("erp", "append /data/lines >/tmp/flushed 2>&1 & echo $!");
    try (var overlay = new Counter(networkOfPeer(), resolve("erp"));
        var atSource = new Counter(lab.outside(), lab.node(from).address());
        var atTarget = new Counter(lab.outside(), lab.node(to).address())) {
      skein(command);

      Await.soon(
          "only the target's QEMU is left",
          () -> assertThat(qemus(task)).hasSize(1).doesNotContainAnyElementsOf(source));
      assertAll(overlay::assertGoesOn, atSource::assertGoesOn, atTarget::assertGoesOn);
    }
    var flushed = inside("erp", "kill %s && tail -1 /tmp/flushed".formatted(writer));

    assertThat(ps("erp", "{{.ID}} {{.Node}}")).isEqualTo(Json.text(task, "ID") + " " + to);
    assertThat(resolve("tasks.erp")).isEqualTo(address);
    awaitInside("peer", "wget -qO- http://%s/boot-id".formatted(address), bootId);
    awaitInside("erp", "wget -qO- http://peer/hostname", "peer-container");
    awaitSameBootThroughEveryNode();
    assertDiskIsIntact();
    assertThat(inside("erp", "head -%s /data/lines".formatted(flushed)))
        .isEqualTo(inside("erp", "seq " + flushed));
    Await.soon("the job is done", () -> assertThat(latestJob("{{.Phase}}")).isEqualTo("done"));
    assertThat(lab.node(to).data().resolve("volumes/erp")).exists();
    assertThat(lab.node(from).data().resolve("volumes/erp")).doesNotExist();
  }

  @Test
  @Order(6)
  void aMigrationKeepsTheGuestItsAddressItsConnectionsAndItsDisk() throws Exception {
    assertMigrates("task migrate erp --to m1", "w1", "m1");
  }

  @Test
  @Order(7)
  @ReleaseOnly(cheaper = "VmStory#aMigrationKeepsTheGuestItsAddressItsConnectionsAndItsDisk")
  void itMigratesBackAndADrainMigratesItAgain() throws Exception {
    assertMigrates("task migrate erp", "m1", "w1");
    assertMigrates("node update --availability drain w1", "w1", "m1");
    skein("node update --availability active w1");
  }

  @Test
  @Order(8)
  void aStopPressesThePowerButtonAndTheNextGuestFindsTheKeptDisk() throws Exception {
    var old = running("erp");
    inside("erp", "echo unflushed >/data/last");
    var identify =
        "cd /sys/class; cat dmi/id/product_uuid dmi/id/product_serial net/eth0/address; readlink"
            + " net/eth0";
    var identity = inside("erp", identify);
    assertThat(identity.replace('\n', ' '))
        .startsWith(ps("erp", "{{.UUID}} {{.UUID}} {{.MacAddresses}} "));

    skein("service update -d --force erp");

    Await.soon(
        "the task has stopped",
        () -> {
          var status = lab.object("/tasks/" + Json.text(old, "ID")).get("Status");
          assertThat(Json.text(status, "State")).isEqualTo("shutdown");
          assertThat(Json.number(status, "ContainerStatus.ExitCode", -1)).isZero();
        });
    assertThat(qemus(old)).isEmpty();
    awaitLog("erp", "guest: power button");
    running("erp");
    assertDiskIsIntact();
    assertThat(inside("erp", "cat /data/last")).isEqualTo("unflushed");
    assertThat(inside("erp", "cat /www/boot-id")).isNotEqualTo(bootId);
    assertThat(inside("erp", identify)).isEqualTo(identity);
  }

  @Test
  @Order(9)
  @ReleaseOnly(cheaper = "HttpsStoryTest")
  void aRouteLeadsToTheGuest() throws Exception {
    skein("service update -d --route-add erp.example.com:80,tls=internal erp");
    var root = Files.writeString(directory.resolve("root.pem"), skein("route ca"));
    for (var node : lab.nodes()) {
      var curl =
          words(
              "curl -sSf --noproxy '*' -m 30 --cacert ? --resolve ?"
                  + " https://erp.example.com/hostname",
              root.toString(),
              "erp.example.com:443:" + node.address());
      Await.soon(
          node + " serves it", () -> assertThat(lab.outside().run(curl)).startsWith("erp-guest"));
    }
  }

  /// The steps are in `dashboard/src/test/browser/machine.ts`. They migrate the machine.
  @Test
  @Order(10)
  @ReleaseOnly(cheaper = {"PageSourceTest", "VmStory#theConsoleTakesCommands"})
  void aBrowserUsesTheConsoleAndTheScreenAndMigrates() throws Exception {
    var dashboard = Launcher.script().resolveSibling("dashboard");
    // The node does not reach npm's registry.
    Command.run(List.of(dashboard.resolve("install").toString()), Map.of()).ok();
    var screenshots = Part.failed().resolve("browser-machine");
    var node = lab.node("m1");
    var source = ps("erp", "{{.Node}}");
    Command.run(
            node.inside(dashboard + "/drive", "machine", "erp", screenshots.toString()),
            Map.of("SKEIN_HOST", "unix://" + node.socket(), "SKEIN_NO_BUILD", "1"))
        .ok();
    assertThat(ps("erp", "{{.Node}}")).isNotEqualTo(source);
  }

  @Test
  @Order(11)
  @ReleaseOnly(
      cheaper = {
        "VmFreezeTest",
        "ResticBackupsTest#aVolumeComesBackAsItWas",
        "VmStory#aStopPressesThePowerButtonAndTheNextGuestFindsTheKeptDisk"
      })
  void aGuestBootsFromABackupOfItsKeptDisk() throws Exception {
    skein("volume repository add nas ? --password-secret word", directory + "/nas");
    inside("erp", "echo before >/data/last");
    assertThat(skein("volume backup erp")).contains("freeze");
    awaitInside("erp", "echo thawed", "thawed");
    inside("erp", "echo afterwards >/data/last && sync");

    skein("volume restore erp --overwrite");

    running("erp");
    assertDiskIsIntact();
    assertThat(inside("erp", "cat /data/last")).isEqualTo("before");
  }

  private static void importImage(Path file, String name) {
    var host = "unix://" + lab.node("m1").socket();
    new Cli(host, directory.toString(), Map.of("PATH", System.getenv("PATH")))
        .ok("image", "import", file.toString(), name);
  }

  @Test
  @Order(12)
  @ReleaseOnly(cheaper = {"OvfDescriptorTest", "DiskWarningsTest"})
  void anImportedOvaBootsOnEmulatedDevices() throws Exception {
    skein("service rm erp");
    var ova = Ova.of(Guest.SMALL.disk(), Ova.Controller.SATA, 128, directory);
    importImage(ova, "legacy:1");
    skein(
        "service create -d --name legacy --vm --network backend --constraint node.role==worker"
            + " --volume-discard --stop-grace-period 1h legacy:1");

    var task = running("legacy");
    var devices =
        "echo $(basename $(readlink /sys/class/net/eth0/device/driver))"
            + " $(cat /sys/class/scsi_host/host0/proc_name) $(grep ' /data ' /proc/mounts)";
    var call =
        words("exec peer timeout 10 wget -qO- --post-data ? http://legacy/cgi-bin/sh", devices);
    Await.until(
        "the guest answers",
        BOOT,
        () -> assertThat(manager.ok(call)).matches("e1000 ahci /dev/sd.* ext4 rw.*"));
    assertThat(manager.fails(words("image rm legacy:1"))).contains("legacy");
    assertThat(warnings("service rm legacy")).contains("the disk of legacy.1 is discarded");
    Await.soon("the guest powers off", () -> assertThat(qemus(task)).isEmpty());
    Await.soon(
        "the discarded disk needs its image",
        () -> assertThat(skein("volume ls --cluster")).contains("legacy.1"));
    Await.soon(
        "the service is gone",
        () -> assertThat(manager.fails(words("image rm legacy:1"))).contains("old copy legacy.1"));
    assertThat(skein("image prune --cluster --all -f")).doesNotContain("legacy");
  }

  @Test
  @Order(16)
  @ReleaseOnly(
      cheaper = {"VmRuntimeTest#aDiscBootsUntilTheDiskDoesUnlessItIsToComeFirst", "VmRulesTest"})
  void aMachineIsInstalledFromAnIsoMigratesWithItAndEjectsIt() throws Exception {
    var iso = BootSectors.installer(directory, BootSectors.HALT);
    importImage(iso, "setup:1");
    skein(
        "service create -d --name fresh --vm --memory 32m --stop-grace-period 1s"
            + " --keep-disk fresh,size=1g --cdrom setup:1 setup:empty-disk");
    var task = Json.text(running("fresh"), "ID");
    awaitLog("fresh", "D");
    assertThat(manager.fails(words("image rm setup:1"))).contains("service fresh");

    skein("task migrate fresh");
    assertThat(ps("fresh", "{{.ID}}")).isEqualTo(task);
    importImage(iso, "setup:2");
    skein("service update -d --eject fresh");

    awaitLog("fresh", "1");
    skein("image rm setup:1 setup:2");
    skein("service rm fresh");
  }

  private static List<String> versions() throws IOException {
    var script = "for address; do timeout 10 wget -qO- http://$address/version; done";
    var addresses = resolve("tasks.shop_app").replace('\n', ' ');
    return inside("peer", "set -- %s; %s".formatted(addresses, script)).lines().toList();
  }

  @Test
  @Order(13)
  @ReleaseOnly(
      cheaper = {
        "StackStoryTest",
        "UpdatePlannerTest",
        "VmStory#aStopPressesThePowerButtonAndTheNextGuestFindsTheKeptDisk"
      })
  void aStacksTwoMachinesAreUpdatedOneAfterTheOther() throws Exception {
    var file = Files.writeString(directory.resolve("stack.yml"), STACK.replace("IMAGE", image));
    skein("stack deploy -d -c ? shop", file.toString());
    Await.until("both guests answer", BOOT, () -> assertThat(versions()).containsExactly("1", "1"));

    Files.writeString(file, Files.readString(file).replace("\"1\"", "\"2\""));
    skein("stack deploy -d -c ? shop", file.toString());

    var fewest = new int[] {2};
    Await.until(
        "both guests are new",
        BOOT.multipliedBy(2),
        () -> {
          var states = ps("shop_app", "{{.CurrentState}}").lines();
          fewest[0] =
              Math.min(fewest[0], (int) states.filter(s -> s.startsWith("Running")).count());
          assertThat(versions()).containsExactly("2", "2");
        });
    assertThat(fewest[0]).isEqualTo(1);
    skein("stack rm shop");
  }

  private static String warnings(String command) {
    var result = manager.run(words(command));
    assertThat(result.code()).as(result.err()).isZero();
    return result.err();
  }

  /// Runs a command that replaces the task of `box`, and expects its files afterwards.
  private static void assertRootSurvives(String command) throws Exception {
    var before = command.startsWith("service create") ? "" : ps("box", "{{.ID}}");
    assertThat(warnings(command)).doesNotContain("discarded");
    Await.soon("box is replaced", () -> assertThat(ps("box", "{{.ID}}")).isNotIn("", before));
    running("box");
    awaitInside("box", "cat /note; ls /etc/passwd /bin/vi 2>/dev/null; true", "written");
  }

  @Test
  @Order(15)
  @ReleaseOnly(cheaper = {"DiscardedDisksTest", "DiskWarningsTest"})
  void aSystemContainersRootIsAdoptedMovedBackedUpAndRecovered() throws Exception {
    skein(
        "service create -d --name box --system --stop-grace-period 1s ? sleep 3600",
        lab.sandbox().orElseThrow().image());
    running("box");
    // The deleted files are whiteouts.
    inside("box", "echo written >/note; rm -f /bin/vi; mv /etc/passwd /passwd");
    assertRootSurvives("service update -d --force box");
    assertRootSurvives("service update -d --keep-disk box box");
    assertRootSurvives(
        "volume move box --to " + (ps("box", "{{.Node}}").equals("m1") ? "w1" : "m1"));
    skein("volume repository add roots ? --password-secret word", directory + "/roots");
    skein("volume backup --repository roots box");
    inside("box", "echo later >/note");
    assertRootSurvives("volume restore --repository roots box --overwrite");

    skein("service update --keep-disk-rm --volume-discard --accept-losses data box");
    running("box");
    awaitInside("box", "test ! -e /note && echo written >/note && rm -f /bin/vi /etc/passwd", "");
    assertThat(warnings("service rm box")).contains("skein volume recover box.1 VOLUME");
    Await.soon(
        "the root is listed",
        () -> assertThat(skein("volume ls --cluster")).containsPattern("box\\.1 .*old copy"));
    skein("volume recover box.1 back");
    assertRootSurvives(
        "service create -d --name box --system --stop-grace-period 1s --keep-disk back %s sleep 3600"
            .formatted(lab.sandbox().orElseThrow().image()));
  }

  @Test
  @Order(14)
  @ReleaseOnly(cheaper = "SystemContainerTest")
  void anImportedLxcContainerBootsItsOwnSystemd() throws Exception {
    importImage(Layers.debian("systemd", "systemd-sysv"), "wiki:1");
    skein(
        "service create -d --name wiki --system --network backend --constraint node.role==manager"
            + " wiki:1");

    running("wiki");
    awaitInside("wiki", "systemctl is-system-running", "running");
    assertThat(inside("wiki", "getent hosts peer")).startsWith(resolve("peer"));
    awaitLog("wiki", "Reached target multi-user.target");
  }
}
