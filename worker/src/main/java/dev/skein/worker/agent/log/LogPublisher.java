package dev.skein.worker.agent.log;

import dev.skein.proto.v1.LogOptions;
import dev.skein.proto.v1.LogSubscription;
import dev.skein.worker.agent.log.request.RequestSearcher;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.TaskRuntime;
import io.grpc.Channel;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Publishes the logs that managers subscribe to. Thread-safe.
public final class LogPublisher {

  /// The most subscriptions at once; further ones only get a warning.
  static final int SUBSCRIPTIONS_MAX = 256;

  private final Function<String, @Nullable WorkerTask> tasks;
  private final Function<WorkerTask, @Nullable TaskRuntime> runtimes;
  private final Supplier<List<StoredLog>> stored;
  private final Supplier<@Nullable RequestSearcher> requests;
  private final ExecutorService blocking;
  private final Map<String, LogPublication> open = new ConcurrentHashMap<>();

  /// @param tasks the node's tasks by id
  /// @param runtimes the runtime of a task
  /// @param stored as [LogStore#all]
  /// @param requests the log of the node's HTTP proxy; null if the node has none
  /// @param blocking runs blocking reads and sends
  public LogPublisher(
      Function<String, @Nullable WorkerTask> tasks,
      Function<WorkerTask, @Nullable TaskRuntime> runtimes,
      Supplier<List<StoredLog>> stored,
      Supplier<@Nullable RequestSearcher> requests,
      ExecutorService blocking) {
    this.tasks = tasks;
    this.runtimes = runtimes;
    this.stored = stored;
    this.requests = requests;
    this.blocking = blocking;
  }

  /// Starts to publish.
  ///
  /// @param channel to the subscribing manager
  public void subscribe(LogSubscription subscription, String nodeId, Channel channel) {
    var id = subscription.getSubscriptionId();
    Function<LogSubscription, LogPublication> publish =
        asked ->
            new LogPublication(
                asked, nodeId, channel, tasks, runtimes, stored, () -> open.remove(id));
    LogPublication publication;
    try {
      publication = publish.apply(subscription);
    } catch (IllegalArgumentException e) {
      // A leader of another version may allow other patterns.
      var plain = subscription.toBuilder().setOptions(LogOptions.newBuilder().setStdout(true));
      publish.apply(plain.build()).refuse("node %s: %s".formatted(nodeId, e.getMessage()));
      return;
    }
    if (open.size() >= SUBSCRIPTIONS_MAX) {
      publication.refuse(
          "node %s publishes %d logs already, its limit".formatted(nodeId, SUBSCRIPTIONS_MAX));
      return;
    }
    if (open.putIfAbsent(id, publication) != null) {
      return;
    }
    var requestLog = subscription.hasRequests() ? requests.get() : null;
    if (requestLog == null) {
      publication.start(blocking);
    } else {
      publication.start(blocking, requestLog);
    }
  }

  /// Stops publishing.
  public void unsubscribe(String subscriptionId) {
    var publication = open.get(subscriptionId);
    if (publication != null) {
      publication.cancel();
    }
  }

  /// Cancels all subscriptions: the manager is gone, and so are its clients.
  public void disconnected() {
    open.values().forEach(LogPublication::cancel);
  }
}
