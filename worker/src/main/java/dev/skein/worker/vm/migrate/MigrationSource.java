package dev.skein.worker.vm.migrate;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.skein.proto.v1.MachineOffer;
import dev.skein.proto.v1.MachineSent;
import dev.skein.proto.v1.MachineStream;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.transfer.TransferStream;
import dev.skein.worker.vm.RunningVm;
import dev.skein.worker.vm.VmDisk;
import java.io.IOException;
import java.io.OutputStream;
import java.net.StandardProtocolFamily;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The source's end of one migration. Each of the target's connections has a thread, and the job's
/// thread commands QEMU.
final class MigrationSource implements AutoCloseable {
  private static final Duration STALL = Duration.ofSeconds(150);
  private static final Duration POLL = Duration.ofMillis(250);
  private static final String MEMORY = "memory";

  /// QEMU pauses the guest once it can send the rest within a limit, by default 300 ms. Our limit
  /// begins low and grows with each pass, so a quiet guest hardly pauses and a busy guest still
  /// ends.
  private static final int DOWNTIME_STEP_MS = 10;

  private static final int DOWNTIME_MAX_MS = 250;

  /// This rate replaces QEMU's default of 128 MiB a second.
  private static final long UNLIMITED = 1L << 40;

  final VolumeJob job;
  private final QemuMigrator.Parts parts;
  private final RunningVm vm;
  private final Path volumes;
  private final List<VmDisk> disks;
  private final MigrationStreams streams = new MigrationStreams();
  private final MigrationEvents events = new MigrationEvents();
  private final Set<String> opened = ConcurrentHashMap.newKeySet();
  private volatile @Nullable TransferStream control;
  private volatile boolean finishing;
  private volatile boolean released;

  MigrationSource(QemuMigrator.Parts parts, VolumeJob job, RunningVm vm, Path volumes)
      throws IOException {
    this.parts = parts;
    this.job = job;
    this.vm = vm;
    this.volumes = volumes;
    disks = vm.disks().stream().filter(disk -> !disk.readOnly()).toList();
    streams.add(vm.qmp().listen(events)::run);
  }

  /// Whether the guest may be slowed or paused.
  boolean isFinishing() {
    return finishing;
  }

  /// Whether the guest's last state may have left.
  boolean hasReleased() {
    return released;
  }

  /// Serves one connection of the target, and returns when the connection has done its work.
  void serve(VolumeRequest request, TransferStream link) throws IOException {
    var stream = request.getStream();
    var name = stream + " " + request.getVolume() + " " + request.getDisk();
    try {
      if (!opened.add(name)) {
        throw new IOException("the target's daemon has restarted");
      }
      streams.add(link);
      switch (stream) {
        case MACHINE_STREAM_CONTROL -> offer(link);
        case MACHINE_STREAM_FILES -> sendFiles(request, link);
        case MACHINE_STREAM_DISK -> relay(link, MirrorCommands.name(disks.indexOf(disk(request))));
        case MACHINE_STREAM_MEMORY -> relay(link, MEMORY);
        default -> throw new IOException("it does not know the stream");
      }
    } catch (IOException e) {
      var why = Objects.requireNonNullElse(e.getMessage(), "the connection has ended");
      events.fail(
          stream == MachineStream.MACHINE_STREAM_CONTROL && !(e instanceof TransferStream.Refusal)
              ? "the target does not answer: " + why
              : why);
      link.end(why);
    }
  }

  private VmDisk disk(VolumeRequest request) throws IOException {
    return disks.stream()
        .filter(disk -> disk.node().equals(request.getDisk()))
        .findFirst()
        .orElseThrow(() -> new IOException("the machine has no such disk"));
  }

  private void offer(TransferStream link) throws IOException {
    control = link;
    var offer = MachineOffer.newBuilder().setSeed(ByteString.copyFrom(vm.seed()));
    var identity = vm.identity();
    if (identity != null) {
      offer.setIdentity(identity);
    }
    for (var disk : vm.disks()) {
      if (!disk.readOnly()) {
        offer.putDisks(disk.node(), disk.bytes());
      } else if (!disk.volume().isEmpty()) {
        offer.putReadOnly(disk.volume(), disk.file());
      }
    }
    MigrationStreams.write(link, offer.build());
    link.receive(OutputStream.nullOutputStream());
  }

  private void sendFiles(VolumeRequest request, TransferStream link) throws IOException {
    var name = request.getVolume();
    if (!job.getVolumesList().contains(name)) {
      throw new IOException("the job has no such volume");
    }
    var out = link.output(job.getBytesPerSecond());
    var files =
        vm.disks().stream().filter(disk -> name.equals(disk.volume())).map(VmDisk::file).toList();
    if (files.contains(request.getDisk())) {
      StaticFileCopy.sendDisk(volumes.resolve(name), request.getDisk(), out);
    } else {
      StaticFileCopy.pack(volumes.resolve(name), files, out);
    }
    link.end("");
    // Closing first might reset the connection before the target has read everything.
    link.receive(OutputStream.nullOutputStream());
  }

  private void relay(TransferStream link, String name) throws IOException {
    try (var listener = streams.add(ServerSocketChannel.open(StandardProtocolFamily.UNIX))) {
      new ExchangeSockets(vm.exchange()).bind(listener, name, vm.uid());
      events.note(name);
      MigrationStreams.relay(link, streams.add(listener.accept()));
    }
  }

