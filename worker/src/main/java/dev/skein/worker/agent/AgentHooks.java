package dev.skein.worker.agent;

import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.GuestReport;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.LogSettings;
import dev.skein.proto.v1.Node;
import dev.skein.worker.agent.log.LogStore;
import dev.skein.worker.agent.log.StoredLog;
import dev.skein.worker.agent.log.request.RequestSearcher;
import dev.skein.worker.agent.task.WorkerTask;
import io.grpc.Channel;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Where a worker's other parts hear from the agent. The agent's thread calls the hooks, so they
/// must not block.
public final class AgentHooks {
  BiConsumer<String, Channel> exec = (_, _) -> {};
  Consumer<Node> node = _ -> {};
  BiConsumer<String, HealthState> health = (_, _) -> {};
  BiConsumer<String, GuestReport> guest = (_, _) -> {};
  Consumer<DispatcherMessage> message = _ -> {};
  Supplier<CompletableFuture<Void>> routingServed = () -> CompletableFuture.completedFuture(null);
  Supplier<List<StoredLog>> storedLogs = List::of;
  @Nullable RequestSearcher requestLog;
  Consumer<WorkerTask> removal = _ -> {};
  Consumer<LogSettings> logSettings = _ -> {};
  BooleanSupplier diskFails = () -> false;
  Function<String, List<String>> writtenVolumes = _ -> List.of();
  Runnable alone = () -> {};

  /// Sets what happens when no leader has answered since the daemon's start.
  public void whenAlone(Runnable handler) {
    alone = handler;
  }

  /// Sets the check of the disk that follows a failed start; it is used on threads that may block.
  public void checkDiskWith(BooleanSupplier fails) {
    diskFails = fails;
  }

  /// Sets the function that names the anonymous volumes with data of a task that has just ended; it
  /// is used on threads that may block.
  public void examineVolumesWith(Function<String, List<String>> written) {
    writtenVolumes = written;
  }

  /// Sets the store that keeps the logs of removed tasks; it is used on threads that may block.
  ///
  /// @param settings gets the cluster's settings: first those of the journal, then each change
  public void keepLogsIn(LogStore store, Consumer<LogSettings> settings) {
    storedLogs = store::all;
    removal = store::keep;
    logSettings = settings;
  }

  /// Lets managers search the requests that this node's HTTP proxy has logged.
  public void searchRequestsIn(RequestSearcher log) {
    requestLog = log;
  }

  /// Sets the handler for the leader's requests to run a command.
  public void onExec(BiConsumer<String, Channel> handler) {
    exec = handler;
  }

  /// Adds a listener for this node's own object.
  public void onNode(Consumer<Node> another) {
    node = node.andThen(another);
  }

  /// Sets the listener for changes of a task's health.
  public void onHealth(BiConsumer<String, HealthState> handler) {
    health = handler;
  }

  /// Sets the listener for each change of a task whose virtual machine runs.
  public void onGuest(BiConsumer<String, GuestReport> handler) {
    guest = handler;
  }

  /// Sets the listener for each of the leader's messages.
  public void onMessage(Consumer<DispatcherMessage> handler) {
    message = handler;
  }

  /// Sets the wait until the proxy serves the routing updates and the tables so far.
  public void confirmRoutingAfter(Supplier<CompletableFuture<Void>> served) {
    routingServed = served;
  }
}
