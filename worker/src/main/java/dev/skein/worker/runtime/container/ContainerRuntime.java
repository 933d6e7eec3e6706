package dev.skein.worker.runtime.container;

import dev.skein.containerd.Mount;
import dev.skein.host.cgroup.Containment;
import dev.skein.host.cgroup.Containments;
import dev.skein.host.cgroup.Feature;
import dev.skein.host.cgroup.TaskUsage;
import dev.skein.host.file.CheckedFile;
import dev.skein.host.file.SetAside;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.ProcessWatcher;
import dev.skein.host.process.Signal;
import dev.skein.model.RegistryAuths;
import dev.skein.model.RuntimeKind;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.worker.registry.Registries;
import dev.skein.worker.runtime.Execution;
import dev.skein.worker.runtime.Exit;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeDescription;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.SpecFile;
import dev.skein.worker.runtime.Stopping;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.log.LogKeeper;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogReader;
import dev.skein.worker.runtime.oci.Confinement;
import dev.skein.worker.runtime.oci.TaskMounts;
import dev.skein.worker.volume.CopyUp;
import dev.skein.worker.volume.StagedMounts;
import dev.skein.worker.volume.VolumeStore;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs tasks as containers, through the machine's containerd. Whether there is one may change at
/// any time: [#describe] says what holds now. Containers run on without the daemon, and without
/// containerd.
public final class ContainerRuntime implements TaskRuntime {

  /// The runtime's name in task templates.
  public static final String NAME = RuntimeKind.CONTAINER.id();

  private static final Logger LOG = LoggerFactory.getLogger(ContainerRuntime.class);

  private final Path tasksDirectory;

  /// Names the containerd that has this daemon's containers, so that they can be found later.
  private final Path socketNote;

  private final String daemonId;
  private final String bootId;
  private final Engine engine;
  private final Containment containment;
  private final LogKeeper logs;
  private final InstantSource clock;
  private final Registries registries;
  private volatile Function<String, RegistryAuth> logins = _ -> RegistryAuths.NONE;
  private final AtomicBoolean closed = new AtomicBoolean();
  private final ContainerTask.Services services;
  private final Map<String, Image> fetched = new ConcurrentHashMap<>();
  private final Map<String, Prepared> prepared = new ConcurrentHashMap<>();
  private final Map<String, ContainerTask> tasks = new ConcurrentHashMap<>();
  private final VolumeStore volumes;
  private final Leftovers leftovers;
  private final ContainerAccess access;
  private final AtomicLong joined = new AtomicLong();
  private @Nullable ImageStore images;

  /// What a task waits with for its start.
  record Prepared(Image image, ContainerUser user, List<Mount> files, TaskMounts mounts) {}

  private ContainerRuntime(ContainerRuntimeConfig config, InstantSource clock) throws IOException {
    tasksDirectory = config.directory().resolve("tasks");
    // Containers may outlive their directory.
    if (Files.exists(tasksDirectory) || Files.exists(config.directory().resolve("socket"))) {
      SetAside.unlessDirectory(tasksDirectory);
    }
    daemonId = config.daemonId();
    registries = new Registries(config.dockerConfig(), System.getenv());
    bootId = ProcFs.bootId();
    this.clock = clock;
    socketNote = config.directory().resolve("socket");
    engine = new Engine(sockets(config), "skein-" + daemonId);
    containment = Containments.detect(group(daemonId));
    logs = new LogKeeper(config.logs(), clock);
    services =
        new ContainerTask.Services(engine, containment, logs, ProcessWatcher.open(), clock, closed);
    volumes = new VolumeStore(config.volumes(), clock);
    access = new ContainerAccess(this, services, tasks);
    leftovers = new Leftovers(tasksDirectory, services, volumes);
  }

