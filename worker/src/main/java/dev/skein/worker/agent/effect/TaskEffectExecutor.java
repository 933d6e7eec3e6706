package dev.skein.worker.agent.effect;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskImages;
import dev.skein.overlay.AttachRequest;
import dev.skein.overlay.TaskAddressAndPorts;
import dev.skein.overlay.TaskNetwork;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.worker.agent.task.TaskEffect;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.secret.TaskSecrets;
import dev.skein.worker.volume.store.NetworkFileSystems;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Does for tasks what their machines ask: everything here may block, runs on threads of the
/// executor's, and answers with an event. Thread-safe; at most one operation of a task at a time,
/// which is the machine's promise.
public final class TaskEffectExecutor {

  private static final Logger LOG = LoggerFactory.getLogger(TaskEffectExecutor.class);

  /// Tasks that are ending at once. Each costs the processors something, and thousands that end at
  /// the same moment would keep a leader from leading.
  static final int STOPS_MAX = 16;

  private final OperationLimiter preparations;
  private final OperationLimiter starts;
  private final OperationLimiter removals;
  private final Semaphore stops = new Semaphore(STOPS_MAX, true);
  private final Timeouts timeouts;
  private final Function<String, @Nullable WorkerTask> tasks;
  private final Map<String, TaskRuntime> runtimes;
  private final TaskNetwork network;
  private final String hostname;
  private final Executor blocking;
  private final HealthProber prober;
  private final TaskSecrets files;
  private final MigrationTracker migrations;
  private final BiConsumer<String, TaskEvent> events;
  private final List<RunningTask> found = new ArrayList<>();
  private final Map<String, Ready> ready = new ConcurrentHashMap<>();
  private final Map<String, Future<TaskRuntime.Fetched>> fetches = new ConcurrentHashMap<>();
  private volatile Consumer<WorkerTask> beforeRemoval = _ -> {};
  private volatile boolean closed;

  /// How long one task may keep others waiting.
  ///
  /// @param operation until its preparation, start or removal counts as hanging
  /// @param stop until its stop counts as slow; a slow stop only waits, so the next may begin
  public record Timeouts(Duration operation, Duration stop) {
    public static final Timeouts DEFAULT =
        new Timeouts(Duration.ofSeconds(10), Duration.ofMillis(50));
  }

  /// A task between its preparation and its start.
  ///
  /// @param attached null if the task is attached only at its start
  private record Ready(
      TaskSpec spec, TaskRuntime.Prepared prepared, @Nullable TaskAddressAndPorts attached) {}

  /// What was found running: the task as far as the runtime's own notes tell, and its process.
  public record Adopted(WorkerTask task, TaskEvent.Started started) {}

  /// @param tasks the tasks as they are now, by id
  /// @param runtimes by the name that a task template uses
  /// @param events takes what happened to a task, on any thread
  public TaskEffectExecutor(
      Function<String, @Nullable WorkerTask> tasks,
      Map<String, TaskRuntime> runtimes,
      TaskNetwork network,
      String hostname,
      Executor blocking,
      HealthProber prober,
      TaskSecrets files,
      MigrationTracker migrations,
      Timeouts timeouts,
      BiConsumer<String, TaskEvent> events) {
    this.tasks = tasks;
    this.runtimes = Map.copyOf(runtimes);
    this.network = network;
    this.hostname = hostname;
    this.blocking = blocking;
    this.prober = prober;
    this.files = files;
    this.migrations = migrations;
    this.timeouts = timeouts;
    preparations = new OperationLimiter(timeouts.operation);
    starts = new OperationLimiter(timeouts.operation);
    removals = new OperationLimiter(timeouts.operation);
    this.events = events;
  }

  /// Sets what happens to a task just before its files are removed; it may block.
  public void beforeRemoval(Consumer<WorkerTask> step) {
    beforeRemoval = step;
  }

