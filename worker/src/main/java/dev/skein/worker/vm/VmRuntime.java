package dev.skein.worker.vm;

import dev.skein.host.cgroup.Freezer;
import dev.skein.host.cgroup.TaskUsage;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.Signal;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.VmExportRequest;
import dev.skein.proto.v1.VmSupport;
import dev.skein.worker.runtime.CommandResult;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeDescription;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.runtime.container.VmImages;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogReader;
import dev.skein.worker.runtime.log.TaskLog;
import dev.skein.worker.runtime.process.ProcessRuntime;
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
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Runs tasks as virtual machines. Each is a QEMU that a process runtime of its own supervises, so
/// it outlives the daemon like any process. That runtime is opened with the first VM.
public final class VmRuntime implements TaskRuntime {
  private final VmTable table;
  private final VmLifecycle lifecycle;
  private final VmImages images;
  private final VolumeStore store;
  private final DiskVolumes volumes;
  private final VmCheckpoints checkpoints;
  private final InstantSource clock;
  private final Qemu qemu = new Qemu(VmDirectory.SHARED);
  private volatile boolean emulation;

  /// Starts nothing; call [#adopt] next.
  ///
  /// @param directory the runtime's own, absolute; made with the first VM
  /// @param containers has the node's images and volumes
  public VmRuntime(
      Path directory, String daemonId, ContainerRuntime containers, InstantSource clock) {
    table = new VmTable(directory, daemonId, clock);
    this.clock = clock;
    store = containers.volumes();
    volumes = new DiskVolumes(store);
    checkpoints = new VmCheckpoints(table.started(), store, volumes, clock);
    images =
        new VmImages(
            containers,
            id -> !Files.notExists(table.directory(id).path()) || checkpoints.isOpen(id));
    lifecycle = new VmLifecycle(table, images, store, volumes, checkpoints, clock);
  }

  public VmCheckpoints checkpoints() {
    return checkpoints;
  }

  /// Writes the stream of an export. See [VmExporter].
  public void export(VmExportRequest request, OutputStream out)
      throws IOException, InterruptedException, RuntimeRejection {
    var id = request.getSource().getTaskId();
    new VmExporter(store, images, checkpoints, request)
        .run(runs(id) ? vm(id) : null, table.directory(id).layers(), out);
  }

  /// Sets whether VMs may run without KVM.
  public void allowEmulation(boolean allowed) {
    emulation = allowed;
  }

  /// Sets the listener that runs, on any thread, when [#describe] has changed.
  public void onChange(Runnable listener) {
    qemu.onChange(listener);
  }

  /// Whether the task is a VM, which may be only prepared, or not yet adopted.
  public boolean isMachine(String taskId) {
    return Files.exists(table.directory(taskId).path());
  }

  @Override
  public List<String> memoryKillSurvivors() throws IOException {
    var opened = table.supervisor();
    return opened == null ? List.of() : opened.memoryKillSurvivors();
  }

  @Override
  public void killForMemory(ProcessId process) throws IOException {
    var opened = table.supervisor();
    if (opened != null) {
      opened.killForMemory(process);
    }
  }

  /// The runtime of the VMs' processes.
  public ProcessRuntime processes() throws IOException {
    return table.processes();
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
    return new FetchedVm(lifecycle, store, volumes, images.fetch(taskId, names, progress), node);
  }

  @Override
  public FetchedVm fetchWithoutPull(String taskId, List<String> names, Consumer<String> progress)
      throws IOException {
    var node = support(true);
    var image = images.fetchWithoutPull(taskId, names, progress);
    return new FetchedVm(lifecycle, store, volumes, image, node);
  }

  /// A started VM, which may be arriving. Throws [NoSuchFileException] for an unknown task.
  public RunningVm vm(String taskId) throws NoSuchFileException {
    return table.vm(taskId);
  }

  /// Whether the task's QEMU runs.
  public boolean runs(String taskId) {
    var vm = table.started().get(taskId);
    return vm != null && vm.runs();
  }

  /// The VMs that were received, and neither admitted nor removed.
  public List<RunningVm> arriving() {
    return table.started().values().stream().filter(vm -> !has(vm.id())).toList();
  }

  /// Makes a task of a received VM, whose volumes are in their places now. It stays held. Can be
  /// repeated.
  public RunningTask admit(String taskId) throws IOException, RuntimeRejection {
    return lifecycle.admit(taskId);
  }

  @Override
  public Map<String, RunningTask> adopt() throws IOException {
    return lifecycle.adopt();
  }

  @Override
  public boolean has(String taskId) {
    return table.has(taskId);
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
    var present = table.supervisor();
    var vm = table.started().get(taskId);
    if (present == null || vm == null) {
      return null;
    }
    return Arrays.asList(present.awaitThaw(taskId), vm.fileSystems(clock).awaitThaw());
  }

  @Override
  public void remove(String taskId) throws IOException {
    lifecycle.remove(taskId);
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
    var present = table.supervisor();
    return present == null ? null : present.log(taskId);
  }

  @Override
  public Map<String, List<String>> warnings() throws IOException {
    var present = table.supervisor();
    var warnings = new HashMap<>(present == null ? Map.of() : present.warnings());
    for (var vm : table.started().values()) {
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
    for (var id : List.copyOf(table.started().keySet())) {
      remove(id);
    }
  }

  @Override
  public void close() {
    qemu.onChange(() -> {});
    table.started().values().forEach(RunningVm::close);
    var present = table.supervisor();
    if (present != null) {
      present.close();
    }
  }
}
