package dev.skein.worker.vm;

import dev.skein.host.file.OpenFile;
import dev.skein.host.file.PathHandle;
import dev.skein.worker.vm.guest.ThawGuard;
import dev.skein.worker.volume.ProgressWatch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Takes one instant of a guest's disks, once. For one thread; calls block.
final class DiskSnapshot implements AutoCloseable {
  /// The directory of some disks' files, and where their instant is kept.
  ///
  /// @param files the names of the disks' files
  record Part(VmDiskFiles.Place place, List<String> files, KeptInstant kept) {}

  private record Disk(Part part, String name, PathHandle file) {
    boolean isLayer() {
      return KeptInstant.isLayer(name);
    }

    boolean cloned() throws IOException {
      return KeptInstant.clone(file.path(), part.kept.disk(name));
    }
  }

  private final List<Part> parts;
  private final String name;
  private final InstantSource clock;
  private final ProgressWatch watch;
  private final List<Disk> disks = new ArrayList<>();
  private Instant instant = Instant.EPOCH;

  /// @param name that of the layers' internal snapshots
  DiskSnapshot(List<Part> parts, String name, InstantSource clock, ProgressWatch watch) {
    this.parts = parts;
    this.name = name;
    this.clock = clock;
    this.watch = watch;
  }

  private void open() throws IOException {
    QemuImg.require();
    for (var part : parts) {
      part.kept.begin(name);
      QemuImg.requireReserve(part.kept.data(), 0);
      try (var directory = PathHandle.open(part.place.directory())) {
        for (var file : part.files) {
          disks.add(new Disk(part, file, directory.child(file)));
          if (disks.getLast().file.stat().type() != PathHandle.Type.REGULAR) {
            throw new IOException(part.place.describe(file) + " is no regular file");
          }
        }
      }
    }
    for (var disk : disks) {
      var link = disk.part.kept.disk(disk.name);
      if (disk.isLayer() && disk.part.place.volume().isEmpty()) {
        // Only the daemon writes to that directory, which may be on another file system.
        Files.createSymbolicLink(link, disk.part.place.directory().resolve(disk.name));
      } else if (disk.isLayer()) {
        link(disk.file, link);
      }
      // The pause would otherwise wait for the dirty pages.
      try (var file = new OpenFile(disk.file.path())) {
        file.writeOut();
      }
    }
  }

  static void link(PathHandle file, Path link) throws IOException {
    try (var directory = PathHandle.open(link.resolve("..").normalize())) {
      directory.makeHardLink(link.getFileName().toString(), file);
    }
  }

  /// Takes the instant of a running guest.
  ///
  /// @param tag see [RawDiskCopies]
  /// @param turn runs the pause when no other job freezes the guest
  Instant of(RunningVm vm, String tag, Turn turn) throws IOException, InterruptedException {
    open();
    try (var copies = new RawDiskCopies(vm, tag)) {
      turn.run(() -> instant = vm.fileSystems(clock).during(() -> pause(vm, copies)));
      copies.finish(watch);
    }
    return instant;
  }

  private Instant pause(RunningVm vm, RawDiskCopies copies) throws IOException {
    // The lock keeps a migration's hold and every other `cont` out of the pause.
    synchronized (vm) {
      var state = vm.isHeld() ? "migrating" : vm.state();
      if (!state.equals("running")) {
        throw new IOException("the machine's state is %s: try again when it runs".formatted(state));
      }
      var qmp = vm.qmp();
      var guard = ThawGuard.start(PauseGuard.class, vm.socket(RunningVm.MONITOR));
      try {
        qmp.execute("stop");
        qmp.execute("transaction", Map.of("actions", actions(vm, copies)));
        copySmallFiles();
        return clock.instant();
      } finally {
        resume(qmp, guard);
      }
    }
  }

  /// An open connection sends the command even if the wait for the answer fails. A daemon that is
  /// stopping has closed the connection, and leaves the guest to the guard.
  private static void resume(Qmp qmp, Process guard) throws IOException {
    try {
      qmp.execute("cont");
    } finally {
      if (qmp.isOpen()) {
        guard.destroyForcibly().onExit().join();
      }
      guard.getOutputStream().close();
    }
  }

  private List<Map<String, ?>> actions(RunningVm vm, RawDiskCopies copies) throws IOException {
    var actions = new ArrayList<Map<String, ?>>();
    for (var disk : disks) {
      var attached =
          vm.disks().stream()
              .filter(each -> each.volume().equals(disk.part.place.volume()))
              .filter(each -> each.file().equals(disk.name))
              .findAny()
              .orElseThrow();
      if (disk.isLayer()) {
        var snapshot = Map.of("device", attached.node(), "name", name);
        actions.add(Map.of("type", "blockdev-snapshot-internal-sync", "data", snapshot));
      } else if (!disk.cloned()) {
        actions.add(copies.add(attached, disk.part.kept.copiedDisk()));
      }
    }
    return actions;
  }

  private void copySmallFiles() throws IOException {
    for (var part : parts) {
      KeptInstant.copySmallFiles(part.place.directory(), part.files, part.kept.data());
    }
  }

  /// Takes the instant of a guest that does not run.
  ///
  /// @param turn runs its work while no guest has the disks, or can get them
  Instant ofStopped(Turn turn) throws IOException, InterruptedException {
    open();
    var qemuImg = new QemuImg(watch);
    var toCopy = new HashMap<Disk, Instant>();
    turn.run(() -> {
      instant = clock.instant();
      for (var disk : disks) {
        if (disk.isLayer()) {
          qemuImg.snapshot(disk.part.kept.disk(disk.name), name);
        } else if (!disk.cloned()) {
          toCopy.put(disk, disk.file.stat().mtime());
        }
      }
      copySmallFiles();
    });
    for (var copy : toCopy.entrySet()) {
      var disk = copy.getKey();
      var source = new QemuImg.Source(VmDiskFiles.shared(disk.file.path()), "raw", "", null);
      qemuImg.convert(source, DiskHeader.QCOW2, disk.part.kept.copiedDisk());
      if (!disk.file.stat().mtime().equals(copy.getValue())) {
        throw new IOException("the machine has started while its disks were copied: try again");
      }
    }
    return instant;
  }

  /// Runs work at a moment that suits it.
  interface Turn {
    void run(Work work) throws IOException, InterruptedException;
  }

  interface Work {
    void run() throws IOException, InterruptedException;
  }

  @Override
  public void close() throws IOException {
    for (var disk : disks) {
      disk.file.close();
    }
  }
}
