package dev.skein.worker.vm;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.Freezer;
import dev.skein.host.cgroup.TaskUsage;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.KeyedLock;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.Signal;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.vm.Discs;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.VmExportRequest;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSupport;
import dev.skein.worker.runtime.CommandResult;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeDescription;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.runtime.container.VmImages;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogReader;
import dev.skein.worker.runtime.log.TaskLog;
import dev.skein.worker.runtime.process.ProcessRuntime;
import dev.skein.worker.runtime.process.ProcessRuntimeConfig;
import dev.skein.worker.vm.guest.CloudInitDisk;
import dev.skein.worker.volume.store.DiscardedDisks;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs tasks as virtual machines. Each is a QEMU that a process runtime of its own supervises, so
/// it outlives the daemon like any process. That runtime is opened with the first VM.
public final class VmRuntime implements TaskRuntime {
  private static final Logger LOG = LoggerFactory.getLogger(VmRuntime.class);

  private final Path directory;
  private final String daemonId;
  private final VmImages images;
  private final VolumeStore store;
  private final DiskVolumes volumes;
  private final VmCheckpoints checkpoints;
  private final InstantSource clock;
  private final Qemu qemu = new Qemu(VmDirectory.SHARED);
  private final Map<String, RunningVm> vms = new ConcurrentHashMap<>();
  private final KeyedLock cleaning = new KeyedLock();
  private volatile @Nullable ProcessRuntime supervisor;
  private volatile boolean emulation;

  /// A VM that migrates to this node.
  ///
  /// @param volumes has `NAME/_data` for each of its volumes, in which missing disks are made
  /// @param bytes the sizes of the disks, by [VmDisk#node]
  /// @param seed see [RunningVm#seed]
  @SuppressWarnings("ArrayRecordComponent")
  public record IncomingVm(
      Path volumes, Map<String, Long> bytes, byte[] seed, VmIdentity identity) {}

  /// Starts nothing; call [#adopt] next.
  ///
  /// @param directory the runtime's own, absolute; made with the first VM
  /// @param containers has the node's images and volumes
  public VmRuntime(
      Path directory, String daemonId, ContainerRuntime containers, InstantSource clock) {
    this.directory = directory;
    this.daemonId = daemonId;
    this.clock = clock;
    store = containers.volumes();
    volumes = new DiskVolumes(store);
    checkpoints = new VmCheckpoints(vms, store, volumes, clock);
    images =
        new VmImages(
            containers, id -> !Files.notExists(directory(id).path()) || checkpoints.isOpen(id));
  }

  public VmCheckpoints checkpoints() {
    return checkpoints;
  }

  /// Writes the stream of an export. See [VmExporter].
  public void export(VmExportRequest request, OutputStream out)
      throws IOException, InterruptedException, RuntimeRejection {
    var id = request.getSource().getTaskId();
    new VmExporter(store, images, checkpoints, request)
        .run(runs(id) ? vm(id) : null, directory(id).layers(), out);
  }

  /// Sets whether VMs may run without KVM.
  public void allowEmulation(boolean allowed) {
    emulation = allowed;
  }

  /// Sets the listener that runs, on any thread, when [#describe] has changed.
  public void onChange(Runnable listener) {
    qemu.onChange(listener);
  }

  private VmDirectory directory(String taskId) {
    return new VmDirectory(directory.resolve("machines").resolve(taskId));
  }

  /// Whether the task is a VM, which may be only prepared, or not yet adopted.
  public boolean isMachine(String taskId) {
    return Files.exists(directory(taskId).path());
  }

  @Override
  public void killForMemory(ProcessId process) throws IOException {
    var opened = supervisor;
    if (opened != null) {
      opened.killForMemory(process);
    }
  }

  /// The runtime of the VMs' processes.
  public synchronized ProcessRuntime processes() throws IOException {
    var present = supervisor;
    if (present == null) {
      Files.createDirectories(directory.resolve("machines"));
      var config = ProcessRuntimeConfig.of(directory, daemonId + ".machines", List.of());
      present = ProcessRuntime.open(config, clock);
      supervisor = present;
    }
    return present;
  }