  private List<Path> sockets(ContainerRuntimeConfig config) {
    var sockets = new ArrayList<>(config.sockets());
    if (Files.exists(socketNote)) {
      try {
        sockets.addFirst(Path.of(new String(CheckedFile.read(socketNote), StandardCharsets.UTF_8)));
      } catch (IOException e) {
        SetAside.move(socketNote, String.valueOf(e.getMessage()));
      }
    }
    return sockets;
  }

  /// The cgroup of this daemon's containers, beside that of its processes.
  private static String group(String daemonId) {
    return daemonId + ".containers";
  }

  /// Opens the runtime, whether or not there is a containerd; call [#adopt] next.
  ///
  /// @param clock dates log lines
  public static ContainerRuntime open(ContainerRuntimeConfig config, InstantSource clock)
      throws IOException {
    return new ContainerRuntime(config, clock);
  }

  /// The way of the node's API into containers.
  public ContainerAccess access() {
    return access;
  }

  /// The node's volumes.
  public VolumeStore volumes() {
    return volumes;
  }

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public RuntimeDescription describe() {
    var missing = engine.missing();
    if (!missing.isEmpty()) {
      return new RuntimeDescription(NAME, missing, List.of());
    }
    var features = new ArrayList<Feature>();
    for (var feature : containment.features()) {
      if (!feature.name().equals(Feature.PROCESS_TREE)) {
        features.add(feature);
      }
    }
    features.add(new Feature(Feature.PROCESS_TREE, true, "a pid namespace"));
    return new RuntimeDescription(NAME, features);
  }

  Registries registries() {
    return registries;
  }

  /// Sets where the login for a task's image comes from, by the task's id.
  void useLogins(Function<String, RegistryAuth> source) {
    logins = source;
  }

  /// Whether this node has ever used containerd for an image.
  boolean hasImages() {
    return Files.exists(socketNote);
  }

  synchronized ImageStore images() throws IOException {
    if (images == null) {
      // First, so that a node without containerd leaves nothing that needs one to be removed.
      var socket = engine.socket().toString().getBytes(StandardCharsets.UTF_8);
      SetAside.unlessDirectory(tasksDirectory);
      CheckedFile.write(socketNote, socket, true);
      images = new ImageStore(engine.containerd(), registries, clock);
    }
    return images;
  }

  @Override
  public void fetch(String taskId, String image, Consumer<String> progress) throws IOException {
    fetched.put(
        taskId, images().get(image, new ImageStore.Waiter(() -> logins.apply(taskId), progress)));
  }

  @Override
  public void prepare(TaskSpec spec) throws RuntimeRejection, IOException {
    var directory = directory(spec.id());
    if (tasks.containsKey(spec.id()) || prepared.containsKey(spec.id())) {
      throw new RuntimeRejection("task " + spec.id() + " exists on this node already");
    }
    var image = fetched.get(spec.id());
    if (image == null) {
      throw new IOException("the image of task " + spec.id() + " was not fetched");
    }
    // An earlier daemon may have prepared it.
    remove(spec.id());
    var whole = OciSpec.merge(spec, image);
    try {
      directory.create(new SpecFile(bootId, whole), 0, 0);
      var files = engine.files(spec.id(), image.snapshot());
      furnish(whole, image, files);
    } catch (IOException | RuntimeException | RuntimeRejection e) {
      remove(spec.id());
      throw e;
    }
  }

  /// Prepares a one-off container. One that has ended or was prepared before keeps its files and
  /// log.
  void prepareOneOff(TaskSpec spec, Image image) throws RuntimeRejection, IOException {
    if (tasks.containsKey(spec.id())
        || (Files.exists(directory(spec.id()).spec()) && engine.snapshots().contains(spec.id()))) {
      engine.removeButFiles(spec.id());
      furnish(OciSpec.merge(spec, image), image, engine.files(spec.id()));
    } else {
      fetched.put(spec.id(), image);
      prepare(spec);
    }
  }

