package dev.skein.worker.vm;

import static dev.skein.worker.vm.VmLab.HALT;
import static dev.skein.worker.vm.VmLab.task;
import static dev.skein.worker.vm.VmLab.volume;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonParser;
import com.google.protobuf.TextFormat;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Programs;
import dev.skein.host.process.Signal;
import dev.skein.proto.v1.VmExport;
import dev.skein.proto.v1.VmExportRequest;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.sandbox.BootSectors;
import dev.skein.worker.vm.guest.ThawGuard;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("root")
class VmCheckpointsTest {
  private static final long MIB = 1 << 20;

  private static VmLab lab;
  private static String image;

  @TempDir Path scratch;

  @BeforeAll
  static void open() throws Exception {
    lab = new VmLab();
    var disk = BootSectors.disk(HALT);
    disk[(int) MIB / 2] = 9;
    image = lab.image(disk);
  }

  @AfterAll
  static void close() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  private static VolumeStore store() {
    return lab.containers.runtime().volumes();
  }

  private static Path data(String volume) throws IOException {
    return Path.of(store().get(volume).getMountpoint());
  }

  /// Starts a guest with the volumes `NAME-root` and `NAME-data`, and awaits its count of boots.
  private static RunningVm boot(String name, long rootBytes, String count) throws Exception {
    var disks = volume(name + "-root", "/", rootBytes) + volume(name + "-data", "/dev/d", 64 * MIB);
    lab.run(task(name, image, "", disks));
    lab.awaitLine(name, count);
    return lab.runtime().vm(name);
  }

  private static void powerOff(String name) throws Exception {
    lab.runtime().stop(name, Signal.KILL, Duration.ZERO).join();
    lab.runtime().remove(name);
  }

  /// Writes through QEMU's block layer, as the guest would.
  private static void write(RunningVm vm, String node, String what) throws IOException {
    var line = "qemu-io -d %s-device/virtio-backend \"write %s\"".formatted(node, what);
    var answer = vm.qmp().execute("human-monitor-command", Map.of("command-line", line));
    assertThat(answer.getAsString()).isEmpty();
  }

  private static VolumeJob job(String id, String name) {
    var job = VolumeJob.newBuilder().setId(id);
    return job.addVolumes(name + "-root").addVolumes(name + "-data").build();
  }

  private static void take(String id, String name) throws Exception {
    var job = job(id, name);
    assertThat(lab.runtime().checkpoints().covers(job)).isTrue();
    var directory = store().checkpoints().begin(job);
    for (var volume : job.getVolumesList()) {
      Files.createDirectories(directory.resolve(volume).resolve("_data"));
    }
    lab.runtime().checkpoints().take(job, directory, _ -> {});
    store()
        .checkpoints()
        .complete(
            VolumeCheckpoint.newBuilder()
                .setId(id)
                .setGuest(true)
                .addAllVolumes(job.getVolumesList())
                .build());
  }

  private static Path extract(String id, String volume, Path target) throws Exception {
    try (var reading = store().checkpoints().open(id)) {
      var kept = reading.directory().resolve(volume).resolve("_data");
      lab.runtime().checkpoints().extract(kept, Files.createDirectories(target), _ -> {});
    }
    return target;
  }

  private static int byteAt(Path file, long offset) throws IOException {
    try (var access = new RandomAccessFile(file.toFile(), "r")) {
      access.seek(offset);
      return access.read();
    }
  }

  /// A layer's extents, as `FIRST_CLUSTER=KIND`.
  private static List<String> extents(Path layer) throws IOException {
    var map = Programs.output("qemu-img", "map", "--output=json", layer.toString());
    return JsonParser.parseString(map).getAsJsonArray().asList().stream()
        .map(each -> each.getAsJsonObject())
        .map(each ->
            (each.get("start").getAsLong() >> 16)
                + (each.get("data").getAsBoolean()
                    ? "=data"
                    : each.get("present").getAsBoolean() ? "=zero" : "=image"))
        .toList();
  }