  @Override
  public RuntimeKind kind() {
    return RuntimeKind.VM;
  }

  /// Returns this node's support for VMs. Throws with the reason if it can't run VMs.
  private VmSupport support(boolean wait) throws IOException {
    // This check is first, so that a node without QEMU does nothing else.
    Qemu.program();
    images.requireStore();
    return qemu.support(wait, emulation);
  }

  @Override
  public RuntimeDescription describe() {
    try {
      var support = support(false);
      return new RuntimeDescription("", VmFeatures.of(support), support);
    } catch (IOException e) {
      return new RuntimeDescription(String.valueOf(e.getMessage()), List.of());
    }
  }

  @Override
  public FetchedVm fetch(String taskId, List<String> names, Consumer<String> progress)
      throws IOException {
    var node = support(true);
    return new FetchedVm(images.fetch(taskId, names, progress), node);
  }

  /// A VM whose image is here.
  public final class FetchedVm implements Fetched {
    private final VmImages.Image image;
    private final VmSupport node;

    private FetchedVm(VmImages.Image image, VmSupport node) {
      this.image = image;
      this.node = node;
    }

    @Override
    public Prepared prepare(TaskSpec spec) throws RuntimeRejection, IOException {
      var prepared = prepare(spec, mount -> volumes.acquire(spec.id(), mount));
      return new Prepared() {
        @Override
        public Guest complete(Guest asked, AssignedTask task) throws RuntimeRejection, IOException {
          try (var _ = store.start(spec.id())) {
            adoptDisk(prepared.root(), task.toByteString());
            return VmIdentities.complete(asked, prepared.identity(task, asked.getCardsList()));
          }
        }

        @Override
        public RunningTask start(StartResources given) throws RuntimeRejection, IOException {
          try (var _ = store.start(spec.id())) {
            var root = prepared.root();
            adoptDisk(root, given.metadata());
            var task = AssignedTask.parseFrom(given.metadata());
            var identity = prepared.identity(task, given.cards());
            var instance = EphemeralDisks.instance(root.directory());
            var seed = CloudInitDisk.of(spec, given, identity).image(instance);
            var vm = launch(spec.id(), prepared, given, Map.of(), seed, identity);
            store.disksChanged();
            return vm.view();
          }
        }
      };
    }

    /// Fills an empty kept disk with the last disk of the task's replica.
    private void adoptDisk(VmDiskFiles.Place root, ByteString metadata)
        throws IOException, RuntimeRejection {
      if (!root.volume().isEmpty() && store.disks().isEmpty(root.volume())) {
        retirePredecessors(metadata);
        store.disks().adopt(metadata, root.volume(), image.snapshot());
      }
    }

    /// Starts a QEMU that waits for a migration, and is held. It is no task until [#admit].
    ///
    /// @param spec with the hardware that the VM has
    public RunningVm receive(TaskSpec spec, StartResources given, IncomingVm arrival)
        throws RuntimeRejection, IOException {
      var id = spec.id();
      var prepared = prepare(spec, mount -> DiskVolumes.staged(arrival.volumes, id, mount));
      Files.createFile(directory(id).hold());
      Files.createFile(directory(id).arriving());
      try {
        return launch(id, prepared, given, arrival.bytes, arrival.seed, arrival.identity);
      } catch (IOException | RuntimeException | RuntimeRejection e) {
        remove(id);
        throw e;
      }
    }

    private PreparedVm prepare(TaskSpec spec, PreparedVm.Volumes places)
        throws RuntimeRejection, IOException {
      var id = spec.id();
      if (vms.containsKey(id)) {
        throw new RuntimeRejection("task " + id + " exists on this node already");
      }
      processes();
      // An earlier daemon may have prepared the task.
      remove(id);
      try {
        directory(id).create();
        return new PreparedVm(spec, directory(id), image, images.hold(id, image), node, places);
      } catch (IOException | RuntimeException | RuntimeRejection e) {
        remove(id);
        throw e;
      }
    }
  }

