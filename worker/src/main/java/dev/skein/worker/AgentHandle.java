package dev.skein.worker;

import dev.skein.worker.agent.Agent;
import dev.skein.worker.agent.task.WorkerTask;
import io.grpc.Channel;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A worker's agent, which exists only after the tasks are taken over. Thread-safe.
final class AgentHandle {
  private final CompletableFuture<Agent> agent = new CompletableFuture<>();

  /// The takeover completes this future.
  CompletableFuture<Agent> future() {
    return agent;
  }

  /// Returns null until the takeover has succeeded.
  @Nullable Agent present() {
    return agent.isDone() && !agent.isCompletedExceptionally() ? agent.join() : null;
  }

  /// Calls the agent; does nothing while there is none.
  void tell(Consumer<Agent> what) {
    var present = present();
    if (present != null) {
      what.accept(present);
    }
  }

  /// The way to the leader; empty without a session.
  Optional<Channel> leader() {
    return Optional.ofNullable(present()).flatMap(Agent::leader);
  }

  /// The node's tasks by id; empty until they are taken over.
  Map<String, WorkerTask> tasks() {
    var present = present();
    return present == null ? Map.of() : present.tasks();
  }
}