  /// Copies one disk after the other, so that each may have the job's whole rate.
  void mirror(Consumer<VolumeProgress> progress) throws IOException, InterruptedException {
    // Loads the classes, so that the call in the pause is quick.
    var _ = parts.network().exportFlows(vm.id());
    do {
      // The target has no port without a report. The leader limits this wait.
      progress.accept(VolumeProgress.newBuilder().setActivity("waiting for the target").build());
    } while (!has(MEMORY));
    for (var i = 0; i < disks.size(); i++) {
      var name = MirrorCommands.name(i);
      await(name, () -> 0);
      MirrorCommands.start(vm, disks.get(i), name, job.getBytesPerSecond());
      await(
          "BLOCK_JOB_READY " + name,
          () -> {
            var now = MirrorCommands.progress(vm);
            progress.accept(now);
            return now.getBytesDone();
          });
    }
  }

  void handOver(Consumer<VolumeProgress> progress) throws IOException, InterruptedException {
    // The hold is written before the pause, because a busy file system takes seconds for it.
    vm.hold();
    finishing = true;
    var qmp = vm.qmp();
    MirrorCommands.enable(vm, "events", "auto-converge", "pause-before-switchover");
    var rate = job.getBytesPerSecond() == 0 ? UNLIMITED : job.getBytesPerSecond();
    qmp.execute(
        "migrate-set-parameters",
        Map.of("max-bandwidth", rate, "downtime-limit", DOWNTIME_STEP_MS));
    qmp.execute("migrate", Map.of("uri", "unix:" + RunningVm.EXCHANGE + "/" + MEMORY));
    await("MIGRATION pre-switchover", () -> copyMemory(progress));

    var flows = new FutureTask<>(() -> parts.network().exportFlows(vm.id()));
    MigrationStreams.start(flows);
    for (var i = 0; i < disks.size(); i++) {
      // A mirror that is ready flushes its target and completes.
      qmp.execute("block-job-cancel", Map.of("device", MirrorCommands.name(i)));
    }
    for (var i = 0; i < disks.size(); i++) {
      await("BLOCK_JOB_COMPLETED " + MirrorCommands.name(i), () -> 0);
    }
    released = true;
    qmp.execute("migrate-continue", Map.of("state", "pre-switchover"));
    // Until this event, an error makes QEMU continue the guest, even if the target has it all.
    await("MIGRATION completed", () -> 0);
    try {
      var sent = MachineSent.newBuilder().setFlows(ByteString.copyFrom(flows.get()));
      sent.setPausedNanos(Duration.between(events.stoppedAt(), parts.clock().instant()).toNanos());
      MigrationStreams.write(Objects.requireNonNull(control), sent.build());
    } catch (ExecutionException e) {
      throw new IOException("the guest's connections can't be read: " + e.getMessage(), e);
    }
  }

  /// Returns a number that grows as less memory is left.
  private long copyMemory(Consumer<VolumeProgress> progress) throws IOException {
    var limit =
        Math.clamp((long) DOWNTIME_STEP_MS * events.passes(), DOWNTIME_STEP_MS, DOWNTIME_MAX_MS);
    vm.qmp().execute("migrate-set-parameters", Map.of("downtime-limit", limit));
    var ram = status().getAsJsonObject("ram");
    if (ram == null || ram.get("dirty-sync-count").getAsLong() == 0) {
      return Long.MIN_VALUE;
    }
    var done = ram.get("transferred").getAsLong();
    var left = ram.get("remaining").getAsLong();
    progress.accept(
        VolumeProgress.newBuilder()
            .setActivity("copying memory")
            .setBytesDone(done)
            .setBytesTotal(done + left)
            .build());
    return -left;
  }

  private JsonObject status() throws IOException {
    return vm.qmp().execute("query-migrate").getAsJsonObject();
  }

  private interface Gauge {
    long read() throws IOException;
  }

  /// Fails when the gauge has not reached a new height for long.
  private void await(String event, Gauge gauge) throws IOException, InterruptedException {
    var best = Long.MIN_VALUE;
    var deadline = parts.transfers().now() + STALL.toNanos();
    while (!has(event)) {
      var now = gauge.read();
      if (now > best) {
        best = now;
        deadline = parts.transfers().now() + STALL.toNanos();
      } else if (parts.transfers().now() - deadline > 0) {
        throw new IOException(
            "no progress for %d seconds: the guest writes faster than the nodes copy"
                .formatted(STALL.toSeconds()));
      }
    }
  }

  private boolean has(String event) throws IOException, InterruptedException {
    var has = events.await(event, POLL);
    if (!vm.runs()) {
      throw new IOException("the machine has stopped");
    } else if (events.has("MIGRATION failed")) {
      var why = status().get("error-desc");
      throw new IOException(
          "the memory can't be copied" + (why == null ? "" : ": " + why.getAsString()));
    }
    return has;
  }

  /// Sends the target the reason, because the target's report may reach the leader first.
  void giveUp(String reason) {
    try {
      Objects.requireNonNull(control).end(reason);
    } catch (IOException e) {
      // The target has heard of the end already.
    }
    close();
  }

  @Override
  public void close() {
    streams.close();
  }
}
