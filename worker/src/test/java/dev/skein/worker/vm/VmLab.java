package dev.skein.worker.vm;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.model.task.TaskImages;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.proto.v1.VmSpec;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogStream;
import dev.skein.worker.sandbox.BootSectors;
import dev.skein.worker.sandbox.Layers;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/// A runtime of virtual machines on a [ContainerLab], with guests that are only a boot sector.
public final class VmLab {
  /// What a guest does after it has counted its boot.
  public static final String HALT = BootSectors.HALT;

  public static final String POWER_OFF = "ba0406b80020ef" + HALT;
  static final String PANIC = "ba0505b001ee" + HALT;
  static final String REBOOT_ONCE = "803f017509baf90cb006ee" + HALT + POWER_OFF;

  /// Prints 0 if it can read the sector at 1 GiB, and otherwise 1.
  static final String READ_FAR =
      "666a006668000020006a006800806a016a1089e6b442b280cd13b0301400baf803eeb00aee" + POWER_OFF;

  /// Raises a counter in the TPM's non-volatile memory and prints it as a letter, from `a`. It does
  /// so again for each byte on the serial port. The BIOS passes its commands on (`int 1Ah`):
  /// `TPM2_NV_DefineSpace`, `TPM2_NV_Increment` and `TPM2_NV_Read`.
  public static final String COUNT_IN_TPM =
      "bf667ce82600bf9b7ce82000bfc27ce81a00a01b800460baf803eeb00aeefbf4b2fdec"
          + "a80174f7b2f8ecebdab802bb66bb544350416631c96631d2be0080cd1ac3"
          + tpmCommand("012a", "", "0000000e01500000000b0202001200000008")
          + tpmCommand("0134", "01500000", "")
          + tpmCommand("014e", "01500000", "00080000");

  public final ContainerLab containers = new ContainerLab();
  private VmRuntime runtime = open();
  private int images;

  public VmLab() throws Exception {}

  /// The BIOS's input block with a command of the TPM's owner, whose password is empty.
  private static String tpmCommand(String code, String index, String parameters) {
    var body = "0000" + code + "40000001" + index + "00000009400000090000000000" + parameters;
    var bytes = 6 + body.length() / 2;
    return "%02x000000000100008002%08x%s".formatted(8 + bytes, bytes, body);
  }

  /// Sends a byte to the guest's serial port, and waits for a line.
  public void prompt(String id, String line) throws Exception {
    var address = UnixDomainSocketAddress.of(runtime.vm(id).socket(RunningVm.SERIAL));
    try (var serial = SocketChannel.open(address)) {
      serial.write(ByteBuffer.allocate(1));
      awaitLine(id, line);
    }
  }

  private VmRuntime open() throws IOException {
    var opened =
        new VmRuntime(
            containers.directory.resolve("vm"),
            containers.daemonId,
            containers.runtime(),
            InstantSource.system());
    opened.allowEmulation(true);
    return opened;
  }

  public VmRuntime runtime() {
    return runtime;
  }

  /// Replaces the runtimes, as the next daemon does, and returns the tasks that it finds.
  public Map<String, RunningTask> restart() throws Exception {
    runtime.close();
    containers.withoutRuntime(() -> {});
    runtime = open();
    containers.runtime().adopt();
    return runtime.adopt();
  }

  /// Pushes an image with one disk, and returns its name.
  public String image(String ending) throws IOException {
    return image(BootSectors.disk(ending));
  }

  String image(byte[] content) throws IOException {
    var files = containers.directory.resolve("guest" + ++images);
    var disk = Files.createDirectories(files.resolve("disk")).resolve("disk.img");
    // As in KubeVirt's images, which others than the owner can't read.
    Files.setAttribute(Files.write(disk, content), "unix:mode", 0440);
    return containers.registry.push("guest" + images, "1", Map.of(), List.of(Layers.pack(files)));
  }

  /// A task whose `hardware` is a [VmSpec] and whose `settings` are a [ContainerSpec], both in
  /// protobuf's text format.
  public static TaskSpec task(String id, String image, String hardware, String settings)
      throws IOException {
    var vm = VmSpec.newBuilder().setMemoryBytes(Vms.MEMORY_MIN);
    TextFormat.merge(hardware, vm);
    var spec = TextFormat.parse(settings, ContainerSpec.class).toBuilder().setImage(image);
    return TaskSpec.of(id, List.of())
        .withContainer(
            new ContainerOptions(spec.build(), DriverConfig.getDefaultInstance(), vm.build()));
  }

  /// The settings for a volume that is a disk.
  public static String volume(String name, String target, long bytes) {
    return "mounts { type: MOUNT_TYPE_VOLUME source: '%s' target: '%s' volume_options { disk_bytes: %d } }"
        .formatted(name, target, bytes);
  }

  public FetchedVm fetch(TaskSpec spec) throws IOException {
    var images = TaskImages.of(Objects.requireNonNull(spec.container()).spec());
    return runtime.fetch(spec.id(), images, _ -> {});
  }

  public RunningTask run(TaskSpec spec) throws Exception {
    return fetch(spec).prepare(spec).start(StartResources.of(null));
  }

  static TaskExit exitOf(RunningTask task) throws Exception {
    return task.exit().get(2, TimeUnit.MINUTES);
  }

  /// What the guest has written to its serial port.
  public List<String> lines(String id) throws Exception {
    var lines = new ArrayList<String>();
    try (var reader = runtime.logs(id, LogOptions.ALL)) {
      for (var entry = reader.next(); entry != null; entry = reader.next()) {
        if (entry.stream() == LogStream.STDOUT) {
          lines.add(entry.line().strip());
        }
      }
    }
    return lines;
  }

  public void awaitLine(String id, String line) throws Exception {
    ContainerLab.await(() -> lines(id).contains(line) || !runtime.vm(id).runs());
    assertThat(lines(id)).contains(line);
  }

  public void close() throws Exception {
    try {
      runtime.close();
      runtime = open();
      runtime.purge();
      runtime.close();
      assertThat(containers.containers()).isEmpty();
    } finally {
      containers.close();
    }
  }
}
