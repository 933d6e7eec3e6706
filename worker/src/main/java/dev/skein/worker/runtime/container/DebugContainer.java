package dev.skein.worker.runtime.container;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import dev.skein.common.crypto.Sha256;
import dev.skein.containerd.CreateTaskRequest;
import dev.skein.containerd.ProcessRequest;
import dev.skein.host.cgroup.ContainmentDetector;
import dev.skein.host.cgroup.Freezer;
import dev.skein.host.cgroup.ProcessTree;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.Signal;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.NamespaceOwners;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.image.store.UnpackedImage;
import dev.skein.worker.runtime.AbstractTaskRuntime;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources.Bind;
import dev.skein.worker.runtime.Stdio;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.oci.RuntimeSpecJson;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A user's command in a temporary container beside a task, for `skein exec --image`.
///
/// The container joins the task's network and PID namespaces, has the task's files at [#FILES], and
/// has the task's privileges. Before the command starts, its process moves into the task's cgroups,
/// so the task's limits and fence cover it like any command of `exec`. A cgroup below the task's
/// can't do that: under cgroup v2, a cgroup with processes can't delegate its controllers.
///
/// Its directory is that of a task that never started, so the next daemon removes what a killed
/// daemon has left.
final class DebugContainer implements ExecProcess.Piped {
  private static final String FILES = "/task";
  private static final String PREFIX = "debug-";

  private final ContainerRuntime runtime;
  private final ContainerdContainers engine;
  private final ProcessRequest process;
  private final Stdio stdio;
  private volatile @Nullable ProcessId main;
  private boolean closed;

  private DebugContainer(ContainerRuntime runtime, String id, Stdio stdio) {
    this.runtime = runtime;
    this.engine = runtime.engine();
    this.process = ProcessRequest.newBuilder().setContainerId(id).build();
    this.stdio = stdio;
  }

  static DebugContainer start(
      ContainerRuntime runtime, ContainerTask task, ExecRun run, UnpackedImage image)
      throws IOException, RuntimeRejection {
    if (runtime.containment().freezer(task.id()).filter(Freezer::isFenced).isPresent()) {
      throw new RuntimeRejection("the task is frozen, because " + AbstractTaskRuntime.FENCED);
    }
    var id = PREFIX + Sha256.hex(run.getId().getBytes(UTF_8)).substring(0, 32);
    var config = run.getConfig();
    var spec = OciSpec.merge(spec(id, config, OciSpec.container(task.spec())), image);
    // The volumes that the image declares are not created.
    var bare = ContainerOptions.of(OciSpec.container(spec).toBuilder().clearMounts().build());
    var ready = runtime.prepare(spec.withContainer(bare), image, Map.of());
    Stdio stdio;
    try {
      stdio = Stdio.fifos(runtime.directory(id).work(), config.getTty());
    } catch (IOException e) {
      runtime.removeDebug(id);
      throw e;
    }
    var container = new DebugContainer(runtime, id, stdio);
    try {
      runtime.debugContainers().add(container);
      container.launch(task, ready, config);
      return container;
    } catch (IOException | RuntimeRejection | RuntimeException e) {
      try (container) {
        throw e;
      }
    }
  }

  /// Only the settings that confine the task are copied. As in `exec`, no entrypoint runs.
  private static TaskSpec spec(String id, ExecConfig config, ContainerSpec task) {
    var container =
        ContainerSpec.newBuilder()
            .setImage(config.getImage())
            .addAllCommand(config.getCmdList())
            .setTty(config.getTty())
            .setPrivileged(task.getPrivileged())
            .setPrivileges(task.getPrivileges())
            .addAllCapabilityAdd(task.getCapabilityAddList())
            .addAllCapabilityDrop(task.getCapabilityDropList())
            .addAllUlimits(task.getUlimitsList())
            .setOomScoreAdj(task.getOomScoreAdj());
    var environment = ExecProcess.environment(config.getTty(), config.getEnvList());
    environment.put(MARK, id);
    return TaskSpec.of(id, config.getCmdList())
        .withEnv(environment)
        .withUser(config.getUser().isEmpty() ? null : config.getUser())
        .withWorkdir(config.getWorkingDir().isEmpty() ? null : config.getWorkingDir())
        .withContainer(ContainerOptions.of(container.build()));
  }

