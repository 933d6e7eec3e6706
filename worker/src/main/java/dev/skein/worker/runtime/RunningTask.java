package dev.skein.worker.runtime;

import dev.skein.proto.v1.VmStatus;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// A task that was started, by this runtime or by an earlier one, and may have ended since.
///
/// @param spec its specification
/// @param pid the main process
/// @param startedAt when it was started
/// @param exit completes when the task has no process left, on a thread of the runtime, so do not
///   block in its callbacks
/// @param vm null unless it is a virtual machine
public record RunningTask(
    TaskSpec spec,
    long pid,
    Instant startedAt,
    CompletableFuture<TaskExit> exit,
    @Nullable VmStatus vm) {
  /// A process or container.
  public RunningTask(TaskSpec spec, long pid, Instant startedAt, CompletableFuture<TaskExit> exit) {
    this(spec, pid, startedAt, exit, null);
  }

  /// The task's id.
  public String id() {
    return spec.id();
  }
}