  private void furnish(TaskSpec whole, Image image, List<Mount> files)
      throws RuntimeRejection, IOException {
    var options = OciSpec.options(whole);
    var user =
        ContainerUser.resolve(
            whole.user() == null ? "" : whole.user(), options.spec().getGroupsList(), files);
    var copyUp = new CopyUp(volumes, ContainerUser.layers(files), directory(whole.id()).work());
    var mounts = new TaskMounts(whole.id(), options.spec(), copyUp);
    prepared.put(whole.id(), new Prepared(image, user, files, mounts));
  }

  @Override
  public RunningTask start(TaskSpec spec) throws RuntimeRejection, IOException {
    return start(spec, List.of());
  }

  /// @param size the rows and columns of its terminal, or empty
  RunningTask start(TaskSpec spec, List<Integer> size) throws RuntimeRejection, IOException {
    var ready = takePrepared(spec.id());
    var directory = directory(spec.id());
    var whole = OciSpec.merge(spec, ready.image);
    var log = services.follow(directory, spec);
    try (var staged = stagedMounts();
        var streams = new ContainerStreams()) {
      ready.mounts.stage(staged);
      var options = access.withSocket(OciSpec.options(whole));
      var made = OciSpec.of(whole, ready.user, cgroup(spec.id()), containment.limitsSwap());
      ready.mounts.apply(
          made, HostFiles.write(directory.work(), spec.id(), options), options.binds());
      ContainerCommand.setSize(made.getAsJsonObject("process"), size);
      for (var warning : Confinement.cutLimits(options.spec())) {
        log.say(warning);
      }
      var request = streams.open(directory, log, options.spec());
      var pid =
          engine.create(spec.id(), ready.image.name(), made, request.addAllRootfs(ready.files));
      ready.mounts.verify(pid);
      ContainerStreams.share(pid, options.spec());
      var main = ProcFs.stat(pid).map(ProcessStat::id).orElseGet(() -> new ProcessId(pid, 0));
      // With the ports that it has by now.
      new SpecFile(bootId, whole).write(directory.spec());
      directory.forgetExit();
      directory.noteStarted(new TaskDirectory.Started(main, main));
      var task = new ContainerTask(whole, directory, pid, log, services);
      var unknown = started(task);
      tasks.put(spec.id(), task);
      access.listener().started(task.view());
      task.watch(unknown);
      return task.view();
    } catch (IOException | RuntimeException | RuntimeRejection e) {
      logs.end(log);
      engine.retire(spec.id());
      throw e;
    }
  }

  Prepared takePrepared(String taskId) throws IOException {
    var ready = prepared.remove(taskId);
    if (ready == null) {
      throw new IOException("task " + taskId + " was not prepared");
    }
    return ready;
  }

  StagedMounts stagedMounts() {
    return new StagedMounts(daemonId);
  }

  /// A container's cgroup, below the top of each hierarchy.
  String cgroup(String id) {
    return "/skein/" + group(daemonId) + "/" + id;
  }

  /// Starts a container. If it may run although containerd did not say so, returns why it has to be
  /// ended; else null.
  private @Nullable String started(ContainerTask task) throws IOException {
    try {
      engine.start(task.main());
      return null;
    } catch (ContainerdException e) {
      if (!e.isUnknown()) {
        throw e;
      }
      return "it could not be started: " + e.getMessage();
    }
  }

  @Override
  public Map<String, RunningTask> adopt() throws IOException {
    var found = new HashMap<String, RunningTask>();
    if (!Files.exists(tasksDirectory)) {
      return found;
    }
    new StagedMounts(daemonId).sweep();
    Thread.ofVirtual().name("apparmor").start(Confinement::renewProfile);
    try (var entries = Files.newDirectoryStream(tasksDirectory)) {
      for (var path : entries) {
        var directory = new TaskDirectory(path);
        if (path.toString().endsWith(SetAside.SUFFIX)) {
          continue;
        }
        if (directory.isSilent()) {
          // A one-off container may have been given files before its first start.
          if (!ContainerAccess.isOneOff(directory.id())) {
            leftovers.addUnstarted(directory);
          }
        } else {
          var task = ContainerTask.adopt(directory, bootId, services);
          tasks.put(task.id(), task);
          found.put(task.id(), task.view());
        }
      }
    }
    found.keySet().removeIf(ContainerAccess::isOneOff);
    Thread.ofVirtual().name("container-leftovers").start(leftovers::sweep);
    return found;
  }

