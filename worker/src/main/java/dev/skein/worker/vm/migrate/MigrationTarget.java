package dev.skein.worker.vm.migrate;

import dev.skein.model.image.PullPolicy;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.MachineOffer;
import dev.skein.proto.v1.MachineSent;
import dev.skein.proto.v1.MachineStream;
import dev.skein.proto.v1.Peer;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.agent.effect.IncomingVmTask;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.transfer.TransferStream;
import dev.skein.worker.vm.IncomingVm;
import dev.skein.worker.vm.RunningVm;
import dev.skein.worker.vm.Swtpm;
import dev.skein.worker.vm.VmDisk;
import dev.skein.worker.vm.VmIdentities;
import dev.skein.worker.vm.VmIdentityFile;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;

/// The target's end of one migration, until the switch. The VM follows the leader's order; the
/// source gives only data, the sizes of the disks and the identity. The job's thread calls it.
final class MigrationTarget implements AutoCloseable {
  private static final Duration POLL = Duration.ofMillis(250);
  private static final String SENT = "sent";
  private static final String NBD = "nbd";
  private static final String MEMORY = "incoming";

  private final VolumeOrder order;
  private final QemuMigrator.Parts parts;
  private final MigrationStreams streams = new MigrationStreams();
  private final MigrationEvents events = new MigrationEvents();
  private List<PortConfig> ports = List.of();
  private long received;

  /// The time at which the guest was paused, by this node's monotonic clock.
  private volatile long pausedAt;

  MigrationTarget(QemuMigrator.Parts parts, VolumeOrder order) {
    this.parts = parts;
    this.order = order;
  }

  void receive(Path staging, Consumer<VolumeProgress> progress)
      throws IOException, RuntimeRejection, InterruptedException {
    var id = order.getJob().getTaskId();
    var task = IncomingVmTask.of(order, parts.hostname());
    var images = TaskImages.of(order.getTaskSpec());
    Consumer<String> activity =
        text -> progress.accept(VolumeProgress.newBuilder().setActivity(text).build());
    var fetched =
        PullPolicy.isNever(order.getTaskSpec())
            ? parts.vms().fetchWithoutPull(id, images, activity)
            : parts.vms().fetch(id, images, activity);
    // The download has its own thread, because an interrupt does not end the wait for a socket.
    var offered = new FutureTask<>(() -> download(staging, progress));
    var downloader = MigrationStreams.start(offered);
    MachineOffer offer;
    try {
      offer = offered.get();
    } catch (ExecutionException e) {
      throw new IOException(lost(Objects.requireNonNull(e.getCause())), e);
    } catch (InterruptedException e) {
      close();
      downloader.join();
      throw e;
    }
    var guest = Objects.requireNonNull(task.network().guest());
    var identity =
        offer.hasIdentity()
            ? VmIdentityFile.checked(offer.getIdentity())
            : VmIdentities.older(id, guest.getCardsList());
    if (identity.getPluggedCount() != guest.getCardsCount()) {
      throw new IOException("the machine has other cards on node " + order.getSourceName());
    }
    parts.network().setFirewallPolicy(id, order.getTaskFirewall());
    var attached =
        parts.network().attach(task.network().forGuest(VmIdentities.complete(guest, identity)));
    ports = attached.ports();
    var arrival =
        new IncomingVm(staging, offer.getDisksMap(), offer.getSeed().toByteArray(), identity);
    var vm = fetched.receive(task.spec(), task.provisions(attached), arrival);
    var qmp = vm.qmp();
    streams.add(qmp.listen(events)::run);
    qmp.execute(
        "nbd-server-start",
        Map.of(
            "addr",
            Map.of("type", "unix", "data", Map.of("path", RunningVm.EXCHANGE + "/" + NBD))));
    var volumes = vm.disks().stream().map(VmDisk::volume).filter(name -> !name.isEmpty());
    if (!volumes.allMatch(order.getJob().getVolumesList()::contains)) {
      throw new IOException("the machine has a volume that the job lacks");
    }
    var nodes = vm.disks().stream().filter(disk -> !disk.readOnly()).map(VmDisk::node).toList();
    if (!offer.getDisksMap().keySet().equals(Set.copyOf(nodes))) {
      throw new IOException("the machine has other disks on node " + order.getSourceName());
    }
    for (var node : nodes) {
      qmp.execute(
          "block-export-add",
          Map.of("type", "nbd", "id", "export-" + node, "node-name", node, "writable", true));
      relay(request(MachineStream.MACHINE_STREAM_DISK).setDisk(node), vm, NBD);
    }
    MirrorCommands.enable(vm, "events");
    qmp.execute("migrate-incoming", Map.of("uri", "unix:" + RunningVm.EXCHANGE + "/" + MEMORY));
    relay(request(MachineStream.MACHINE_STREAM_MEMORY), vm, MEMORY);
  }