  private void launch(
      ContainerTask task, ContainerRuntime.PreparedContainer ready, ExecConfig config)
      throws IOException, RuntimeRejection {
    var id = process.getContainerId();
    var joined = joined(task);
    var spec = OciSpec.withBaseEnvironment(ready.spec(), joined.hostname(id, null));
    var made = OciSpec.of(spec, null, ready.user(), runtime.cgroup(id), false);
    runtime.appArmor().confine(OciSpec.container(spec), made);
    ContainerExec.setSize(made.getAsJsonObject("process"), config.getConsoleSizeList());
    var binds = new ArrayList<>(joined.join(made, runtime.directory(id)));
    var fifos = runtime.directory(id).work();
    var request =
        CreateTaskRequest.newBuilder()
            .addAllRootfs(ready.files())
            .setTerminal(config.getTty())
            .setStdin(config.getAttachStdin() ? fifos.resolve("stdin").toString() : "")
            .setStdout(fifos.resolve("stdout").toString())
            .setStderr(config.getTty() ? "" : fifos.resolve("stderr").toString());
    long pid;
    try (var staged = runtime.stagedMounts()) {
      binds.add(new Bind(staged.stageRoot(task.sharedView().pid()), FILES, false));
      binds.forEach(bind -> made.getAsJsonArray("mounts").add(mount(bind)));
      pid = engine.create(id, ready.image().name(), made, request);
    }
    main = ProcFs.stat(pid).map(ProcessStat::id).orElse(null);
    ContainerStreams.share(pid, OciSpec.container(spec));
    ContainmentDetector.join(pid, task.sharedView().pid());
    joined.requireOwners();
    engine.start(process);
  }

  /// The files that describe a sidecar's network are those of the task whose network it joins.
  private JoinedNamespaces joined(ContainerTask task) {
    var own = OciSpec.container(task.spec());
    var network = own.getNamespaceOwners().getNetwork();
    var owners =
        NamespaceOwners.newBuilder()
            .setNetwork(network.isEmpty() ? task.id() : network)
            .setPid(task.id());
    return new JoinedNamespaces(
        runtime,
        ContainerSpec.newBuilder()
            .setNamespaceOwners(owners)
            .setReadOnly(own.getReadOnly())
            .build());
  }

  private static JsonObject mount(Bind bind) {
    var mount = new JsonObject();
    mount.addProperty("destination", bind.target());
    mount.addProperty("type", "bind");
    mount.addProperty("source", bind.source().toString());
    // Without "rw", with which runc 1.2 and later would make a read-only source writable.
    var options =
        bind.readOnly() ? List.of("rbind", "rprivate", "ro") : List.of("rbind", "rprivate");
    mount.add("options", RuntimeSpecJson.array(options));
    return mount;
  }

  /// Kills the processes of a debug container, which containerd can't find in its cgroup. Does
  /// nothing for the id of another container.
  static void kill(ContainerdContainers engine, String id, @Nullable ProcessId main)
      throws IOException {
    if (id.startsWith(PREFIX)) {
      var tree = new ProcessTree(MARK + "=" + id, main);
      tree.unwind();
      tree.kill();
      engine.kill(ProcessRequest.newBuilder().setContainerId(id).build(), Signal.KILL, false);
    }
  }

  @Override
  public void kill() throws IOException {
    kill(engine, process.getContainerId(), main);
  }

  @Override
  public Stdio stdio() {
    return stdio;
  }

  @Override
  public void endInput() throws IOException {
    engine.releaseInput(process);
    stdio.input().close();
  }

  @Override
  public void resize(TerminalSize size) throws IOException {
    engine.resize(process, size);
  }

  @Override
  public int await() throws IOException {
    var code = engine.await(process, null).getExitStatus();
    // Background processes would keep the output open.
    kill();
    return code;
  }

  @Override
  public synchronized void close() throws IOException {
    if (closed) {
      return;
    }
    closed = true;
    // Calls of an interrupted thread fail.
    var interrupted = Thread.interrupted();
    try (stdio) {
      kill();
    } finally {
      runtime.removeDebug(process.getContainerId());
      runtime.debugContainers().remove(this);
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
