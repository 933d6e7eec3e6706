package dev.skein.worker.vm;

import static dev.skein.worker.vm.VmLab.HALT;
import static dev.skein.worker.vm.VmLab.POWER_OFF;
import static dev.skein.worker.vm.VmLab.exitOf;
import static dev.skein.worker.vm.VmLab.task;
import static dev.skein.worker.vm.VmLab.volume;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.file.FileTree;
import dev.skein.host.process.Programs;
import dev.skein.model.vm.Discs;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.sandbox.BootSectors;
import dev.skein.worker.sandbox.Guest;
import dev.skein.worker.sandbox.Layers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("root")
class VmRuntimeTest {
  private static final long MIB = 1 << 20;

  private static VmLab lab;
  private static String ends;
  private static String stays;

  @BeforeAll
  static void open() throws Exception {
    lab = new VmLab();
    ends = lab.image(POWER_OFF);
    stays = lab.image(HALT);
  }

  @AfterAll
  static void close() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  private static List<String> boots(TaskSpec spec) throws Exception {
    var exit = exitOf(lab.run(spec));
    assertThat(exit.code()).as(exit.message()).isZero();
    var lines = lab.lines(spec.id());
    lab.runtime().remove(spec.id());
    return lines;
  }

  private static Path data(String volume) throws IOException {
    return Path.of(lab.containers.runtime().volumes().get(volume).getMountpoint());
  }

