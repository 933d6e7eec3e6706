package dev.skein.worker.agent.log;

import dev.skein.common.time.Wait;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogOrigin;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogSubscription;
import dev.skein.proto.v1.PublishLogsMessage;
import dev.skein.proto.v1.PublishLogsResponse;
import dev.skein.proto.v1.TaskState;
import dev.skein.worker.agent.log.request.RequestSearch;
import dev.skein.worker.agent.log.request.RequestSearcher;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.log.LogOptions;
import dev.skein.worker.runtime.log.LogReader;
import dev.skein.worker.runtime.log.LogStream;
import io.grpc.Channel;
import io.grpc.stub.ClientCallStreamObserver;
import io.grpc.stub.ClientResponseObserver;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// One log subscription: readers queue lines, and one sender batches them as fast as the manager
/// takes them. Readers wait for room in the queue, which bounds memory.
final class LogPublication {

  /// The most lines in the queue.
  static final int QUEUE_MAX = 512;

  /// The limits of one message; its last line may exceed the bytes.
  static final int LINES_MAX = 256;

  static final int BYTES_MAX = 128 << 10;

  private static final long LOOK_AGAIN_MS = 50;

  /// A search that goes on without a match sends an empty message this often.
  private static final long PROGRESS_SECONDS = 1;

  /// Stands for [#merge] among the ids of the tasks that have not ended.
  private static final String MERGE = "";

  private final LogSubscription subscription;
  private final LogOptions options;
  private final Map<String, Map<LogStream, Long>> offsets = new HashMap<>();
  private final Supplier<List<StoredLog>> stored;
  private final String nodeId;
  private final Channel channel;
  private final Function<String, @Nullable WorkerTask> tasks;
  private final Function<WorkerTask, @Nullable TaskRuntime> runtimes;
  private final Runnable done;
  private final ArrayBlockingQueue<Piece> queue = new ArrayBlockingQueue<>(QUEUE_MAX);
  private final Map<String, LogReader> readers = new ConcurrentHashMap<>();
  private final Object ready = new Object();

  /// Held for each line, so that its parts stay together.
  private final ReentrantLock line = new ReentrantLock(true);

  private volatile boolean cancelled;
  private volatile @Nullable RequestSearch requests;
  private volatile @Nullable ClientCallStreamObserver<PublishLogsMessage> out;

  /// An item that a reader hands to the sender.
  private sealed interface Piece {
    record Line(LogLine line) implements Piece {}

    record Start(LogPosition position) implements Piece {}

    record Origin(LogOrigin origin) implements Piece {}

    record Warning(String text) implements Piece {}

    record Notice(String text) implements Piece {}

    record End(String taskId) implements Piece {}
  }

  LogPublication(
      LogSubscription subscription,
      String nodeId,
      Channel channel,
      Function<String, @Nullable WorkerTask> tasks,
      Function<WorkerTask, @Nullable TaskRuntime> runtimes,
      Supplier<List<StoredLog>> stored,
      Runnable done) {
    this.subscription = subscription;
    options = LogOptions.of(subscription.getOptions());
    for (var position : subscription.getOptions().getPositionsList()) {
      for (var stream : LogStream.values()) {
        if (position.getStream() == stream.proto()) {
          offsets
              .computeIfAbsent(position.getTaskId(), _ -> new EnumMap<>(LogStream.class))
              .put(stream, position.getOffset());
        }
      }
    }
    this.stored = stored;
    this.nodeId = nodeId;
    this.channel = channel;
    this.tasks = tasks;
    this.runtimes = runtimes;
    this.done = done;
  }

  /// Opens the stream and starts reading.
  void start(ExecutorService blocking) {
    open();
    blocking.execute(() -> merge(blocking));
    blocking.execute(this::send);
  }

  /// Opens the stream and starts to search the request log.
  void start(ExecutorService blocking, RequestSearcher log) {
    var search = log.search(subscription, nodeId, new RequestOutput());
    requests = search;
    open();
    blocking.execute(() -> {
      try {
        search.run();
      } finally {
        end(MERGE);
      }
    });
    blocking.execute(this::send);
  }

  private final class RequestOutput implements RequestSearch.Output {
    @Override
    public void line(LogLine request) {
      put(new Piece.Line(request));
    }

    @Override
    public void position(LogPosition position) {
      put(new Piece.Start(position));
    }

    @Override
    public void notice(String text) {
      put(new Piece.Notice(text));
    }

    @Override
    public void warning(String text) {
      put(new Piece.Warning(text));
    }

    @Override
    public boolean isCancelled() {
      return cancelled;
    }
  }

  /// Sends a warning and ends the stream.
  void refuse(String warning) {
    open();
    say(message().setWarning(warning).build(), true);
  }

