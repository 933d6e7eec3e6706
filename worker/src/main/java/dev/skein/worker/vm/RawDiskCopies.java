package dev.skein.worker.vm;

import dev.skein.common.time.Wait;
import dev.skein.host.file.PathHandle;
import dev.skein.worker.volume.ProgressWatch;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;

/// Has QEMU copy one instant of raw disks to qcow2 files while the guest runs. QEMU can open files
/// only in its exchange directory, so the copies begin there. For one thread.
final class RawDiskCopies implements AutoCloseable {
  static final String PREFIX = "copy-";
  private static final Duration LOOK = Duration.ofMillis(100);
  private static final Duration STALL = Duration.ofSeconds(150);
  private static final Duration CANCEL_LIMIT = Duration.ofSeconds(30);

  private record Copy(String name, PathHandle file, Path target) {}

  private final RunningVm vm;
  private final String prefix;
  private final List<Copy> copies = new ArrayList<>();
  private final Runnable endListening;

  /// Each ended job's error, or "".
  private final Map<String, String> ends = new ConcurrentHashMap<>();

  /// @param tag makes the names of the jobs unique
  RawDiskCopies(RunningVm vm, String tag) throws IOException {
    this.vm = vm;
    prefix = PREFIX + tag;
    endListening =
        vm.qmp()
            .listen(event -> {
              if (event.get("event").getAsString().equals("BLOCK_JOB_COMPLETED")) {
                var data = event.getAsJsonObject("data");
                var error = data.has("error") ? data.get("error").getAsString() : "";
                ends.put(data.get("device").getAsString(), error);
              }
            });
  }

  /// Returns the action of a transaction that begins the copy.
  Map<String, ?> add(VmDisk disk, Path target) throws IOException {
    var name = prefix + "-" + copies.size();
    try (var exchange = PathHandle.open(vm.exchange())) {
      copies.add(new Copy(name, exchange.makeFile(name), target));
    }
    Files.write(copies.getLast().file.path(), DiskHeader.emptyLayer(disk.bytes()));
    copies.getLast().file.setAccess(vm.uid(), vm.uid(), 0600);
    var file = Map.of("driver", "file", "filename", RunningVm.EXCHANGE + "/" + name);
    var node = Map.of("driver", "qcow2", "node-name", name, "file", file, "detect-zeroes", "on");
    vm.qmp().execute("blockdev-add", node);
    var job = Map.of("job-id", name, "device", disk.node(), "target", name, "sync", "full");
    return Map.of("type", "blockdev-backup", "data", job);
  }

  /// Waits for the copies, and puts them at their targets.
  void finish(ProgressWatch watch) throws IOException {
    var jobs = new BlockJobs(vm, name -> name.startsWith(prefix));
    var done = 0L;
    var idle = Duration.ZERO;
    for (var running = jobs.running(); !running.isEmpty(); running = jobs.running()) {
      var now = running.stream().mapToLong(job -> job.get("offset").getAsLong()).sum();
      idle = now == done ? idle.plus(LOOK) : Duration.ZERO;
      done = now;
      if (idle.compareTo(STALL) > 0) {
        throw new IOException("QEMU has copied nothing for " + STALL.toSeconds() + " s");
      }
      QemuImg.requireReserve(vm.exchange(), 0);
      watch.tick(done);
      Wait.pause(LOOK, "the copy of a disk");
    }
    for (var copy : copies) {
      var error = ends.getOrDefault(copy.name, "its job was cancelled");
      if (!error.isEmpty()) {
        throw new IOException("QEMU could not copy a disk: " + error);
      }
      vm.qmp().execute("blockdev-del", Map.of("node-name", copy.name));
      copy.file.setAccess(0, 0, 0600);
      try {
        DiskSnapshot.link(copy.file, copy.target);
      } catch (IOException e) {
        // The volumes have a file system of their own.
        QemuImg.requireReserve(copy.target.resolve("..").normalize(), copy.file.stat().size());
        Files.copy(copy.file.path(), copy.target);
      }
    }
  }

  /// Ends the copies with these names, and deletes their files in the exchange directory.
  static void remove(RunningVm vm, Predicate<String> names) throws IOException {
    try (var exchange = PathHandle.open(vm.exchange())) {
      exchange.list(name -> {
        if (names.test(name)) {
          Files.deleteIfExists(exchange.path().resolve(name));
        }
      });
    }
    if (!Wait.upTo(CANCEL_LIMIT).uninterruptibly().until(new BlockJobs(vm, names)::remove)) {
      throw new IOException("QEMU has not ended the copy of a disk yet");
    }
  }

  @Override
  public void close() throws IOException {
    endListening.run();
    for (var copy : copies) {
      copy.file.close();
    }
  }
}
