package dev.skein.worker.vm.migrate;

import static dev.skein.worker.vm.VmLab.volume;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.MachineStream;
import dev.skein.proto.v1.Peer;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.agent.Lab;
import dev.skein.worker.agent.session.LeaderCalls;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.transfer.PeerTls;
import dev.skein.worker.transfer.SelfSignedTls;
import dev.skein.worker.transfer.TransferConfig;
import dev.skein.worker.vm.RunningVm;
import dev.skein.worker.vm.VmLab;
import dev.skein.worker.volume.job.VolumeCopier;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.FutureTask;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Two real runtimes with TLS between them. The test is the leader and both agents.
@Tag("root")
@Timeout(300)
class QemuMigratorTest {
  private static final String ID = "vm";
  private static final long MIB = 1 << 20;

  private SSLContext tls;
  private Node source;
  private Node target;
  private TaskSpec spec;
  private VolumeOrder.Builder order;

  private final class Node {
    final VmLab lab = new VmLab();
    final NodeTransfers transfers;
    volatile String peer;
    QemuMigrator migrator;

    Node(String firstPeer) throws Exception {
      peer = firstPeer;
      PeerTls secured =
          (socket, calling) -> {
            var made = (SSLSocket) tls.getSocketFactory().createSocket(socket, null, 0, true);
            made.setUseClientMode(calling);
            return new PeerTls.Secured(made, peer);
          };
      var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
      var config =
          new TransferConfig(address, 0, secured, InstantSource.system(), System::nanoTime);
      transfers =
          new NodeTransfers(config, lab.containers.directory, new LeaderCalls(Optional::empty));
      migrator = open();
    }

    private QemuMigrator open() throws IOException {
      var parts =
          new QemuMigrator.Parts(
              lab.runtime(),
              new Lab.SimulatedPorts(),
              transfers,
              "host",
              InstantSource.system(),
              _ -> false,
              () -> false);
      var opened = new QemuMigrator(parts, lab.containers.directory.resolve("migrations"));
      opened.recover();
      return opened;
    }

    void restart() throws Exception {
      migrator.close();
      lab.restart();
      migrator = open();
    }

    RunningVm vm() throws IOException {
      return lab.runtime().vm(ID);
    }

    VolumeStaging shelf() {
      return new VolumeStaging(
          lab.containers.runtime().volumes(), _ -> false, "boot", InstantSource.system());
    }

    Path file(String volume, String name) throws IOException {
      return shelf().store().directory().resolve(volume).resolve("_data").resolve(name);
    }

    void close() throws Exception {
      migrator.close();
      transfers.close();
      lab.close();
    }
  }

