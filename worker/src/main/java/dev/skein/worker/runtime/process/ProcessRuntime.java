package dev.skein.worker.runtime.process;

import dev.skein.host.cgroup.Containment;
import dev.skein.host.cgroup.Containments;
import dev.skein.host.cgroup.Feature;
import dev.skein.host.cgroup.ProcessTree;
import dev.skein.host.cgroup.TaskUsage;
import dev.skein.host.file.SetAside;
import dev.skein.host.process.Priority;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessWatcher;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.model.Defaults;
import dev.skein.proto.v1.ExecRun;
import dev.skein.worker.runtime.ContainerOptions;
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
import dev.skein.worker.runtime.UserCommand;
import dev.skein.worker.runtime.log.LogKeeper;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.Charset;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs tasks as processes of the host, each under a small shell that outlives the daemon and
/// records its exit code. With root, each task has its own cgroups; [#describe] says what is
/// enforced here.
///
/// One thread notices exits and one dates logs; tasks need no threads of the daemon.
public final class ProcessRuntime implements TaskRuntime {

  /// The runtime's name in task templates.
  public static final String NAME = Defaults.PROCESS_RUNTIME;

  /// Variables that mark a command joined to a task: the task, and the daemon.
  private static final String JOINED_TO = "SKEIN_PROBE";

  private static final String JOINED_BY = "SKEIN_PROBE_DAEMON";

  private static final Logger LOG = LoggerFactory.getLogger(ProcessRuntime.class);

  private final Path tasksDirectory;
  private final String daemonId;
  private final Tools tools;
  private final UserAccount self;
  private final String bootId;
  private final Containment containment;
  private final ProcessWatcher watcher;
  private final LogKeeper logs;
  private final SupervisedTask.Services services;
  private final Launcher launcher;
  private final SpecCheck specCheck;
  private final AtomicBoolean closed = new AtomicBoolean();
  private final Map<String, SupervisedTask> tasks = new ConcurrentHashMap<>();

  /// Directories of tasks that an earlier runtime prepared and never started.
  private final Map<String, TaskDirectory> leftovers = new ConcurrentHashMap<>();