  private RunningVm launch(
      String id,
      PreparedVm prepared,
      StartResources given,
      Map<String, Long> sizes,
      byte[] seed,
      VmIdentity identity)
      throws RuntimeRejection, IOException {
    var files = new VmDiskFiles(sizes);
    try {
      volumes.open(id, prepared.volumes());
      var vm = prepared.launch(processes(), given, files, seed, identity);
      vms.put(id, vm);
      watch(vm);
      vm.awaitMonitor();
      vm.begin();
      if (!vm.isHeld()) {
        files.keepTpmState(prepared.root());
      }
      checkpoints.tidyLater(vm);
      return vm;
    } catch (IOException | RuntimeException | RuntimeRejection e) {
      // The log stays, with QEMU's reason.
      if (processes().has(id)) {
        processes().stop(id, Signal.KILL, Duration.ZERO).join();
      }
      retire(id);
      throw e;
    } finally {
      // The files close last, because the script opens them by the numbers of their descriptors.
      files.close();
    }
  }

  /// A VM that has ended on a full disk still has its layers.
  private void retirePredecessors(ByteString metadata) throws IOException, RuntimeRejection {
    for (var vm : vms.values()) {
      if (DiscardedDisks.isSameReplica(metadata, vm.spec().metadata())) {
        if (vm.runs()) {
          throw new RuntimeRejection(
              "task %s still runs on the disk that is to be kept".formatted(vm.id()));
        }
        retire(vm.id());
      }
    }
  }

  private void watch(RunningVm vm) {
    vm.onEnd(
        () -> {
          try {
            retire(vm.id());
          } catch (IOException e) {
            LOG.warn("machine {} is cleaned up when it is removed: {}", vm.id(), e.getMessage());
          }
        });
  }

  /// Frees the resources of a running VM. Its volumes stay held until the VM is removed.
  private void retire(String id) throws IOException {
    volumes.close(id);
    cleaning.exclusively(
        id,
        () -> {
          if (Files.exists(directory(id).path())) {
            var vm = vms.get(id);
            if (vm != null) {
              new EphemeralDisks(store.disks(), images).setAside(vm, directory(id));
            }
            directory(id).retire();
            images.release(id);
          }
          return id;
        });
  }

  /// A started VM, which may be arriving. Throws [NoSuchFileException] for an unknown task.
  public RunningVm vm(String taskId) throws NoSuchFileException {
    var vm = vms.get(taskId);
    if (vm == null) {
      throw new NoSuchFileException("task " + taskId + " is not on this node");
    }
    return vm;
  }

  /// Whether the task's QEMU runs.
  public boolean runs(String taskId) {
    var vm = vms.get(taskId);
    return vm != null && vm.runs();
  }

  /// The VMs that were received, and neither admitted nor removed.
  public List<RunningVm> arriving() {
    return vms.values().stream().filter(vm -> !has(vm.id())).toList();
  }

  /// Makes a task of a received VM, whose volumes are in their places now. It stays held. Can be
  /// repeated.
  public RunningTask admit(String taskId) throws IOException, RuntimeRejection {
    var vm = vm(taskId);
    var options = vm.spec().container();
    for (var mount : options == null ? List.<MountSpec>of() : Discs.others(options.spec())) {
      volumes.acquire(taskId, mount);
    }
    Files.deleteIfExists(directory(taskId).arriving());
    return vm.view();
  }

  @Override
  public Map<String, RunningTask> adopt() throws IOException {
    var found = new HashMap<String, RunningTask>();
    if (!Files.exists(directory)) {
      return found;
    }
    for (var process : processes().adopt().values()) {
      var id = process.id();
      var vm = RunningVm.adopt(directory(id), process, processes());
      vms.put(id, vm);
      if (vm.runs()) {
        volumes.adopt(vm);
        if (has(id)) {
          VmIdentityFile.adopt(vm, store, directory(id));
        }
        vm.attendLater();
        vm.fileSystems(clock).thawLater();
        checkpoints.adopt(vm);
      }
      watch(vm);
      if (has(id)) {
        found.put(id, vm.view());
      }
    }
    for (var id : directories()) {
      try {
        if (!vms.containsKey(id)) {
          remove(id);
        }
      } catch (IOException e) {
        LOG.warn("machine {} was never started and can't be removed yet: {}", id, e.getMessage());
      }
    }
    return found;
  }