  @SuppressWarnings("JavaUtilDate")
  @BeforeEach
  void start() throws Exception {
    tls = SelfSignedTls.context();
    source = new Node("target");
    target = new Node("source");
    var mounts =
        volume("root", "/", 0)
            + volume("extra", "/dev/extra", 64 * MIB)
            + volume("fixed", "/dev/fixed", 64 * MIB).replace("target:", "read_only: true target:");
    var image = source.lab.image(VmLab.COUNT_IN_TPM);
    // The further disks are added later, so their slots don't follow from the spec.
    source.lab.run(VmLab.task("first", image, "", volume("root", "/", 0)));
    source.lab.awaitLine("first", "1");
    source.lab.runtime().remove("first");
    spec = VmLab.task(ID, image, "tpm: true", mounts);
    source.lab.run(spec);
    source.lab.awaitLine(ID, "a");
    var options = Objects.requireNonNull(spec.container());
    order = VolumeOrder.newBuilder().setSourceAddr("127.0.0.1").setSourceName("w1");
    order.getTaskSpecBuilder().setRuntime("vm").setContainerSpec(options.spec());
    order.getTaskSpecBuilder().addNetworksBuilder().setTarget("none");
    order.getTaskBuilder().setId(ID).getStatusBuilder().setVm(source.vm().status());
    order
        .getJobBuilder()
        .setTaskId(ID)
        .setSourceNodeId("source")
        .setTargetNodeId("target")
        .addVolumes("root")
        .addVolumes("extra")
        .addVolumes("fixed")
        .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING);
  }

  @AfterEach
  void stop() throws Exception {
    try {
      source.close();
    } finally {
      target.close();
    }
  }

  private VolumeJob job() {
    return order.getJob();
  }

  private VolumeCopier.Serving serve(String jobId) throws Exception {
    order.getJobBuilder().setId(jobId);
    var serving = source.migrator.serve(order.build(), source.shelf().store().directory());
    order.setSourcePort(serving.port());
    return serving;
  }

  private void mirror() throws Exception {
    target.shelf().reserve(job());
    target.migrator.receive(order.build(), target.shelf().staging(job()), _ -> {});
    target.shelf().sync(job());
    source.migrator.mirror(job(), _ -> {});
  }

  private void handOver() throws Exception {
    source.migrator.handOver(job(), _ -> {});
    var _ = target.migrator.awaitGuest(job());
    target.shelf().markComplete(job());
  }

  private void fail() throws Exception {
    source.migrator.undo(job());
    target.migrator.undo(job());
    target.shelf().discard(job());
    assertThat(source.vm().state()).isEqualTo("running");
    assertThat(target.lab.runtime().arriving()).isEmpty();
  }

  @Test
  void aGuestGoesOnAtTheSourceAfterEachFailureAndAtTheTargetOnlyAfterTheSwitch() throws Exception {
    Files.writeString(source.file("root", "notes"), "kept");
    for (var name : Set.of("extra", "fixed")) {
      try (var disk = new RandomAccessFile(source.file(name, "disk.raw").toFile(), "rw")) {
        disk.seek(33 * MIB);
        disk.writeBytes(name);
      }
    }

    try (var serving = serve("lost-target")) {
      source.peer = "stranger";
      var peer = Peer.newBuilder().setNodeId("source").setAddr("127.0.0.1").setPort(serving.port());
      var request =
          VolumeRequest.newBuilder()
              .setJobId("lost-target")
              .setStream(MachineStream.MACHINE_STREAM_CONTROL);
      try (var link = target.transfers.link(peer.build(), request.build())) {
        assertThatThrownBy(link.input()::read).hasMessageContaining("no order");
      }
      source.peer = "target";
      mirror();
      target.restart();
      assertThat(target.lab.runtime().arriving()).isEmpty();
      assertThatThrownBy(() -> source.migrator.handOver(job(), _ -> {}))
          .isInstanceOf(IOException.class);
      assertThat(source.vm().state()).as("before any order").isEqualTo("running");
    }
    fail();

    try (var _ = serve("cancelled")) {
      mirror();
      handOver();
    }
    source.restart();
    source.migrator.retain(Set.of());
    assertThat(source.vm().state()).isEqualTo("postmigrate");
    assertThat(source.vm().resume()).isFalse();
    fail();
    source.lab.prompt(ID, "b");

    try (var _ = serve("switched")) {
      mirror();
      // The volume's files have been copied, so this write can arrive only with the memory.
      source.lab.prompt(ID, "c");
      handOver();
    }
    target.restart();
    assertThat(target.vm().state()).isEqualTo("paused");
    var assigned = Task.newBuilder().setId(ID).setMigrationId("switched").build();
    var taken = new FutureTask<>(() -> target.migrator.takeOver(assigned));
    Thread.startVirtualThread(taken);
    target.shelf().place(job());
    var _ = target.migrator.moveIn(job());
    assertThat(taken.get().exit()).isNotDone();
    assertThat(target.vm().state()).isEqualTo("running");
    assertThat(source.vm().state()).isEqualTo("postmigrate");
    assertThat(target.shelf().store().users("root")).containsExactly(ID);
    assertThat(target.vm().identity()).isEqualTo(source.vm().identity());
    assertThat(target.file("root", "notes")).hasContent("kept");
    for (var name : Set.of("extra", "fixed")) {
      assertThat(Files.mismatch(source.file(name, "disk.raw"), target.file(name, "disk.raw")))
          .isEqualTo(-1);
    }

    // The guest counts its boots on the kept disk, and counts on in the TPM after a power cut.
    target.lab.runtime().remove(ID);
    target.lab.run(spec);
    ContainerLab.await(() -> target.lab.lines(ID).size() == 2);
    assertThat(target.lab.lines(ID)).containsExactly("3", "d");
  }
}