  /// Does one thing for a task.
  public void run(WorkerTask task, TaskEffect effect) {
    blocking.execute(
        switch (effect) {
          case PREPARE -> () -> ifWanted(task, this::fetch);
          case START ->
              () ->
                  inTurn(
                      starts, task, () -> ifWanted(task, this::start), TaskEvent.StartFailed::new);
          case TAKE_OVER -> () -> takeOver(task);
          case PROBE -> () -> probe(task);
          case FETCH_NEXT_IMAGES -> nextImagesFetch(task);
          case STOP -> () -> stop(task);
          case REMOVE ->
              () -> inTurn(removals, task, () -> remove(task), TaskEvent.RemoveFailed::new);
        });
  }

  private void inTurn(
      OperationLimiter limiter,
      WorkerTask task,
      Runnable operation,
      Function<String, TaskEvent> failed) {
    try {
      if (!limiter.run(operation)) {
        events.accept(
            task.id(),
            failed.apply(
                "this node's file systems do not answer: %d other tasks wait for them"
                    .formatted(OperationLimiter.HANGING_MAX)));
      }
    } catch (InterruptedException e) {
      // The agent is going away; the next one takes it up.
      Thread.currentThread().interrupt();
    }
  }

  /// Skips the operation if the task is no longer wanted.
  private void ifWanted(WorkerTask task, Consumer<WorkerTask> operation) {
    var now = tasks.apply(task.id());
    if (closed) {
      // The next agent takes it up.
      LOG.debug("task {} is left to the next agent", task.id());
    } else if (now != null && now.isUnwanted()) {
      events.accept(task.id(), new TaskEvent.Skipped());
    } else {
      operation.accept(task);
    }
  }

  /// Starts no further operation; those under way go on to their end.
  public void close() {
    closed = true;
  }

  /// The runtime of a task, or null when the node has none of that name.
  public @Nullable TaskRuntime runtimeOf(WorkerTask task) {
    return runtimes.get(Defaults.runtime(task.spec()));
  }

  private TaskRuntime runtime(WorkerTask task) throws RuntimeRejection {
    var runtime = runtimeOf(task);
    if (runtime == null) {
      throw new RuntimeRejection(
          "this node has no runtime \"%s\"; it has %s"
              .formatted(Defaults.runtime(task.spec()), runtimes.keySet()));
    }
    return runtime;
  }

  /// Brings the task's image here, which keeps no other task waiting, then prepares the task.
  private void fetch(WorkerTask task) {
    var images = TaskImages.of(task.spec());
    Consumer<String> progress = text -> events.accept(task.id(), new TaskEvent.Preparing(text));
    var fetch =
        new FutureTask<>(() ->
            PullPolicy.isNever(task.spec())
                ? runtime(task).fetchWithoutPull(task.id(), images, progress)
                : runtime(task).fetch(task.id(), images, progress));
    var _ = fetches.put(task.id(), fetch);
    // It may have been withdrawn before this fetch was known.
    stopUnwantedFetch(task.id());
    fetch.run();
    var _ = fetches.remove(task.id());
    // What follows is not to be interrupted.
    var _ = Thread.interrupted();
    switch (fetch.state()) {
      case CANCELLED -> events.accept(task.id(), new TaskEvent.Skipped());
      case FAILED ->
          events.accept(task.id(), new TaskEvent.PrepareFailed(reason(fetch.exceptionNow())));
      case SUCCESS, RUNNING ->
          inTurn(
              preparations,
              task,
              () -> ifWanted(task, _ -> prepare(task, fetch.resultNow())),
              TaskEvent.PrepareFailed::new);
    }
  }

  /// Replaces an earlier fetch on the caller's thread, so that the latest request is the one that
  /// stays.
  private Runnable nextImagesFetch(WorkerTask task) {
    var request = task.assignment().getTask().getNextImages();
    var fetch =
        new FutureTask<>(() ->
            request.getWithoutPull()
                ? runtime(task).fetchWithoutPull(task.id(), request.getNamesList(), _ -> {})
                : runtime(task).fetch(task.id(), request.getNamesList(), _ -> {}));
    var earlier = fetches.put(task.id(), fetch);
    if (earlier != null) {
      earlier.cancel(true);
    }
    return () -> {
      stopUnwantedFetch(task.id());
      fetch.run();
      var _ = fetches.remove(task.id(), fetch);
      var _ = Thread.interrupted();
      if (!fetch.isCancelled()) {
        var error = fetch.state() == Future.State.FAILED ? reason(fetch.exceptionNow()) : "";
        events.accept(task.id(), new TaskEvent.NextImagesFetched(request, error));
      }
    };
  }