  private List<String> directories() throws IOException {
    try (var entries = Files.list(directory.resolve("machines"))) {
      return entries.map(entry -> entry.getFileName().toString()).toList();
    }
  }

  @Override
  public boolean has(String taskId) {
    return vms.containsKey(taskId) && !Files.exists(directory(taskId).arriving());
  }

  /// Stops a VM. [Signal#KILL] cuts its power, and any other signal presses its power button.
  @Override
  public CompletableFuture<TaskExit> stop(String taskId, @Nullable Signal signal, Duration grace) {
    try {
      return vm(taskId).stop(Signal.KILL.equals(signal) ? Duration.ZERO : grace);
    } catch (NoSuchFileException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /// See [ProcessRuntime#freeze]. The guest's agent first freezes its file systems, if it can.
  public Freezer.Freeze freeze(String taskId, Duration limit) throws IOException {
    var processes = supervisorOf(taskId);
    return vm(taskId).fileSystems(clock).around(() -> processes.freeze(taskId, limit));
  }

  /// Returns why the guest did not flush its disks during its last freeze, or "".
  public String unflushed(String taskId) throws IOException {
    return vm(taskId).fileSystems(clock).problem();
  }

  @Override
  public CommandResult exec(String taskId, List<String> command, Duration timeout)
      throws RuntimeRejection, IOException, InterruptedException {
    return vm(taskId).guest(clock).exec(command, timeout);
  }

  @Override
  public ExecProcess exec(ExecRun run) throws RuntimeRejection, IOException {
    return vm(run.getTarget()).guest(clock).exec(run.getConfig());
  }

  @Override
  public ExecProcess console(String taskId, Console console) throws RuntimeRejection, IOException {
    return vm(taskId).guest(clock).console(console);
  }

  @Override
  public @Nullable Object awaitThaw(String taskId) throws InterruptedException {
    var present = supervisor;
    var vm = vms.get(taskId);
    if (present == null || vm == null) {
      return null;
    }
    return Arrays.asList(present.awaitThaw(taskId), vm.fileSystems(clock).awaitThaw());
  }

  @Override
  public void remove(String taskId) throws IOException {
    var present = supervisor;
    if (present == null) {
      return;
    }
    present.remove(taskId);
    var vm = vms.get(taskId);
    if (vm != null) {
      // Its clean-up must not hit a VM of the same id that migrates back.
      vm.view().exit().join();
    }
    retire(taskId);
    store.release(taskId::equals);
    FileTree.delete(directory(taskId).path());
    vms.remove(taskId);
  }

  @Override
  public TaskUsage usage(String taskId) throws IOException {
    return supervisorOf(taskId).usage(taskId);
  }

  private ProcessRuntime supervisorOf(String taskId) throws IOException {
    vm(taskId);
    return processes();
  }

  @Override
  public LogReader logs(String taskId, LogOptions options) throws IOException {
    return supervisorOf(taskId).logs(taskId, options);
  }

  @Override
  public @Nullable TaskLog log(String taskId) {
    var present = supervisor;
    return present == null ? null : present.log(taskId);
  }

  @Override
  public Map<String, List<String>> warnings() throws IOException {
    var present = supervisor;
    var warnings = new HashMap<>(present == null ? Map.of() : present.warnings());
    for (var vm : vms.values()) {
      if (vm.waitsForDiskSpace()) {
        var all = new ArrayList<>(warnings.getOrDefault(vm.id(), List.of()));
        all.add("the guest is paused because the node's disk is full. Free space, and it goes on.");
        warnings.put(vm.id(), all);
      }
    }
    return warnings;
  }

  @Override
  public void purge() throws IOException {
    adopt();
    for (var id : List.copyOf(vms.keySet())) {
      remove(id);
    }
  }

  @Override
  public void close() {
    qemu.onChange(() -> {});
    vms.values().forEach(RunningVm::close);
    var present = supervisor;
    if (present != null) {
      present.close();
    }
  }
}
