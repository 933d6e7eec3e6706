package dev.skein.worker.runtime.container;

import dev.skein.containerd.Mount;
import dev.skein.host.cgroup.CgroupFeature;
import dev.skein.host.cgroup.ContainmentDetector;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.Quarantine;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessStat;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.RegistryAuths;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.worker.containerd.ContainerdException;
import dev.skein.worker.image.registry.RegistryConfig;
import dev.skein.worker.image.store.ImageStore;
import dev.skein.worker.image.store.UnpackedImage;
import dev.skein.worker.runtime.AbstractTaskRuntime;
import dev.skein.worker.runtime.CommandResult;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeDependencies;
import dev.skein.worker.runtime.RuntimeDescription;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskDirectory;
import dev.skein.worker.runtime.TaskRuntime.Fetched;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.TaskSpecFile;
import dev.skein.worker.runtime.oci.AppArmor;
import dev.skein.worker.runtime.oci.MountedImage;
import dev.skein.worker.runtime.oci.SecurityProfile;
import dev.skein.worker.runtime.oci.TaskMounts;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.volume.store.CopyUp;
import dev.skein.worker.volume.store.StagedMounts;
import dev.skein.worker.volume.store.VolumeRefill;
import dev.skein.worker.volume.store.VolumeStore;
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
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs tasks as containers, through the machine's containerd. Whether there is one may change at
/// any time: [#describe] says what holds now. Containers run on without the daemon, and without
/// containerd.
public final class ContainerRuntime extends AbstractTaskRuntime<ContainerTask> {

  private static final Logger LOG = LoggerFactory.getLogger(ContainerRuntime.class);

  /// Names the containerd that has this daemon's containers, so that they can be found later.
  private final Path socketNote;

  private final String daemonId;
  private final ContainerdContainers engine;
  private final RegistryConfig registries;
  private volatile Function<String, RegistryAuth> logins = _ -> RegistryAuths.NONE;
  private volatile boolean privileged;
  private final VolumeStore volumes;
  private final TaskCleanup leftovers;
  private final ContainerAccess access;
  private final AtomicLong named = new AtomicLong();
  private final RelayWatch relayWatch;
  private final RuncWrapper runcWrapper;
  private final AppArmor appArmor;
  private final Set<DebugContainer> debugContainers = ConcurrentHashMap.newKeySet();
  private volatile boolean isInUse;
  private @Nullable ImageStore images;
  private volatile @Nullable NodeTransfers transfers;

  private ContainerRuntime(ContainerRuntimeConfig config, RuntimeDependencies services)
      throws IOException {
    super(services);
    daemonId = config.daemonId();
    socketNote = config.directory().resolve("socket");
    isInUse = Files.exists(socketNote);
    appArmor = new AppArmor(Path.of("/"), config.directory().resolve("apparmor-required"));
    relayWatch = new RelayWatch(services.tasksDirectory().resolve("..").normalize());
    runcWrapper = new RuncWrapper(services.tasksDirectory());
    // Containers may outlive their directory.
    if (Files.exists(services.tasksDirectory()) || Files.exists(socketNote)) {
      Quarantine.unlessDirectory(services.tasksDirectory());
    }
    registries = new RegistryConfig(config.dockerConfig(), System.getenv());
    engine =
        new ContainerdContainers(sockets(config), "skein-" + daemonId, id -> roots().setAside(id));
    volumes = new VolumeStore(config.volumes(), services.clock());
    access = new ContainerAccess(this, engine, services, tasks);
    leftovers = new TaskCleanup(engine, services, volumes);
  }