  /// Stops waiting for the image of a task that is not wanted any more.
  public void stopUnwantedFetch(String taskId) {
    var now = tasks.apply(taskId);
    var fetch = fetches.get(taskId);
    if (fetch != null && now != null && now.isUnwanted()) {
      fetch.cancel(true);
    }
  }

  private void prepare(WorkerTask task, TaskRuntime.Fetched fetched) {
    try {
      var kind = runtime(task).kind();
      if (task.isRestarting()) {
        clear(task);
      }
      // The task that this one replaces may still have its host port, or the port that its image
      // listens on.
      var attached =
          hasHostPort(task) || kind.hasImage()
              ? null
              : attach(task, TaskSpecs.attachRequest(task, kind));
      var spec = TaskSpecs.of(task, kind, hostname);
      ready.put(task.id(), new Ready(spec, fetched.prepare(spec), attached));
      events.accept(task.id(), new TaskEvent.Prepared());
    } catch (RuntimeRejection | IOException | RuntimeException e) {
      detach(task.id());
      events.accept(task.id(), new TaskEvent.PrepareFailed(reason(e)));
    }
  }

  private void start(WorkerTask task) {
    try {
      var next = ready.remove(task.id());
      if (next == null) {
        throw new IOException("task " + task.id() + " was not prepared");
      }
      NetworkFileSystems.requireMounted(task.assignment());
      var kind = runtime(task).kind();
      var request = TaskSpecs.attachRequest(task, kind);
      if (request.guest() != null) {
        request = request.forGuest(next.prepared.complete(request.guest(), task.assignment()));
      }
      var attached = next.attached == null ? attach(task, request) : next.attached;
      var given = TaskSpecs.provisions(task, next.spec, attached);
      var running = next.prepared.start(files.provide(next.spec, kind.files(), given));
      events.accept(task.id(), TaskEvent.Started.of(running, attached.ports()));
      watch(running);
    } catch (RuntimeRejection | IOException | RuntimeException e) {
      detach(task.id());
      events.accept(task.id(), new TaskEvent.StartFailed(reason(e)));
    }
  }

  private void takeOver(WorkerTask task) {
    try {
      var running = migrations.takeOver(task.assignment().getTask());
      events.accept(task.id(), TaskEvent.Started.of(running, task.status().getPortsList()));
      watch(running);
    } catch (IOException | RuntimeException e) {
      events.accept(task.id(), new TaskEvent.StartFailed(reason(e)));
    } catch (InterruptedException e) {
      // The agent is going away; the next one takes it over.
      Thread.currentThread().interrupt();
    }
  }

  private TaskAddressAndPorts attach(WorkerTask task, AttachRequest request) throws IOException {
    // The runtime puts a joiner into its owner's namespace.
    return task.assignment().getTask().getNamespaceOwners().getNetwork().isEmpty()
        ? network.attach(request)
        : new TaskAddressAndPorts("0.0.0.0", List.of());
  }

  /// Takes the ports back of a task that runs no more, or never will.
  public void detach(String taskId) {
    ready.remove(taskId);
    network.detach(taskId);
  }

  private static boolean hasHostPort(WorkerTask task) {
    return task.assignment().getPortsList().stream()
        .anyMatch(port -> port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST);
  }

  private void watch(RunningTask running) {
    // The stage only posts an event; nobody has to wait for it.
    var _ = running.exit().thenAccept(exit -> ended(running.id(), exit));
  }

  private void ended(String taskId, TaskExit exit) {
    detach(taskId);
    events.accept(taskId, TaskEvent.Exited.of(exit));
  }