  /// Sends a message. Does nothing on a cancelled stream, which would throw.
  private void say(PublishLogsMessage message, boolean last) {
    synchronized (ready) {
      var stream = out;
      if (stream != null && !cancelled) {
        stream.onNext(message);
        if (last) {
          stream.onCompleted();
        }
      }
    }
  }

  /// Stops reading and sending.
  void cancel() {
    cancelled = true;
    var filter = options.filter();
    if (filter != null) {
      filter.cancel();
    }
    readers.values().forEach(LogPublication::close);
    synchronized (ready) {
      var stream = out;
      if (stream != null) {
        stream.cancel("nobody asks for these logs any more", null);
      }
      ready.notifyAll();
    }
    done.run();
  }

  private static void close(@Nullable LogReader reader) {
    try {
      if (reader != null) {
        reader.close();
      }
    } catch (IOException ignored) {
      // The reader has nothing to flush.
    }
  }

  private PublishLogsMessage.Builder message() {
    return PublishLogsMessage.newBuilder()
        .setSubscriptionId(subscription.getSubscriptionId())
        // A leader of release 0.9.0 refuses searches without this marker.
        .setSearches(true)
        .setSearchesRequests(true);
  }

  private void open() {
    // `beforeStart` has received the same stream.
    var _ = DispatcherGrpc.newStub(channel).publishLogs(new Answer());
  }

  private final class Answer
      implements ClientResponseObserver<PublishLogsMessage, PublishLogsResponse> {
    @Override
    public void beforeStart(ClientCallStreamObserver<PublishLogsMessage> stream) {
      out = stream;
      stream.setOnReadyHandler(() -> {
        synchronized (ready) {
          ready.notifyAll();
        }
      });
    }

    @Override
    public void onNext(PublishLogsResponse response) {}

    @Override
    public void onError(Throwable failure) {
      cancel();
    }

    @Override
    public void onCompleted() {
      done.run();
    }
  }

  // ---- Readers

  /// An operation on a task's log.
  @FunctionalInterface
  private interface Reading {
    void run() throws IOException, InterruptedException;
  }

  /// Sends a task's lines as they come.
  private void follow(String taskId) {
    read(
        taskId,
        () -> {
          var log = open(taskId);
          if (log != null) {
            log.starts().forEach(start -> put(new Piece.Start(start)));
          }
          while (log != null && !cancelled && log.advance()) {
            line.lock();
            try {
              log.pass(part -> put(new Piece.Line(part)));
            } finally {
              line.unlock();
            }
          }
        });
    end(taskId);
  }

  /// Sends the lines of the logs that are not followed in order of time, and then starts to follow
  /// the others.
  private void merge(ExecutorService blocking) {
    var logs = new PriorityQueue<>(Comparator.comparing(TaskLogCursor::at));
    var asked = new LinkedHashSet<>(subscription.getTaskIdsList());
    if (subscription.hasSearch()) {
      search(logs, asked);
    }
    if (!options.follow()) {
      for (var taskId : asked) {
        read(taskId, () -> Optional.ofNullable(open(taskId)).ifPresent(logs::add));
      }
      asked.clear();
    }
    for (var log = logs.poll(); log != null; log = logs.poll()) {
      var next = log;
      read(next.taskId(), () -> passLine(next, logs));
    }
    for (var taskId : subscription.getTaskIdsList()) {
      if (asked.contains(taskId) && !cancelled) {
        blocking.execute(() -> follow(taskId));
      } else {
        end(taskId);
      }
    }
    end(MERGE);
  }

  /// Adds the logs that a search finds, and takes their tasks from those that are left to read.
  private void search(PriorityQueue<TaskLogCursor> logs, Set<String> asked) {
    var selection = new LogSelection(subscription, nodeId);
    var included = stored.get().stream().filter(selection::includes).toList();
    // A machine that has migrated back is followed, although it has a kept log too.
    included.stream()
        .map(log -> log.origin().getTaskId())
        .filter(id -> !options.follow() || !isHere(id))
        .forEach(asked::remove);
    for (var log : included.reversed()) {
      var origin = log.origin();
      read(
          origin.getTaskId(),
          () -> {
            var cursor = cancelled ? null : selection.cursor(log, options(origin.getTaskId()));
            if (selection.isFirstOfService(origin) || cursor != null) {
              put(new Piece.Origin(origin));
            }
            if (cursor != null) {
              logs.add(cursor);
            }
            if (cursor != null && options.follow()) {
              cursor.starts().forEach(start -> put(new Piece.Start(start)));
            }
          });
    }
  }

  private boolean isHere(String taskId) {
    var task = tasks.apply(taskId);
    return task != null && !TaskStates.isTerminal(task.state());
  }

