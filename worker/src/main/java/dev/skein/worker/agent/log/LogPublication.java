package dev.skein.worker.agent.log;

import dev.skein.model.TaskStates;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogPosition;
import dev.skein.proto.v1.LogSubscription;
import dev.skein.proto.v1.PublishLogsMessage;
import dev.skein.proto.v1.PublishLogsResponse;
import dev.skein.proto.v1.TaskState;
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
import java.util.Comparator;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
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

  private final LogSubscription subscription;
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
  private volatile @Nullable ClientCallStreamObserver<PublishLogsMessage> out;

  /// An item that a reader hands to the sender.
  private sealed interface Piece {
    record Line(LogLine line) implements Piece {}

    record Start(LogPosition position) implements Piece {}

    record Warning(String text) implements Piece {}

    record End(String taskId) implements Piece {}
  }

  LogPublication(
      LogSubscription subscription,
      String nodeId,
      Channel channel,
      Function<String, @Nullable WorkerTask> tasks,
      Function<WorkerTask, @Nullable TaskRuntime> runtimes,
      Runnable done) {
    this.subscription = subscription;
    this.nodeId = nodeId;
    this.channel = channel;
    this.tasks = tasks;
    this.runtimes = runtimes;
    this.done = done;
  }

  /// Opens the stream and starts reading.
  void start(ExecutorService blocking) {
    open();
    if (subscription.getOptions().getFollow()) {
      for (var taskId : subscription.getTaskIdsList()) {
        blocking.execute(() -> follow(taskId));
      }
    } else {
      blocking.execute(this::merge);
    }
    blocking.execute(this::send);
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

  private static void close(LogReader reader) {
    try {
      reader.close();
    } catch (IOException ignored) {
      // The reader has nothing to flush.
    }
  }

  private PublishLogsMessage.Builder message() {
    return PublishLogsMessage.newBuilder().setSubscriptionId(subscription.getSubscriptionId());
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
      stream.setOnReadyHandler(
          () -> {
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

  /// Sends the lines of all tasks in order of time.
  private void merge() {
    var logs = new PriorityQueue<>(Comparator.comparing(TaskLogCursor::at));
    for (var taskId : subscription.getTaskIdsList()) {
      read(taskId, () -> addIfMore(logs, open(taskId)));
    }
    for (var log = logs.poll(); log != null && !cancelled; log = logs.poll()) {
      var next = log;
      read(
          next.taskId(),
          () -> {
            next.pass(part -> put(new Piece.Line(part)));
            addIfMore(logs, next);
          });
    }
    subscription.getTaskIdsList().forEach(this::end);
  }

  private void addIfMore(PriorityQueue<TaskLogCursor> logs, @Nullable TaskLogCursor log)
      throws IOException, InterruptedException {
    if (log == null) {
      return;
    }
    if (log.advance()) {
      logs.add(log);
    } else {
      close(log.reader());
    }
  }

  private void read(String taskId, Reading reading) {
    try {
      reading.run();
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
    return new TaskLogCursor(taskId, nodeId, reader);
  }

  private void end(String taskId) {
    var reader = readers.remove(taskId);
    if (reader != null) {
      close(reader);
    }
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
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(LOOK_AGAIN_MS));
    }
    return null;
  }

  private LogOptions options(String taskId) {
    var offsets = new EnumMap<LogStream, Long>(LogStream.class);
    for (var position : subscription.getOptions().getPositionsList()) {
      for (var stream : LogStream.values()) {
        if (position.getTaskId().equals(taskId) && position.getStream() == stream.proto()) {
          offsets.put(stream, position.getOffset());
        }
      }
    }
    return LogOptions.of(subscription.getOptions()).from(offsets);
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

  /// Waits for the first piece, and adds the others in the queue.
  private PublishLogsMessage.Builder gather(Set<String> open) throws InterruptedException {
    var message = message();
    Piece first = null;
    while (first == null && !cancelled) {
      first = queue.poll(1, TimeUnit.SECONDS);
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
        case Piece.Warning(var text) ->
            message.setWarning(
                message.getWarning().isEmpty() ? text : message.getWarning() + "; " + text);
        case Piece.End(var taskId) -> {
          open.remove(taskId);
          message.addEndedTaskIds(taskId);
        }
      }
    }
    return message;
  }

  private @Nullable Piece next(int taken, int bytes) {
    return taken < LINES_MAX && bytes < BYTES_MAX ? queue.poll() : null;
  }
}