  private void probe(WorkerTask task) {
    try {
      Object calm;
      TaskEvent.Probed probed;
      do {
        calm = migrations.awaitCalm(task.id());
        probed = prober.probe(task, runtime(task));
      } while (!probed.healthy() && !Objects.equals(calm, migrations.awaitCalm(task.id())));
      events.accept(task.id(), probed);
    } catch (RuntimeRejection e) {
      events.accept(task.id(), new TaskEvent.Probed(false, reason(e)));
    } catch (InterruptedException e) {
      // The agent is going away; the next one probes anew.
      Thread.currentThread().interrupt();
    }
  }

  private void stop(WorkerTask task) {
    if (task.gone()) {
      migrations.stopping(task.id());
    }
    stops.acquireUninterruptibly();
    var ended = new CompletableFuture<@Nullable Void>();
    var _ =
        ended
            .completeOnTimeout(null, timeouts.stop.toMillis(), TimeUnit.MILLISECONDS)
            .thenRun(stops::release);
    try {
      var runtime = runtime(task);
      // The watcher reports this exit too; the first report counts.
      var _ =
          runtime
              .stop(task.id(), null, task.stopGrace())
              .whenComplete((exit, failure) -> {
                ended.complete(null);
                if (failure == null) {
                  ended(task.id(), exit);
                } else {
                  events.accept(task.id(), new TaskEvent.StopFailed(reason(unwrapped(failure))));
                }
              });
    } catch (RuntimeRejection e) {
      ended.complete(null);
      events.accept(task.id(), new TaskEvent.StopFailed(reason(e)));
    }
  }

  private void remove(WorkerTask task) {
    try {
      clear(task);
      events.accept(task.id(), new TaskEvent.Removed());
    } catch (IOException e) {
      events.accept(task.id(), new TaskEvent.RemoveFailed(reason(e)));
    }
  }

  private void clear(WorkerTask task) throws IOException {
    var runtime = runtimeOf(task);
    if (runtime != null) {
      beforeRemoval.accept(task);
      runtime.remove(task.id());
    }
    detach(task.id());
  }

  private static Throwable unwrapped(Throwable failure) {
    var cause = failure.getCause();
    return failure instanceof CompletionException && cause != null ? cause : failure;
  }

  private static String reason(Throwable failure) {
    var message = failure.getMessage();
    return message == null || message.isEmpty() ? failure.toString() : message;
  }

  /// Takes over what earlier agents left running or ended. Called once, before anything else.
  public Map<String, Adopted> adopt() throws IOException {
    var adopted = new LinkedHashMap<String, Adopted>();
    for (var runtime : runtimes.values()) {
      for (var running : runtime.adopt().values()) {
        found.add(running);
        var assigned = noted(runtime.kind().id(), running);
        var given = assigned.getTask().getStatus().getPortsList();
        if (!running.exit().isDone()) {
          network.adopt(running.id(), given);
        }
        adopted.put(
            running.id(), new Adopted(task(assigned), TaskEvent.Started.of(running, given)));
      }
    }
    files.retain(adopted.keySet());
    return adopted;
  }

  /// Hears of the exits of what was adopted, once the core knows the tasks.
  public void watchAdopted() {
    found.forEach(this::watch);
    found.clear();
  }

  private static AssignedTask noted(String runtime, RunningTask running) {
    try {
      var assigned = AssignedTask.parseFrom(running.spec().metadata());
      if (assigned.getTask().getId().equals(running.id())) {
        return assigned;
      }
    } catch (InvalidProtocolBufferException e) {
      LOG.warn(
          "task {} (process {}) runs, but what was noted of it can't be read: {}. It is kept until"
              + " the managers say what it is",
          running.id(),
          running.pid(),
          e.getMessage());
    }
    var bare = AssignedTask.newBuilder().setTask(Task.newBuilder().setId(running.id()));
    bare.getSpecBuilder().setRuntime(runtime);
    return bare.build();
  }

  private static WorkerTask task(AssignedTask assigned) {
    // It was ready, or it would not have been started.
    var status =
        TaskStatus.newBuilder(assigned.getTask().getStatus())
            .setState(TaskState.TASK_STATE_READY)
            .build();
    return WorkerTask.idle(assigned, status, TaskState.TASK_STATE_RUNNING);
  }
}