  /// Sends a log's next line, and then puts the log back or closes it.
  private void passLine(TaskLogCursor log, PriorityQueue<TaskLogCursor> logs)
      throws IOException, InterruptedException {
    var more = false;
    try {
      log.pass(part -> put(new Piece.Line(part)));
      more = !cancelled && log.advance() && logs.add(log);
    } finally {
      if (!more) {
        close(log.reader());
      }
    }
  }

  private void read(String taskId, Reading reading) {
    try {
      reading.run();
    } catch (NoSuchFileException e) {
      // The log has just expired.
    } catch (IOException e) {
      put(
          new Piece.Warning(
              "the log of task %s on node %s can't be read: %s".formatted(taskId, nodeId, e)));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private @Nullable TaskLogCursor open(String taskId) throws IOException {
    var reader = reader(taskId);
    if (reader == null) {
      return null;
    }
    readers.put(taskId, reader);
    return new TaskLogCursor(taskId, nodeId, () -> reader, reader.starts(), Instant.EPOCH);
  }

  private void end(String taskId) {
    close(readers.remove(taskId));
    put(new Piece.End(taskId));
  }

  /// Opens the task's log; a follower waits until the task has started. Null when there is no log.
  private @Nullable LogReader reader(String taskId) throws IOException {
    while (!cancelled) {
      var task = tasks.apply(taskId);
      if (task == null) {
        return null;
      }
      var started = !TaskStates.isBefore(task.state(), TaskState.TASK_STATE_RUNNING);
      var runtime = runtimes.apply(task);
      if (runtime == null || (started && !task.held())) {
        return null;
      }
      if (started) {
        try {
          return runtime.logs(taskId, options(taskId));
        } catch (NoSuchFileException e) {
          // There is no log: the task ended before it was started, or was removed just now.
          return null;
        }
      }
      if (!subscription.getOptions().getFollow()) {
        return null;
      }
      Wait.pause(Duration.ofMillis(LOOK_AGAIN_MS), "the task's start");
    }
    return null;
  }

  private LogOptions options(String taskId) {
    return options.from(offsets.getOrDefault(taskId, Map.of()));
  }

  private void put(Piece piece) {
    try {
      while (!cancelled && !queue.offer(piece, 1, TimeUnit.SECONDS)) {
        // The manager takes no lines at the moment, so the reader waits.
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  // ---- The sender

  private void send() {
    var open = new HashSet<>(subscription.getTaskIdsList());
    open.add(MERGE);
    var stream = out;
    if (stream == null) {
      return;
    }
    try {
      // The first message names the subscription, even without lines.
      var next = message();
      while (!cancelled) {
        awaitReady(stream);
        say(next.build(), open.isEmpty());
        if (open.isEmpty()) {
          return;
        }
        next = gather(open);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void awaitReady(ClientCallStreamObserver<PublishLogsMessage> stream)
      throws InterruptedException {
    synchronized (ready) {
      while (!cancelled && !stream.isReady()) {
        ready.wait(1_000);
      }
    }
  }

  /// Waits for the first piece, and adds the others in the queue. Returns an empty message if a
  /// search has made progress without one: the leader gives up on a silent node.
  private PublishLogsMessage.Builder gather(Set<String> open) throws InterruptedException {
    var message = message();
    Piece first = null;
    var progress = progress();
    while (first == null && !cancelled && progress() == progress) {
      first = queue.poll(PROGRESS_SECONDS, TimeUnit.SECONDS);
    }
    var bytes = 0;
    var taken = 0;
    for (var piece = first; piece != null; piece = next(++taken, bytes)) {
      switch (piece) {
        case Piece.Line(var line) -> {
          bytes += line.getSerializedSize();
          message.addLines(line);
        }
        case Piece.Start(var position) -> message.addStarts(position);
        case Piece.Origin(var origin) -> message.addOrigins(origin);
        case Piece.Warning(var text) ->
            message.setWarning(
                message.getWarning().isEmpty() ? text : message.getWarning() + "; " + text);
        case Piece.Notice(var text) ->
            message.setNotice(
                message.getNotice().isEmpty() ? text : message.getNotice() + ", and " + text);
        case Piece.End(var taskId) -> {
          open.remove(taskId);
          if (!taskId.equals(MERGE)) {
            message.addEndedTaskIds(taskId);
          }
        }
      }
    }
    return message;
  }

  private long progress() {
    var search = requests;
    if (search != null && !options.follow()) {
      return search.bytesRead();
    }
    var filter = options.filter();
    return filter == null || options.follow() ? 0 : filter.examined();
  }

  private @Nullable Piece next(int taken, int bytes) {
    return taken < LINES_MAX && bytes < BYTES_MAX ? queue.poll() : null;
  }
}