  private List<Path> sockets(ContainerRuntimeConfig config) {
    var sockets = new ArrayList<>(config.sockets());
    if (Files.exists(socketNote)) {
      try {
        sockets.addFirst(
            Path.of(new String(ChecksummedFile.read(socketNote), StandardCharsets.UTF_8)));
      } catch (IOException e) {
        Quarantine.move(socketNote, String.valueOf(e.getMessage()));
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
    var containment = ContainmentDetector.detect(group(config.daemonId()));
    var services = RuntimeDependencies.open(config.directory(), containment, config.logs(), clock);
    try {
      return new ContainerRuntime(config, services);
    } catch (IOException | RuntimeException e) {
      services.close();
      throw e;
    }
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
  public RuntimeKind kind() {
    return RuntimeKind.CONTAINER;
  }

  @Override
  public RuntimeDescription describe() {
    var missing = engine.missing();
    if (!missing.isEmpty()) {
      return new RuntimeDescription(missing, List.of());
    }
    if (appArmor.lacksParser(!isInUse)) {
      return new RuntimeDescription(ContainerSettingRules.APPARMOR_MISSING, List.of());
    }
    var features = new ArrayList<>(services.containment().features());
    features.removeIf(feature -> feature.name().equals(CgroupFeature.PROCESS_TREE));
    features.add(new CgroupFeature(CgroupFeature.PROCESS_TREE, true, "a pid namespace"));
    if (privileged) {
      features.add(new CgroupFeature(ContainerSettingRules.PRIVILEGED, true, "allowed"));
    }
    return new RuntimeDescription("", features);
  }

  /// The latest reason why no container can run, or "". Does not block.
  public String lastMissing() {
    return engine.knownMissing();
  }

  /// Whether containerd has ever worked on this node. Does not block.
  public boolean isInUse() {
    return isInUse;
  }

  /// See [RelayWatch#tend].
  public void tendLogRelay(boolean mayKill) {
    relayWatch.tend(mayKill);
  }

  /// Sets whether containers may be privileged, or share the node's process namespace.
  public void allowPrivileged(boolean allowed) {
    privileged = allowed;
  }

  ContainerdContainers engine() {
    return engine;
  }

  private SystemContainerRoots roots() {
    return new SystemContainerRoots(engine, volumes, services, tasks);
  }

  TaskCleanup leftovers() {
    return leftovers;
  }

  public RegistryConfig registries() {
    return registries;
  }

  /// Sets where the login for a task's image comes from, by the task's id.
  public void useLogins(Function<String, RegistryAuth> source) {
    logins = source;
  }

  /// Lets pulls take blobs from other nodes. Call this before the first pull.
  public void useTransfers(NodeTransfers between) {
    transfers = between;
  }

  /// Null outside a swarm.
  public @Nullable NodeTransfers transfers() {
    return transfers;
  }

  /// Whether this node has ever used containerd for an image.
  public boolean hasImages() {
    return Files.exists(socketNote);
  }

  public synchronized ImageStore images() throws IOException {
    if (images == null) {
      // First, so that a node without containerd leaves nothing that needs one to be removed.
      var socket = engine.socket().toString().getBytes(StandardCharsets.UTF_8);
      Quarantine.unlessDirectory(services.tasksDirectory());
      if (!isInUse) {
        appArmor.require();
      }
      ChecksummedFile.write(socketNote, socket, true);
      isInUse = true;
      images = new ImageStore(engine.containerd(), registries, transfers, services.clock());
    }
    return images;
  }

  @Override
  public Fetched fetch(String taskId, List<String> names, Consumer<String> progress)
      throws IOException {
    return fetched(names, fetchAll(taskId, names, true, progress));
  }

  @Override
  public Fetched fetchWithoutPull(String taskId, List<String> names, Consumer<String> progress)
      throws IOException {
    return fetched(names, fetchAll(taskId, names, false, progress));
  }

  private Fetched fetched(List<String> names, Map<String, UnpackedImage> fetched) {
    var own = Objects.requireNonNull(fetched.get(names.getFirst()));
    return spec -> {
      var container = prepare(OciSpec.merge(spec, own), own, fetched);
      return given -> start(container, given, List.of());
    };
  }

  /// The images by their names, of which the first is the task's own.
  ///
  /// @param mayPull whether the task's own image may come from a registry
  Map<String, UnpackedImage> fetchAll(
      String taskId, List<String> names, boolean mayPull, Consumer<String> progress)
      throws IOException {
    var home = ImageName.parse(names.getFirst()).host();
    var fetched = new HashMap<String, UnpackedImage>();
    for (var name : names) {
      // The task's login is for the registry of its own image, and no other may see it.
      var atHome = ImageName.parse(name).host().equals(home);
      var waiter =
          new ImageStore.Waiter(
              taskId, () -> atHome ? logins.apply(taskId) : RegistryAuths.NONE, progress);
      fetched.put(name, images().get(name, mayPull || !name.equals(names.getFirst()), waiter));
    }
    return fetched;
  }

  /// A container that has its files and can start.
  ///
  /// @param spec with the defaults of its image
  record PreparedContainer(
      TaskSpec spec,
      UnpackedImage image,
      ContainerUser user,
      List<Mount> files,
      TaskMounts mounts) {}

  /// @param fetched has the images of its mounts, by name
  PreparedContainer prepare(TaskSpec whole, UnpackedImage image, Map<String, UnpackedImage> fetched)
      throws RuntimeRejection, IOException {
    var id = whole.id();
    if (has(id)) {
      throw new RuntimeRejection("task " + id + " exists on this node already");
    }
    // An earlier daemon may have prepared it.
    remove(id);
    try {
      services.directory(id).create(new TaskSpecFile(services.bootId(), whole), 0, 0);
      var keys = new HashMap<MountSpec, String>();
      for (var mount : OciSpec.container(whole).getMountsList()) {
        if (fetched.containsKey(TaskImages.of(mount))) {
          // Those of an earlier preparation may not have been collected yet.
          keys.put(mount, unique(id));
        }
      }
      var files = engine.files(id, image.snapshot(), keys.values());
      var mounted = new HashMap<MountSpec, MountedImage>();
      for (var key : keys.entrySet()) {
        var source = Objects.requireNonNull(fetched.get(TaskImages.of(key.getKey())));
        var own = engine.mountFiles(key.getValue(), source.snapshot());
        mounted.put(
            key.getKey(),
            new MountedImage(
                source.id(), ContainerUser.layers(own), own.getFirst().getOptionsList()));
      }
      return furnish(whole, image, files, mounted);
    } catch (IOException | RuntimeException | RuntimeRejection e) {
      remove(id);
      throw e;
    }
  }

  /// Prepares a one-off container. One that has ended or was prepared before keeps its files and
  /// log.
  PreparedContainer prepareOneOff(TaskSpec spec, UnpackedImage image)
      throws RuntimeRejection, IOException {
    var id = spec.id();
    var whole = OciSpec.merge(spec, image);
    if (has(id)
        || (Files.exists(services.directory(id).spec()) && engine.snapshots().contains(id))) {
      engine.removeButFiles(id);
      return furnish(whole, image, engine.files(id), Map.of());
    }
    return prepare(whole, image, Map.of());
  }

  private PreparedContainer furnish(
      TaskSpec merged, UnpackedImage image, List<Mount> files, Map<MountSpec, MountedImage> mounted)
      throws RuntimeRejection, IOException {
    var layers = ContainerUser.layers(files);
    var whole =
        OciSpec.container(merged).getSystem()
            ? SystemContainer.complete(merged, image, layers)
            : merged;
    var container = OciSpec.container(whole);
    if (ContainerSettingRules.isPrivileged(container) && !privileged) {
      throw new RuntimeRejection(ContainerSettingRules.NOT_PRIVILEGED);
    }
    var user =
        ContainerUser.resolve(
            whole.user() == null ? "" : whole.user(), container.getGroupsList(), files);
    roots().prepare(whole, image);
    var copyUp = new CopyUp(volumes, layers, services.directory(whole.id()).work(), daemonId);
    return new PreparedContainer(
        whole, image, user, files, new TaskMounts(whole.id(), container, copyUp, mounted));
  }

  /// Whether a container runs, or is about to.
  public boolean runsOrStarts(String id) {
    // In this order, because a start ends after its container is listed.
    var isStarting = volumes.isStarting(id);
    var task = tasks.get(id);
    return isStarting || (task != null && task.runs());
  }

  /// @param size the rows and columns of its terminal, or empty
  RunningTask start(PreparedContainer ready, StartResources given, List<Integer> size)
      throws RuntimeRejection, IOException {
    var joined = new JoinedNamespaces(this, OciSpec.container(ready.spec));
    var hostname = joined.hostname(ready.spec.id(), given.network());
    var spec = OciSpec.withBaseEnvironment(ready.spec, hostname).with(given);
    var id = spec.id();
    var container = OciSpec.container(spec);
    var directory = services.directory(id);
    var log = services.follow(spec);
    try (var admitted = volumes.start(id);
        var staged = stagedMounts();
        var streams = new ContainerStreams()) {
      // Not sooner: the task that this one replaces writes to its volumes until it has stopped.
      for (var warning : ready.mounts.seed(ready.user.uid(), ready.user.gid())) {
        log.say(warning);
      }
      var copyUp =
          new CopyUp(volumes, ContainerUser.layers(ready.files), directory.work(), daemonId);
      var refill = new VolumeRefill(copyUp, ready.image.snapshot(), this::runsOrStarts);
      for (var warning : ready.mounts.refill(refill)) {
        log.say(warning);
      }
      ready.mounts.stage(staged);
      ready.mounts.handOverFiles(ready.user.uid(), ready.user.gid());
      var binds = given.and(Map.of(), access.socketBinds(container)).binds();
      var made =
          OciSpec.of(
              spec, given.network(), ready.user, cgroup(id), services.containment().limitsSwap());
      appArmor.confine(container, made);
      var defaults =
          new ArrayList<>(EtcFiles.write(directory.work(), id, container, given.network()));
      if (container.getSystem()) {
        SystemContainer.contain(made, spec, services.containment());
        defaults.addAll(SystemContainer.masks(ContainerUser.layers(ready.files)));
      }
      defaults.addAll(joined.join(made, directory));
      ready.mounts.apply(made, staged, defaults, binds);
      ContainerExec.setSize(made.getAsJsonObject("process"), size);
      for (var warning : SecurityProfile.cutLimits(container)) {
        log.say(warning);
      }
      Path runc = null;
      if (given.secrets() != null) {
        given.secrets().noteIn(directory);
      }
      if (given.secrets() != null || container.hasUmask()) {
        runc = runcWrapper.install();
      }
      var root = roots().mounts(spec, ready.image, ready.files, staged);
      var request = streams.open(directory, log, container);
      long pid;
      try {
        pid = engine.create(id, ready.image.name(), made, request.addAllRootfs(root), runc);
      } catch (IOException e) {
        throw RuncErrors.explain(staged.explain(e));
      }
      joined.requireOwners();
      admitted.created();
      ContainerStreams.share(pid, container);
      var main = ProcFs.stat(pid).map(ProcessStat::id).orElseGet(() -> new ProcessId(pid, 0));
      new TaskSpecFile(services.bootId(), spec).write(directory.spec());
      directory.forgetExit();
      directory.noteStarted(new TaskDirectory.Started(main, main));
      var task = new ContainerTask(spec, pid, log, engine, services, volumes);
      var unknown = started(task);
      tasks.put(id, task);
      access.listener().started(task.view());
      task.watch(unknown);
      return task.view();
    } catch (IOException | RuntimeException | RuntimeRejection e) {
      services.logs().end(log);
      engine.retire(id);
      volumes.hostPaths().endWriting(id::equals);
      throw e;
    }
  }

  /// A name that no daemon has given before.
  String unique(String prefix) {
    return prefix + "-" + services.clock().millis() + "-" + named.incrementAndGet();
  }

  /// Returns a new stage, whose mounts the next daemon removes after a crash.
  public StagedMounts stagedMounts() {
    return new StagedMounts(daemonId);
  }

  AppArmor appArmor() {
    return appArmor;
  }

  @Override
  public Map<String, List<String>> warnings() throws IOException {
    var warnings = new HashMap<>(super.warnings());
    var ofNode = appArmor.warning();
    warnings.replaceAll((_, own) -> Stream.concat(own.stream(), ofNode.stream()).toList());
    return warnings;
  }

  /// A container's cgroup, below the top of each hierarchy.
  String cgroup(String id) {
    return "/skein/" + group(daemonId) + "/" + id;
  }

  /// Starts a container. If it may run although containerd did not say so, returns why it has to be
  /// ended; else null.
  private @Nullable String started(ContainerTask task) throws IOException {
    try {
      engine.start(task.process());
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
    if (!Files.exists(services.tasksDirectory())) {
      return found;
    }
    restoreRuncWrapper();
    stagedMounts().sweep();
    Thread.ofVirtual().name("apparmor").start(appArmor::load);
    var unstarted = new ArrayList<TaskDirectory>();
    for (var directory : services.directories()) {
      if (!directory.isSilent()) {
        var task = ContainerTask.adopt(directory, engine, services, volumes);
        tasks.put(task.id(), task);
        found.put(task.id(), task.view());
      } else if (!ContainerAccess.isOneOff(directory.id())) {
        // A one-off container may have been given files before its first start.
        unstarted.add(directory);
      }
    }
    found.keySet().removeIf(ContainerAccess::isOneOff);
    removeLater(unstarted);
    Thread.ofVirtual().name("container-leftovers").start(leftovers::sweep);
    return found;
  }

  /// containerd needs the wrapper to stop a container with secret variables or a umask.
  private void restoreRuncWrapper() {
    try {
      runcWrapper.install();
    } catch (IOException e) {
      LOG.info("containers can't have secret variables now: {}", e.getMessage());
    }
  }

  @Override
  public CommandResult exec(String taskId, List<String> command, Duration timeout)
      throws IOException {
    findRunning(taskId);
    return new ContainerProbeProcess(
            engine, services.containment(), taskId, unique("probe"), daemonId)
        .run(command, services.directory(taskId).path(), timeout);
  }

  @Override
  public ExecProcess exec(ExecRun run) throws IOException, RuntimeRejection {
    if (!find(run.getTarget()).runs()) {
      throw new NoSuchFileException("container " + run.getTarget() + " is not running");
    }
    return ContainerExec.start(engine, run, services.directory(run.getTarget()).path());
  }

  /// Starts a user's command beside a task, in a temporary container from the image.
  public ExecProcess debug(ExecRun run, UnpackedImage image) throws IOException, RuntimeRejection {
    return DebugContainer.start(this, findRunning(run.getTarget()), run, image);
  }

  /// The debug containers that end with this runtime.
  Set<DebugContainer> debugContainers() {
    return debugContainers;
  }

  /// Keeps trying in the background, because a frozen process can't exit.
  void removeDebug(String id) {
    try {
      remove(id);
    } catch (IOException e) {
      LOG.warn("debug container {} is removed later: {}", id, e.getMessage());
      removeLater(List.of(directory(id)));
    }
  }

  @Override
  public void remove(String taskId) throws IOException {
    var task = tasks.get(taskId);
    super.remove(taskId);
    if (task != null) {
      access.listener().removed(task.view());
    }
  }

  @Override
  protected void removeTraces(TaskDirectory directory) throws IOException {
    if (Files.exists(directory.path())) {
      leftovers.remove(directory);
    }
  }

  /// Also removes the daemon's images and its namespace.
  @Override
  public void purge() throws IOException {
    services.closed().set(true);
    // It writes into the directories that go.
    services.logs().close();
    if (Files.exists(services.tasksDirectory())) {
      restoreRuncWrapper();
      stagedMounts().sweep();
      leftovers.purge();
      runcWrapper.remove();
      Files.deleteIfExists(socketNote);
      appArmor.forget();
    }
  }

  @Override
  public void close() {
    for (var container : debugContainers) {
      try {
        container.close();
      } catch (IOException e) {
        LOG.warn("cannot end a debug container: {}", e.getMessage());
      }
    }
    super.close();
    engine.close();
    try {
      // runc made cgroups in hierarchies that processes need not join.
      ContainmentDetector.sweep();
    } catch (IOException e) {
      LOG.warn("cannot remove the empty cgroups of this daemon", e);
    }
  }
}