  private static String snapshots(String volume) throws IOException {
    var layer = data(volume).resolve("disk0.qcow2").toString();
    return Programs.output("qemu-img", "snapshot", "-U", "-l", layer);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aCheckpointOutlivesWritesGrowthAndItsVolumes(boolean runs) throws Exception {
    var name = "kept" + runs;
    var vm = boot(name, 0, "1");
    write(vm, "disk0", "-z 128k 64k");
    write(vm, "data0", "-P 7 32M 4k");
    Files.writeString(data(name + "-data").resolve("note"), "before");
    if (!runs) {
      powerOff(name);
    }
    take(name, name);
    if (runs) {
      assertThat(vm.state()).isEqualTo("running");
      powerOff(name);
    }
    vm = boot(name, 8 * MIB, "2");
    write(vm, "disk0", "-P 8 64k 4M");
    write(vm, "data0", "-P 8 0 64M");
    Files.writeString(data(name + "-data").resolve("note"), "after");

    var root = extract(name, name + "-root", scratch.resolve("root"));
    assertThat(extents(root.resolve("disk0.qcow2")))
        .containsExactly("0=data", "1=image", "2=zero", "3=image");
    powerOff(name);
    for (var volume : List.of(name + "-root", name + "-data")) {
      FileTree.delete(data(volume));
      extract(name, volume, data(volume));
    }
    var raw = data(name + "-data").resolve("disk.raw");
    assertThat(raw).hasSize(64 * MIB);
    assertThat(List.of(byteAt(raw, 0), byteAt(raw, 32 * MIB))).containsExactly(0, 7);
    assertThat(Long.parseLong(Programs.output("stat", "-c%b", raw.toString()))).isLessThan(2048);
    assertThat(raw.resolveSibling("note")).hasContent("before");
    boot(name, 8 * MIB, "2");
    powerOff(name);
  }

  /// Returns the exported disks as raw files.
  private List<Path> export(String source, boolean vmdk) throws Exception {
    var text = "vmdk: %s source { name: 'x.1' image: '%s' %s }".formatted(vmdk, image, source);
    var out = new ByteArrayOutputStream();
    lab.runtime().export(TextFormat.parse(text, VmExportRequest.class), out);
    var in = new ByteArrayInputStream(out.toByteArray());
    var export = VmExport.getDefaultInstance();
    while (export.getDisksCount() == 0) {
      export = VmExport.parseDelimitedFrom(in);
    }
    assertThat(export.getIdentity().getUuid()).isNotEmpty();
    var disks = new ArrayList<Path>();
    for (var disk : export.getDisksList()) {
      var file = Files.write(scratch.resolve("file"), in.readNBytes((int) disk.getFileBytes()));
      disks.add(Files.createTempFile(scratch, "", ""));
      var format = vmdk ? "-fvmdk" : "-fqcow2";
      Programs.output("qemu-img", "convert", format, file + "", disks.getLast() + "");
      assertThat(disks.getLast()).hasSize(disk.getCapacityBytes());
    }
    // Only the image has these bytes.
    assertThat(byteAt(disks.getFirst(), MIB / 2)).isEqualTo(9);
    assertThat(in).isEmpty();
    assertThat(store().directory().resolve(".incoming")).isEmptyDirectory();
    return disks;
  }

  @Test
  void anExportHasOneInstantOfARunningOrStoppedGuestOrOfACheckpoint() throws Exception {
    var vm = boot("out", 0, "1");
    var mounts = volume("out-root", "/", 0) + volume("out-data", "/dev/d", 0);
    write(vm, "data0", "-P 1 0 4k");
    take("out", "out");
    write(vm, "data0", "-P 2 0 4k");
    assertThat(byteAt(export(mounts + "task_id: 'out'", true).get(1), 0)).isEqualTo(2);
    ContainerLab.await(() -> !snapshots("out-root").contains("export"));
    assertThat(byteAt(export(mounts + "checkpoint_id: 'out'", true).get(1), 0)).isEqualTo(1);
    var detached = volume("out-root", "/", 0) + "checkpoint_id: 'out'";
    assertThat(export(detached, true))
        .as("a disk that was removed since")
        .hasSize(2)
        .last()
        .satisfies(disk -> assertThat(byteAt(disk, 0)).isEqualTo(1));
    assertThatThrownBy(() -> export(volume("other", "/", 0) + "checkpoint_id: 'out'", true))
        .hasMessageContaining("lacks the boot disk's volume other");
    assertThatThrownBy(() -> export(mounts + "task_id: 'out'", false))
        .hasMessageContaining("has 2 disks");
    powerOff("out");
    assertThat(byteAt(export(mounts, true).get(1), 0)).isEqualTo(2);

    lab.run(task("unkept", image, "", ""));
    lab.awaitLine("unkept", "1");
    assertThat(byteAt(export("task_id: 'unkept'", false).getFirst(), 512)).isEqualTo(1);
    powerOff("unkept");
  }

  @Test
  void aGuestDeletesOnlyTheSnapshotsOfCheckpointsThatAreGone() throws Exception {
    var vm = boot("tidy", 0, "1");
    for (var id : List.of("first", "second", "third")) {
      take(id, "tidy");
    }
    vm.qmp().execute("blockdev-snapshot-internal-sync", Map.of("device", "disk0", "name", "own"));
    assertThat(FileTree.list(vm.exchange())).isEmpty();
    store().checkpoints().delete("first");
    ContainerLab.await(() -> !snapshots("tidy-root").contains("first"));
    powerOff("tidy");
    store().checkpoints().delete("second");
    boot("tidy", 0, "2");
    ContainerLab.await(() -> !snapshots("tidy-root").contains("second"));
    assertThat(snapshots("tidy-root")).contains("skein-third-", " own ");
    powerOff("tidy");
  }

  @Test
  void aPauseEndsWithItsDaemonAndTheNextDaemonEndsItsCopies() throws Exception {
    var vm = boot("left", 0, "1");
    var guard = ThawGuard.start(PauseGuard.class, vm.socket(RunningVm.MONITOR));
    vm.qmp().execute("stop");
    vm.close();
    guard.getOutputStream().close();
    assertThat(guard.waitFor()).isZero();
    try (var qmp = Qmp.connect(vm.socket(RunningVm.MONITOR))) {
      assertThat(qmp.execute("query-status").toString()).contains("\"status\":\"running\"");
    }

    lab.restart();
    vm = lab.runtime().vm("left");
    try (var copies = new RawDiskCopies(vm, lab.runtime().checkpoints().new Attempt().tag)) {
      copies.add(vm.disks().get(1), scratch.resolve("copy"));
    }
    vm.qmp().execute("stop");
    lab.restart();
    var adopted = lab.runtime().vm("left");
    var copies = new BlockJobs(adopted, node -> node.startsWith(RawDiskCopies.PREFIX));
    ContainerLab.await(() -> adopted.state().equals("running") && copies.nodes().isEmpty());
    assertThat(FileTree.list(adopted.exchange())).isEmpty();
    powerOff("left");
  }

  @Test
  void aMigratingGuestIsNeitherPausedNorContinued() throws Exception {
    var vm = boot("held", 0, "1");
    vm.hold();
    vm.qmp().execute("stop");
    assertThatThrownBy(() -> take("held", "held")).hasMessageContaining("migrating");
    assertThat(vm.state()).isEqualTo("paused");
    powerOff("held");
  }

  @Test
  void volumesWithLargeFilesBesideTheDisksAreLeftToTheCopyOfFiles() throws Exception {
    boot("large", 0, "1");
    Files.write(data("large-data").resolve("dump"), new byte[17 << 20]);
    assertThat(lab.runtime().checkpoints().covers(job("large", "large"))).isFalse();
    powerOff("large");
  }

  @Test
  void evenAFastCopyLeavesTheDisksReserve() throws Exception {
    var disk = Files.writeString(scratch.resolve("disk"), "x".repeat(960 << 10));
    var source = new QemuImg.Source(disk, "raw", "", null);
    var small = Files.createDirectory(scratch.resolve("small"));
    Programs.output("mount", "-t", "tmpfs", "-o", "size=1m", "small", small.toString());
    try {
      assertThatThrownBy(() -> new QemuImg(_ -> {}).convert(source, "raw", small.resolve("copy")))
          .hasMessageContaining("no room");
    } finally {
      Programs.output("umount", small.toString());
    }
  }

  @Test
  void qemuImgFindsNoFileThatAHeaderNames() throws Exception {
    var other = Files.write(scratch.resolve("other"), new byte[1 << 20]);
    var layer = scratch.resolve("layer");
    var options = "data_file=%s,data_file_raw=on".formatted(other);
    Programs.output("qemu-img", "create", "-fqcow2", "-o", options, layer.toString(), "1M");
    var source = new QemuImg.Source(layer, "qcow2", "", null);
    assertThatThrownBy(() -> new QemuImg(_ -> {}).convert(source, "raw", scratch.resolve("copy")))
        .hasMessageContaining("No such file");
  }
}