  @ParameterizedTest
  @ValueSource(strings = {"VIRTIO", "SATA", "IDE", "SCSI", "SAS", "PVSCSI"})
  void aGuestBootsFromEachBusAndItsWritesEndWithIt(String bus) throws Exception {
    var further = new StringBuilder();
    for (var index = 1; index < (bus.equals("IDE") ? 3 : 16); index++) {
      further.append(volume("bus" + index, "/dev/a," + index, MIB));
    }
    assertThat(boots(task("bus", ends, "disk_bus: DISK_BUS_" + bus, further.toString())))
        .containsExactly("1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"VIRTIO", "IDE"})
  void aDiscBootsUntilTheDiskDoesUnlessItIsToComeFirst(String bus, @TempDir Path directory)
      throws Exception {
    var empty = lab.image(new byte[(int) MIB]);
    var disc = lab.image(Files.readAllBytes(BootSectors.installer(directory, POWER_OFF)));
    var hardware = "disk_bus: DISK_BUS_" + bus;
    var kept = volume("installed-" + bus, "/", 8 * MIB);
    var discs =
        kept + " mounts {%s} mounts {%s}".formatted(Discs.mount(0, disc), Discs.mount(1, stays));

    assertThat(boots(task("install", empty, hardware, discs))).containsExactly("D");
    assertThat(boots(task("installed", empty, hardware, discs))).containsExactly("1");
    assertThat(boots(task("rescue", empty, hardware + " boot_cdrom: true", discs)))
        .containsExactly("D");
    assertThat(boots(task("ejected", empty, hardware, kept))).containsExactly("2");
  }

  @Test
  void aGuestBootsWithFlagsAndItsKeptDiskPinsThem() throws Exception {
    var kept = volume("flags", "/", 8 * MIB);

    assertThat(boots(task("flags", ends, "cpu_model: 'Westmere-v1,+xsave,+movbe'", kept)))
        .containsExactly("1");

    var pins = VmDiskFiles.pins(new VmDiskFiles.Place("flags", data("flags")));
    assertThat(Objects.requireNonNull(pins).cpuModel()).endsWith("-v1,+xsave,+movbe");
  }

  private static List<String> bootsReplica(String id, String settings, boolean fresh)
      throws Exception {
    var task = AssignedTask.newBuilder().setServiceName("erp").setFreshDisk(fresh);
    task.getTaskBuilder().setServiceId("s1").setSlot(1);
    // As with the agent, the metadata comes only with the start.
    var spec = task(id, ends, "", settings);
    var given = new StartResources(Map.of(), task.build().toByteString(), null, List.of());
    exitOf(lab.fetch(spec).prepare(spec).start(given));
    var lines = lab.lines(id);
    lab.runtime().remove(id);
    return lines;
  }

  @Test
  void aKeptDiskAdoptsTheLastDiskOfItsReplicaUnlessItReplacesAnother() throws Exception {
    var disks = lab.containers.runtime().volumes().disks();
    assertThat(bootsReplica("first", "", false)).containsExactly("1");
    assertThat(disks.describe())
        .anyMatch(disk ->
            disk.getOldCopy()
                && disk.getVolume().equals("erp.1")
                && disk.getImage().contains("@sha256:"));

    assertThat(bootsReplica("anew", volume("anew", "/", 0), true)).containsExactly("1");
    assertThat(bootsReplica("second", volume("adopts", "/", 0), false)).containsExactly("2");
    assertThat(EphemeralDisks.instance(data("adopts"))).isEqualTo("first");
    assertThat(disks.describe()).noneMatch(disk -> disk.getVolume().equals("erp.1"));
  }

  /// The identity of a machine that has run and is removed.
  private static VmIdentity identityOf(String id, String settings) throws Exception {
    var uuid = lab.run(task(id, stays, "", settings)).vm().getUuid();
    var vm = lab.runtime().vm(id);
    assertThat(vm.qmp().execute("query-uuid").toString()).contains('"' + uuid + '"');
    var identity = Objects.requireNonNull(vm.identity());
    lab.runtime().remove(id);
    return identity;
  }

  @Test
  void aKeptDiskIsTheSameComputerInItsNextTaskAlsoIfItHasNoRecordYet() throws Exception {
    var root = volume("same", "/", 0);
    var first = identityOf("one", root);
    var second = identityOf("two", volume("added", "/dev/added", MIB) + root);
    assertThat(second.getUuid()).isEqualTo(first.getUuid());
    assertThat(second.getHostname()).isEqualTo("one");
    assertThat(second.getSlotsMap()).containsAllEntriesOf(first.getSlotsMap());

    var record = data("same").resolve("identity");
    Files.writeString(record, "nonsense");
    assertThatThrownBy(() -> lab.run(task("damaged", stays, "", root)))
        .hasMessageContaining("the file identity of volume same is damaged");
    lab.runtime().remove("damaged");

    // An older release had the disks that exist before cloud-init's.
    Files.delete(record);
    var mounts = root + volume("newer", "/dev/newer", MIB) + volume("added", "/dev/added", MIB);
    assertThat(identityOf("stored", mounts).getSlotsMap())
        .containsAllEntriesOf(Map.of("disk0", 6, "/dev/added", 7, "seed", 8, "/dev/newer", 9));
  }

  @Test
  void theSlotsOfAGuestThatAnOlderDaemonHasStartedAreRecordedAtItsAdoption() throws Exception {
    var root = volume("older", "/", 0);
    lab.run(task("older", stays, "", root + volume("leaves", "/dev/leaves", MIB)));
    var directory = new VmDirectory(lab.containers.directory.resolve("vm/machines/older"));
    var note = directory.read();
    directory.write(new VmDirectory.StateFile(note.uid(), note.status(), note.disks(), null));
    Files.delete(data("older").resolve("identity"));
    lab.restart();
    lab.runtime().remove("older");

    var next = identityOf("newer", root);
    assertThat(next.getHostname()).isEqualTo("older");
    assertThat(next.getSlotsMap()).containsEntry("seed", 8);
  }

  @Test
  void aRebootStaysTheSameTask() throws Exception {
    assertThat(boots(task("reboots", lab.image(VmLab.REBOOT_ONCE), "", "")))
        .containsExactly("1", "2");
  }

  @Test
  void aPanicFailsTheTask() throws Exception {
    var exit = exitOf(lab.run(task("panics", lab.image(VmLab.PANIC), "", "")));
    assertThat(exit.success()).isFalse();
    assertThat(exit.message()).isEqualTo("task: the guest has panicked");
  }

  @Test
  void aQemuThatFailsSaysWhy() {
    assertThatThrownBy(() -> lab.run(task("fails", ends, "arguments: ['-device', 'nonsense']", "")))
        .hasMessageContaining("'nonsense' is not a valid device model name");
  }

  @Test
  void keptDisksRememberTheirHardwareAndGrowButNeverShrink() throws Exception {
    var pinned = "machine_type: 'pc-q35-6.2' cpu_model: 'Nehalem-v1'";
    var small = volume("root", "/", 0) + volume("more", "/dev/more", MIB);
    assertThat(boots(task("kept", ends, pinned, small))).containsExactly("1");
    var large = volume("root", "/", 2048 * MIB) + volume("more", "/dev/more", 8 * MIB);
    assertThat(boots(task("kept", ends, "", large))).containsExactly("2");

    var third = lab.run(task("kept", ends, "", small));
    exitOf(third);
    assertThat(lab.lines("kept")).containsExactly("3");
    assertThat(third.vm().getHardware().getMachineType()).isEqualTo("pc-q35-6.2");
    assertThat(third.vm().getHardware().getCpuModel()).isEqualTo("Nehalem-v1");
    var layer = data("root").resolve("disk0.qcow2");
    assertThat(DiskHeader.read(layer, "").bytes()).isEqualTo(2048 * MIB);
    assertThat(Programs.run("qemu-img", List.of("qemu-img", "check", layer.toString()), ""))
        .contains("No errors");
    assertThat(data("more").resolve("disk.raw")).hasSize(8 * MIB);

    assertThatThrownBy(() -> lab.run(task("other", stays, "", small)))
        .isInstanceOf(RuntimeRejection.class)
        .hasMessageContaining("volume root keeps changes to the image");
  }

  @Test
  void aGuestOnSataSeesItsGrownDiskAtOnce() throws Exception {
    var image = lab.image(VmLab.READ_FAR);
    var sata = "disk_bus: DISK_BUS_SATA";
    assertThat(boots(task("grows", image, sata, volume("grows", "/", 0))))
        .containsExactly("1", "1");
    assertThat(boots(task("grows", image, sata, volume("grows", "/", 2048 * MIB))))
        .containsExactly("2", "0");
  }

  @Test
  void aGuestWaitsWhileTheDiskIsFull() throws Exception {
    var spec = task("full", ends, "", volume("full", "/", 0));
    var prepared = lab.fetch(spec).prepare(spec);
    var data = data("full").toString();
    // The empty layer and the small files fit, and no cluster more.
    Programs.run("mount", List.of("mount", "-t", "tmpfs", "-o", "size=204k", "full", data), "");
    try {
      var running = prepared.start(StartResources.of(null));
      ContainerLab.await(() -> lab.runtime().warnings().toString().contains("disk is full"));
      assertThat(lab.lines("full")).isEmpty();
      Programs.run("mount", List.of("mount", "-o", "remount,size=2m", data), "");
      assertThat(exitOf(running).code()).isZero();
      assertThat(lab.lines("full")).containsExactly("1");
    } finally {
      Programs.run("umount", List.of("umount", "--lazy", data), "");
    }
  }

  @Test
  void aLinkInAVolumeIsNotFollowed() throws Exception {
    var spec = task("linked", ends, "", volume("linked", "/dev/d", MIB));
    var prepared = lab.fetch(spec).prepare(spec);
    var outside = Files.writeString(lab.containers.directory.resolve("outside"), "private");
    Files.createSymbolicLink(data("linked").resolve("disk.raw"), outside);
    assertThatThrownBy(() -> prepared.start(StartResources.of(null)))
        .hasMessage("the file disk.raw of volume linked is no regular file");
    assertThat(outside).hasContent("private");
  }

  @Test
  void filesThatAHigherLayerHidesAreNoDisks() throws Exception {
    var lower = lab.containers.directory.resolve("lower");
    var upper = lab.containers.directory.resolve("upper");
    for (var name :
        List.of(
            "lower/disk/old", "lower/disks/a", "upper/disk/.wh..wh..opq", "upper/disks/.wh.a")) {
      var file = lab.containers.directory.resolve(name);
      Files.createDirectories(file.getParent());
      Files.createFile(file);
    }
    Files.write(upper.resolve("disk/new"), BootSectors.disk(POWER_OFF));
    var layers = List.of(Layers.pack(lower), Layers.pack(upper));
    var image = lab.containers.registry.push("layered", "1", Map.of(), layers);
    assertThat(boots(task("layered", image, "", ""))).containsExactly("1");
  }

  @Test
  void anImageWithoutADiskLeavesNothing() throws Exception {
    assertThatThrownBy(() -> lab.run(task("plain", lab.containers.image, "", "")))
        .isInstanceOf(RuntimeRejection.class)
        .hasMessageContaining("is no image of a virtual machine");
    assertThat(lab.containers.containers()).doesNotContain("plain");
    assertThat(lab.containers.directory.resolve("vm/machines/plain")).doesNotExist();
  }

  @Test
  void aConfinedMachineIsAdoptedWithItsImageAndVolumeAndStopped() throws Exception {
    var disk = volume("own", "/dev/own", MIB);
    var first = lab.run(task("stays", stays, "", disk).withEnv(Map.of("BASH_ENV", "guest's")));
    lab.awaitLine("stays", "1");
    var process = Path.of("/proc/" + first.pid());
    var uid = lab.runtime().vm("stays").uid();
    assertThat(Files.readString(process.resolve("status")))
        .contains("Uid:\t%1$d\t%1$d\t%1$d".formatted(uid), "Seccomp:\t2", "NoNewPrivs:\t1")
        .contains("CapPrm:\t0000000000000000", "CapBnd:\t0000000000000000");
    assertThat(Files.readString(process.resolve("environ"))).doesNotContain("guest's");
    assertThat(process.resolve("root/etc/passwd")).doesNotExist();
    assertThat(Files.getAttribute(process.resolve("root/run"), "unix:uid")).isEqualTo(0);

    var adopted = lab.restart().get("stays");
    assertThat(adopted.vm()).isEqualTo(first.vm());
    assertThat(lab.runtime().usage("stays").memoryBytes()).isPositive();
    assertThatThrownBy(() -> lab.run(task("second", stays, "", disk)))
        .hasMessageContaining("volume own is a disk of task stays");
    assertThat(lab.containers.containers()).contains("stays");
    assertThat(lab.containers.runtime().volumes().removeUnlessUsed("own")).contains("stays");

    var sockets = lab.runtime().vm("stays").exchange().getParent();
    lab.runtime().freeze("stays", Duration.ofHours(1));
    var exit = lab.runtime().stop("stays", null, Duration.ofMillis(100)).get();
    assertThat(exit.code()).isEqualTo(137);
    assertThat(exit.message()).contains("did not power off within its grace period");
    assertThat(Files.isSymbolicLink(sockets)).isFalse();
    assertThat(lab.containers.containers()).doesNotContain("stays");
  }

  @Test
  void anArrivingMachineIsHeldAndNoTaskUntilItIsAdmitted() throws Exception {
    var spec = task("arrives", stays, "", volume("comes", "/", 0));
    var staging = lab.containers.directory.resolve("staging");
    var seed = new byte[2048];
    seed[7] = 7;
    var arrival =
        new IncomingVm(
            staging, Map.of("disk0", 4 * MIB), seed, VmIdentities.older("arrives", List.of()));
    lab.fetch(spec).receive(spec, StartResources.of(null), arrival);
    assertThat(DiskHeader.read(staging.resolve("comes/_data/disk0.qcow2"), "").bytes())
        .isEqualTo(4 * MIB);

    assertThat(lab.restart()).doesNotContainKey("arrives");
    var vm = lab.runtime().arriving().getFirst();
    assertThat(vm.seed()).isEqualTo(seed);
    assertThat(vm.resume()).isFalse();
    assertThat(vm.state()).isEqualTo("inmigrate");
    lab.runtime().admit("arrives");
    assertThat(lab.runtime().has("arrives")).isTrue();
    assertThat(lab.runtime().stop("arrives", null, Duration.ofHours(1)).get().message())
        .contains("while it migrated");
  }

  @Test
  void aTpmKeepsItsStateWithTheDiskAndItsEndIsTheTasks() throws Exception {
    var image = lab.image(VmLab.COUNT_IN_TPM);
    var spec = task("tpm", image, "tpm: true", volume("sealed", "/", 0));
    var pid = lab.run(spec).pid();
    lab.awaitLine("tpm", "a");
    var adopted = lab.restart().get("tpm");
    lab.prompt("tpm", "b");

    var swtpm =
        ProcessHandle.of(pid).orElseThrow().descendants().toList().stream()
            .filter(each -> each.info().command().orElse("").endsWith("/swtpm"))
            .findAny()
            .orElseThrow();
    var proc = Path.of("/proc/" + swtpm.pid());
    assertThat(Files.readString(proc.resolve("status")))
        .contains("Uid:\t" + lab.runtime().vm("tpm").uid(), "CapBnd:\t0000000000000000")
        .contains("NoNewPrivs:\t1", "Seccomp:\t2");
    assertThat(Files.readString(proc.resolve("cgroup")))
        .isEqualTo(Files.readString(Path.of("/proc/" + pid, "cgroup")));
    assertThat(proc.resolve("root/etc/passwd")).doesNotExist();
    for (var descriptor : FileTree.list(proc.resolve("fd"))) {
      assertThat(Files.readSymbolicLink(descriptor).toString()).doesNotContain("disk");
    }
    swtpm.destroyForcibly();
    assertThat(exitOf(adopted).success()).isFalse();
    assertThat(exitOf(adopted).message()).contains("swtpm, the guest's TPM, has ended");
    lab.runtime().remove("tpm");

    lab.run(task("tpm", image, "tpm: false", volume("sealed", "/", 0)));
    lab.awaitLine("tpm", "2");
    lab.runtime().remove("tpm");
    var again = lab.run(spec);
    lab.awaitLine("tpm", "c");
    var helpers = ProcessHandle.of(again.pid()).orElseThrow().descendants().toList();
    assertThat(lab.runtime().stop("tpm", null, Duration.ZERO).get().message())
        .contains("did not power off");
    assertThat(helpers).isNotEmpty().allMatch(each -> each.info().command().isEmpty());
    lab.runtime().remove("tpm");

    var state = data("sealed").resolve(Swtpm.FILE);
    var torn = Files.readAllBytes(state);
    Arrays.fill(torn, 300, torn.length, (byte) 0);
    Files.write(state, torn);
    assertThatThrownBy(() -> lab.run(spec))
        .hasMessageContainingAll("the TPM does not start", Swtpm.LAST_GOOD);
    assertThat(state).hasBinaryContent(torn);
    lab.runtime().remove("tpm");
    Files.writeString(state, "damaged".repeat(100));
    assertThatThrownBy(() -> lab.run(spec)).hasMessageContaining("tpm-state of volume sealed");
    assertThat(state).hasContent("damaged".repeat(100));
    lab.runtime().remove("tpm");

    // The failed starts have left the copy alone, which lacks only the last task's count.
    Files.write(state, Files.readAllBytes(state.resolveSibling(Swtpm.LAST_GOOD)));
    lab.run(spec);
    lab.awaitLine("tpm", "c");
    lab.runtime().remove("tpm");
  }

  @Test
  void aTpmDoesNotChangeHowAGuestsEndIsReported() throws Exception {
    assertThat(boots(task("tpm-off", ends, "tpm: true", ""))).containsExactly("1");
    var exit = exitOf(lab.run(task("tpm-panic", lab.image(VmLab.PANIC), "tpm: true", "")));
    assertThat(exit.message()).contains("the guest has panicked");
    lab.runtime().remove("tpm-panic");
  }

  @Test
  void theTrialOfKvmPassesWhereGuestCodeIsNotInterpreted(@TempDir Path scratch) throws Exception {
    assertThat(Qemu.runsFast(Qemu.program(), "tcg", scratch)).isTrue();
    assertThat(Qemu.runsFast(Qemu.program(), "none", scratch)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "firmware: FIRMWARE_UEFI disk_bus: DISK_BUS_SATA cpus: 2",
        "disk_bus: DISK_BUS_SCSI"
      })
  @ReleaseOnly(
      cheaper = {
        "VmHardwareTest",
        "VmStory#aStopPressesThePowerButtonAndTheNextGuestFindsTheKeptDisk"
      })
  void linuxPowersOffAtTheButtonOfTheNextDaemon(String hardware) throws Exception {
    var files = Files.createTempDirectory(lab.containers.directory, "linux");
    Files.copy(Guest.SMALL.disk(), Files.createDirectory(files.resolve("disk")).resolve("disk"));
    var image = lab.containers.registry.push("linux", "1", Map.of(), List.of(Layers.pack(files)));
    try {
      lab.run(task("linux", image, "memory_bytes: 268435456 " + hardware, ""));
      lab.awaitLine("linux", "guest: ready");
      lab.restart();
      assertThat(lab.runtime().stop("linux", null, Duration.ofMinutes(1)).get().code()).isZero();
      assertThat(lab.lines("linux")).anyMatch(line -> line.endsWith("guest: power button"));
    } finally {
      lab.runtime().remove("linux");
    }
  }
}
