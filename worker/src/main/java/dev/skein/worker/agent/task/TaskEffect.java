package dev.skein.worker.agent.task;

/// An operation that [TaskStateMachine] requests for its task. An event reports its success or
/// failure.
public enum TaskEffect {
  /// Prepare the task: answered by [TaskEvent.Prepared] or [TaskEvent.PrepareFailed].
  PREPARE,
  /// Start it: answered by [TaskEvent.Started] or [TaskEvent.StartFailed].
  START,
  /// Continue it, because it has migrated here: answered like [#START].
  TAKE_OVER,
  /// Probe its health within the check's timeout: answered by [TaskEvent.Probed]. This operation
  /// runs beside others.
  PROBE,
  /// Fetch the images of its successor: answered by [TaskEvent.NextImagesFetched]. This operation
  /// runs beside others, and replaces an earlier one of its kind.
  FETCH_NEXT_IMAGES,
  /// Signal it, wait for its grace period, then kill the rest: answered by [TaskEvent.Exited] or
  /// [TaskEvent.StopFailed].
  STOP,
  /// Remove its files and everything else that the node holds for it: answered by
  /// [TaskEvent.Removed] or [TaskEvent.RemoveFailed].
  REMOVE
}