  private ProcessRuntime(
      ProcessRuntimeConfig config,
      InstantSource clock,
      Tools tools,
      Containment containment,
      ProcessWatcher watcher,
      LogKeeper logs)
      throws IOException {
    tasksDirectory = config.directory().resolve("tasks");
    daemonId = config.daemonId();
    this.tools = tools;
    self = UserAccount.self();
    bootId = ProcFs.bootId();
    this.containment = containment;
    this.watcher = watcher;
    this.logs = logs;
    services = new SupervisedTask.Services(containment, watcher, logs, clock, closed);
    SetAside.unlessDirectory(tasksDirectory);
    launcher = new Launcher(tools, config, self);
    specCheck =
        new SpecCheck(
            containment.features(),
            Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8")));
  }

  /// Opens the runtime; call [#adopt] next. Throws [IOException] with what to install when a
  /// required program is missing.
  ///
  /// @param clock dates log lines
  public static ProcessRuntime open(ProcessRuntimeConfig config, InstantSource clock)
      throws IOException {
    var tools = Tools.find();
    var containment =
        config.cgroups()
            ? Containments.detect(config.daemonId())
            : Containments.without(config.daemonId(), "cgroups are turned off");
    var watcher = ProcessWatcher.open();
    LogKeeper logs = null;
    try {
      logs = new LogKeeper(config.logs(), clock);
      return new ProcessRuntime(config, clock, tools, containment, watcher, logs);
    } catch (IOException | RuntimeException e) {
      watcher.close();
      if (logs != null) {
        logs.close();
      }
      throw e;
    }
  }

  @Override
  public String name() {
    return NAME;
  }

  @Override
  public RuntimeDescription describe() {
    var features = new ArrayList<>(containment.features());
    features.add(userFeature());
    features.add(new Feature(Feature.EXIT_NOTICE, true, watcher.description()));
    features.add(new Feature(Feature.LOG_ROTATION, true, "the oldest part is dropped"));
    return new RuntimeDescription(NAME, features);
  }

  private Feature userFeature() {
    if (self.uid() != 0) {
      return new Feature(
          Feature.USER, false, "only as uid " + self.uid() + ": the daemon does not run as root");
    }
    return tools.setpriv() == null
        ? new Feature(Feature.USER, false, "setpriv is missing: install the package util-linux")
        : new Feature(Feature.USER, true, "setpriv");
  }

  @Override
  public void prepare(TaskSpec spec) throws RuntimeRejection, IOException {
    specCheck.checkId(spec.id());
    removeLeftover(spec.id());
    var directory = directory(spec.id());
    if (Files.exists(directory.path())) {
      throw new RuntimeRejection("task " + spec.id() + " exists on this node already");
    }
    var account = account(spec);
    specCheck.check(spec, launcher.environment(spec, account), workdir(spec, directory));
    try {
      directory.create(new SpecFile(bootId, spec), account.uid(), account.gid());
    } catch (IOException | RuntimeException e) {
      directory.delete();
      throw e;
    }
  }

  private UserAccount account(TaskSpec spec) throws RuntimeRejection, IOException {
    var account = UserAccount.resolve(spec.user(), self);
    var feature = userFeature();
    if (!account.equals(self) && self.uid() == 0 && !feature.enforced()) {
      throw new RuntimeRejection("user \"" + spec.user() + "\": " + feature.how());
    }
    return account;
  }

  private static Path workdir(TaskSpec spec, TaskDirectory directory) {
    return spec.workdir() == null ? directory.work() : Path.of(spec.workdir());
  }

  @Override
  public RunningTask start(TaskSpec spec, ContainerOptions.Network network)
      throws RuntimeRejection, IOException {
    OwnNetwork.note(directory(spec.id()), network);
    return start(spec);
  }

  @Override
  public RunningTask start(TaskSpec spec) throws RuntimeRejection, IOException {
    var directory = directory(spec.id());
    if (!Files.exists(directory.spec())) {
      throw new IOException("task " + spec.id() + " was not prepared");
    }
    if (directory.started().isPresent()) {
      throw new IOException("task " + spec.id() + " was started before");
    }
    var account = account(spec);
    var log = logs.follow(directory.log(), directory.times());
    try {
      var cgroups = containment.create(spec.id(), spec.limits());
      var started = launcher.launch(spec, directory, account, cgroups, workdir(spec, directory));
      var task = new SupervisedTask(spec, directory, started, log, services);
      tasks.put(spec.id(), task);
      task.watch();
      return task.view();
    } catch (IOException | RuntimeException e) {
      // Started processes are not watched, so they must not live on.
      logs.end(log);
      containment.killAll(spec.id(), null, KILL_TIMEOUT);
      removeTraces(spec.id());
      tasks.remove(spec.id());
      throw e;
    }
  }

  @Override
  public Map<String, RunningTask> adopt() throws IOException {
    var adopted = new Adoption(tasksDirectory, bootId, services).run();
    adopted.leftovers().forEach(directory -> leftovers.put(directory.id(), directory));
    Thread.ofVirtual().name("task-leftovers").start(this::removeLeftovers);
    // Commands that a killed daemon had joined to its tasks are useless now and may hang for ever.
    new ProcessTree(JOINED_BY + "=" + daemonId, null).kill();
    var found = new HashMap<String, RunningTask>();
    for (var task : adopted.tasks()) {
      tasks.put(task.id(), task);
      task.watch();
      found.put(task.id(), task.view());
    }
    return found;
  }

  private void removeLeftovers() {
    for (var id : List.copyOf(leftovers.keySet())) {
      if (closed.get()) {
        return;
      }
      try {
        removeLeftover(id);
      } catch (IOException e) {
        LOG.warn("task {} was never started and can't be removed: {}", id, e.getMessage());
      }
    }
  }

  /// Removes the leftover, or waits until another thread has removed it.
  private void removeLeftover(String taskId) throws IOException {
    try {
      leftovers.computeIfPresent(
          taskId,
          (id, directory) -> {
            try {
              directory.delete();
              return null;
            } catch (IOException e) {
              throw new UncheckedIOException(e);
            }
          });
    } catch (UncheckedIOException e) {
      throw e.getCause();
    }
  }

  @Override
  public void signal(String taskId, Signal signal) throws IOException {
    var task = find(taskId);
    var main = task.main();
    if (main != null && !task.exit().isDone()) {
      Signals.send(main, signal);
    }
  }

  @Override
  public CompletableFuture<Exit> stop(String taskId, @Nullable Signal signal, Duration grace) {
    return Stopping.begin(() -> stopNow(find(taskId), signal, grace));
  }

  private Exit stopNow(SupervisedTask task, @Nullable Signal signal, Duration grace)
      throws IOException, InterruptedException {
    return new Stopping(
            task.id(),
            task.exit(),
            () -> signal(task.id(), signal == null ? task.spec().stopSignal() : signal),
            () -> containment.killAll(task.id(), task.main(), KILL_TIMEOUT),
            task::remaining)
        .run(grace);
  }

  @Override
  public Execution exec(String taskId, List<String> command, Duration timeout)
      throws RuntimeRejection, IOException, InterruptedException {
    var task = find(taskId);
    var spec = task.spec();
    if (task.exit().isDone()) {
      throw new NoSuchFileException("task " + taskId + " does not run");
    }
    var mark = Containment.mark(daemonId, taskId);
    var launch =
        launcher.joining(
            spec,
            directory(taskId),
            account(spec),
            containment.joined(taskId, spec.limits()),
            workdir(spec, directory(taskId)),
            Map.of(JOINED_TO, mark, JOINED_BY, daemonId),
            command,
            false);
    return new JoinedCommand(Priority.start(launch), JOINED_TO + "=" + mark).await(timeout);
  }

  /// Starts a user's command beside a task. Throws [NoSuchFileException] unless the task runs.
  public UserCommand start(ExecRun run) throws RuntimeRejection, IOException {
    var task = find(run.getTarget());
    if (task.exit().isDone()) {
      throw new NoSuchFileException("task " + task.id() + " does not run");
    }
    var config = run.getConfig();
    var spec = task.spec();
    var directory = directory(task.id());
    var account = account(config.getUser().isEmpty() ? spec : spec.withUser(config.getUser()));
    var workdir = workdir(spec, directory).resolve(config.getWorkingDir());
    var variables = UserCommand.environment(config.getTty(), config.getEnvList());
    variables.putAll(Map.of(UserCommand.MARK, run.getId(), JOINED_BY, daemonId));
    var cgroups = containment.joined(task.id(), spec.limits());
    var launch =
        launcher.joining(
            spec,
            directory,
            account,
            cgroups,
            workdir,
            variables,
            config.getCmdList(),
            config.getTty());
    return ProcessCommand.start(
        launch, config, account.uid(), UserCommand.MARK + "=" + run.getId(), directory.path());
  }

  @Override
  public void remove(String taskId) throws IOException {
    removeLeftover(taskId);
    var task = tasks.get(taskId);
    if (task != null && !task.exit().isDone()) {
      try {
        stopNow(task, Signal.KILL, Duration.ZERO);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new IOException("interrupted while removing task " + taskId, e);
      }
    }
    removeTraces(taskId);
    tasks.remove(taskId);
  }

  private void removeTraces(String taskId) throws IOException {
    var task = tasks.get(taskId);
    // A task's end is reported only when it has no process left. A task that was only prepared has
    // none.
    var gone = task == null ? !directory(taskId).mayRun() : task.exit().isDone();
    if (!gone && !containment.killAll(taskId, task == null ? null : task.main(), KILL_TIMEOUT)) {
      throw new IOException("task " + taskId + " has processes that cannot be killed");
    }
    containment.remove(taskId);
    directory(taskId).delete();
  }

  @Override
  public TaskUsage usage(String taskId) throws IOException {
    var task = find(taskId);
    return task.exit().isDone() ? TaskUsage.NONE : containment.usage(taskId, task.main());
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
    watcher.close();
    logs.close();
    try {
      containment.tidy();
    } catch (IOException e) {
      LOG.warn("cannot remove the empty cgroups of this daemon", e);
    }
  }

  private SupervisedTask find(String taskId) throws NoSuchFileException {
    var task = tasks.get(taskId);
    if (task == null) {
      throw new NoSuchFileException("task " + taskId + " is not on this node");
    }
    return task;
  }

  private TaskDirectory directory(String taskId) {
    return new TaskDirectory(tasksDirectory.resolve(taskId));
  }
}