  @Override
  public void signal(String taskId, Signal signal) throws IOException {
    engine.kill(find(taskId).main(), signal, false);
  }

  @Override
  public CompletableFuture<Exit> stop(String taskId, @Nullable Signal signal, Duration grace) {
    return Stopping.begin(() -> stopNow(find(taskId), signal, grace));
  }

  private Exit stopNow(ContainerTask task, @Nullable Signal signal, Duration grace)
      throws IOException, InterruptedException {
    return new Stopping(
            task.id(),
            task.exit(),
            () -> signal(task.id(), signal == null ? task.spec().stopSignal() : signal),
            () -> engine.kill(task.main(), Signal.KILL, true),
            () -> containment.processes(task.id(), null).toString())
        .run(grace);
  }

  @Override
  public Execution exec(String taskId, List<String> command, Duration timeout)
      throws IOException, InterruptedException {
    var task = find(taskId);
    if (task.exit().isDone()) {
      throw new NoSuchFileException("task " + taskId + " does not run");
    }
    var id = "probe-" + clock.instant().toEpochMilli() + "-" + joined.incrementAndGet();
    return new JoinedProcess(engine, taskId, id, daemonId)
        .run(command, directory(taskId).path(), timeout);
  }

  @Override
  public void remove(String taskId) throws IOException {
    fetched.remove(taskId);
    prepared.remove(taskId);
    leftovers.removeUnstarted(taskId);
    var directory = directory(taskId);
    if (!Files.exists(directory.path())) {
      return;
    }
    var task = tasks.get(taskId);
    if (task != null && !task.exit().isDone()) {
      try {
        stopNow(task, Signal.KILL, Duration.ZERO);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("interrupted while removing task " + taskId, e);
      }
    }
    leftovers.remove(directory);
    var removed = tasks.remove(taskId);
    if (removed != null) {
      access.listener().removed(removed.view());
    }
  }

  /// Ends and removes all containers of this daemon, its images and its namespace. Call nothing
  /// else but [#close].
  public void purge() throws IOException {
    closed.set(true);
    // It writes into the directories that go.
    logs.close();
    if (Files.exists(tasksDirectory)) {
      new StagedMounts(daemonId).sweep();
      leftovers.purge();
      Files.deleteIfExists(socketNote);
    }
  }

  @Override
  public TaskUsage usage(String taskId) throws IOException {
    return find(taskId).exit().isDone() ? TaskUsage.NONE : containment.usage(taskId, null);
  }

  @Override
  public LogReader logs(String taskId, LogOptions options) throws IOException {
    return find(taskId).log().read(options);
  }

  @Override
  public Map<String, List<String>> warnings() throws IOException {
    var warnings = new HashMap<String, List<String>>();
    for (var task : tasks.values()) {
      warnings.put(task.id(), task.warnings());
    }
    return warnings;
  }

  @Override
  public void close() {
    closed.set(true);
    engine.close();
    services.watcher().close();
    logs.close();
    try {
      containment.tidy();
      // runc made some in hierarchies that processes need not join.
      Containments.sweep();
    } catch (IOException e) {
      LOG.warn("cannot remove the empty cgroups of this daemon", e);
    }
  }

  ContainerTask find(String taskId) throws NoSuchFileException {
    var task = tasks.get(taskId);
    if (task == null) {
      throw new NoSuchFileException("task " + taskId + " is not on this node");
    }
    return task;
  }

  TaskDirectory directory(String taskId) {
    return new TaskDirectory(tasksDirectory.resolve(taskId));
  }
}
