package dev.skein.chaos.gate;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultRequirement;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.TestLab;
import dev.skein.host.process.Programs;
import dev.skein.worker.sandbox.Layers;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// Faults that need containers. Each brings its own services, checks what becomes of them, and
/// removes them. They need no dead-man process: all that they hurt goes with the lab.
final class ContainerFaults {
  static final List<Fault> ALL =
      List.of(
          fault(
              "containerd.kill",
              "containerd is killed",
              "Containers run on, and one that ends meanwhile is replaced later.",
              ContainerFaults::killContainerd),
          fault(
              "shim.kill",
              "A container's shim is killed",
              "The container ends and is replaced.",
              ContainerFaults::killShim),
          fault(
              "registry.gone",
              "The registry is gone",
              "An image on the node still starts; another one says why not, and starts later.",
              ContainerFaults::loseRegistry),
          fault(
              "pull.disk-full",
              "The disk fills during a pull",
              "The task says so, and runs once there is room.",
              ContainerFaults::fillDisk),
          InterruptedMove.FAULT,
          InterruptedStandby.FAULT);

  private static final int LAYER_BYTES = 4 << 20;

  private ContainerFaults() {}

  private static Fault fault(String name, String summary, String expected, Fault.Action action) {
    return new Fault(
        name, summary, expected, List.of(FaultRequirement.DISK), true, List.of(), action);
  }

  /// Why a lab can't have one of these faults; empty if it can, and for other faults.
  static Optional<String> unsupported(Fault fault, TestLab lab) {
    if (ALL.contains(fault) && lab.sandbox().isEmpty()) {
      return Optional.of(
          "needs root and: apt-get install containerd runc docker-registry busybox-static");
    }
    return fault.equals(InterruptedStandby.FAULT) ? DatabaseReplica.obstacle() : Optional.empty();
  }

  private static Sandbox sandbox(FaultTarget site) {
    return ((TestLab) site.cluster()).sandbox().orElseThrow();
  }

  private static Injection killContainerd(FaultTarget site) throws IOException {
    var containerd = sandbox(site).containerd(site.member().name()).server();
    var survivor = Witness.create(site, sandbox(site).image());
    var victim = Witness.create(site, sandbox(site).image());
    var surviving = survivor.awaitProcess();
    var dying = victim.awaitProcess();
    containerd.kill();
    dying.destroyForcibly();
    return () -> {
      containerd.start();
      victim.awaitError("137");
      victim.awaitProcess();
      if (!survivor.awaitProcess().equals(surviving)) {
        throw new IOException("a container did not survive containerd");
      }
      survivor.remove();
      victim.remove();
    };
  }

  private static Injection killShim(FaultTarget site) throws IOException {
    var witness = Witness.create(site, sandbox(site).image());
    var parent = witness.awaitProcess().parent();
    parent
        .filter(sandbox(site).containerd(site.member().name()).shims()::contains)
        .orElseThrow()
        .destroyForcibly();
    return () -> {
      witness.awaitError("shim|137");
      witness.awaitProcess();
      witness.remove();
    };
  }

  private static Injection loseRegistry(FaultTarget site) throws IOException {
    var registry = sandbox(site).registryOf(site.member().name());
    var present = Witness.create(site, sandbox(site).image());
    var first = present.awaitProcess();
    registry.kill();
    first.destroyForcibly();
    var absent = Witness.create(site, newImage(site));
    present.awaitError("137");
    present.awaitProcess();
    absent.awaitError("can't be reached");
    return () -> {
      registry.start();
      absent.awaitProcess();
      present.remove();
      absent.remove();
    };
  }

  /// Puts containerd's downloads on a file system that holds half a layer.
  private static Injection fillDisk(FaultTarget site) throws IOException {
    var downloads =
        sandbox(site)
            .containerd(site.member().name())
            .server()
            .directory()
            .resolve("root/io.containerd.content.v1.content/ingest");
    Programs.output(
        "mount",
        "-t",
        "tmpfs",
        "-o",
        "size=" + LAYER_BYTES / 2,
        "full",
        Files.createDirectories(downloads).toString());
    var witness = Witness.create(site, newImage(site));
    witness.awaitError("no space left");
    return () -> {
      Programs.output("umount", "--lazy", downloads.toString());
      witness.awaitProcess();
      witness.remove();
    };
  }

  private static String newImage(FaultTarget site) throws IOException {
    var sandbox = sandbox(site);
    var name = "image-" + site.random().nextLong(Long.MAX_VALUE);
    var layer = Layers.random(sandbox.directory().resolve(name), LAYER_BYTES, site.random());
    return sandbox.registry().push(name, "1", Map.of(), List.of(sandbox.layer(), layer));
  }
}