  private MachineOffer download(Path staging, Consumer<VolumeProgress> progress)
      throws IOException {
    // A source of release 0.9.0 refuses some migrations without the marker.
    var control =
        link(request(MachineStream.MACHINE_STREAM_CONTROL).setTakesIdentity(true)).input();
    var offer = MachineOffer.parseFrom(MigrationStreams.read(control));
    MigrationStreams.start(() -> awaitSent(control));
    for (var name : order.getJob().getVolumesList()) {
      var request = request(MachineStream.MACHINE_STREAM_FILES).setVolume(name);
      try (var link = link(request)) {
        StaticFileCopy.unpack(counted(link, progress), staging.resolve(name));
        link.end("");
      }
      if (offer.containsReadOnly(name)) {
        try (var link = link(request.setDisk(offer.getReadOnlyOrThrow(name)))) {
          StaticFileCopy.receiveDisk(
              counted(link, progress), staging.resolve(name), request.getDisk());
          link.end("");
        }
      }
    }
    return offer;
  }

  private InputStream counted(TransferStream link, Consumer<VolumeProgress> progress) {
    return new FilterInputStream(link.input()) {
      @Override
      public int read(byte[] into, int from, int length) throws IOException {
        var count = in.read(into, from, length);
        received += Math.max(0, count);
        progress.accept(
            VolumeProgress.newBuilder()
                .setActivity("copying files")
                .setBytesDone(received)
                .build());
        return count;
      }
    };
  }

  private void awaitSent(InputStream control) {
    try {
      var sent = MachineSent.parseFrom(MigrationStreams.read(control));
      pausedAt = parts.transfers().now() - sent.getPausedNanos();
      parts.network().importFlows(order.getJob().getTaskId(), sent.getFlows().toByteArray());
      events.note(SENT);
    } catch (IOException | RuntimeException e) {
      events.fail(lost(e));
    }
  }

  private String lost(Throwable cause) {
    return "cannot copy from node %s: %s"
        .formatted(
            order.getSourceName(),
            Objects.requireNonNullElse(cause.getMessage(), "the connection has ended"));
  }

  private VolumeRequest.Builder request(MachineStream stream) {
    return VolumeRequest.newBuilder().setJobId(order.getJob().getId()).setStream(stream);
  }

  private TransferStream link(VolumeRequest.Builder request) throws IOException {
    var source =
        Peer.newBuilder()
            .setNodeId(order.getJob().getSourceNodeId())
            .setName(order.getSourceName())
            .setAddr(order.getSourceAddr())
            .setPort(order.getSourcePort());
    return streams.add(parts.transfers().link(source.build(), request.build()));
  }

  private void relay(VolumeRequest.Builder request, RunningVm vm, String socket)
      throws IOException {
    var qemu = streams.add(new ExchangeSockets(vm.exchange()).connect(socket));
    var link = link(request);
    MigrationStreams.start(() -> MigrationStreams.relay(link, qemu));
  }

  /// QEMU's own completion is not enough: the source's may have failed, and continued the guest.
  List<PortConfig> awaitGuest(RunningVm vm) throws IOException, InterruptedException {
    for (var event : List.of("MIGRATION completed", SENT)) {
      while (!events.await(event, POLL)) {
        if (!vm.runs()) {
          throw new IOException(
              "QEMU has ended on node %s: %s"
                  .formatted(order.getTargetName(), vm.view().exit().join().message()));
        }
      }
    }
    vm.qmp().execute("nbd-server-stop");
    Swtpm.sync(vm);
    return ports;
  }

  Duration pause() {
    return Duration.ofNanos(Math.max(0, parts.transfers().now() - pausedAt));
  }

  @Override
  public void close() {
    streams.close();
  }
}
