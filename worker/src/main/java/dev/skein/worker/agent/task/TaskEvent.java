package dev.skein.worker.agent.task;

import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.GuestReport;
import dev.skein.proto.v1.Healthcheck;
import dev.skein.proto.v1.ImageFetch;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.proto.v1.VmStatus;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.TaskExit;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// An event of one task on this node.
public sealed interface TaskEvent {

  /// The managers sent the task, new or changed.
  record Assigned(AssignedTask task) implements TaskEvent {}

  /// The managers no longer have the task: stop and forget it.
  record Unassigned() implements TaskEvent {}

  /// No mesh has a connection to the task (or the managers gave up waiting): it may be signalled.
  record Drained() implements TaskEvent {}

  /// Its preparation or start was skipped because the task is no longer wanted.
  record Skipped() implements TaskEvent {}

  /// Its preparation takes a while; `progress` is for the user.
  record Preparing(String progress) implements TaskEvent {}

  /// The task is prepared.
  record Prepared() implements TaskEvent {}

  /// The task can't run here; `reason` is for the user.
  record PrepareFailed(String reason) implements TaskEvent {}

  /// Its process runs; `ports` are the ports that the node assigned.
  ///
  /// @param healthcheck the service's, completed by the image's; null if there is no image
  /// @param vm null unless it is a virtual machine
  record Started(
      int pid, List<PortConfig> ports, @Nullable Healthcheck healthcheck, @Nullable VmStatus vm)
      implements TaskEvent {
    /// A task without an image.
    public Started(int pid, List<PortConfig> ports) {
      this(pid, ports, null, null);
    }

    public static Started of(RunningTask running, List<PortConfig> ports) {
      var container = running.spec().container();
      return new Started(
          Math.toIntExact(running.pid()),
          ports,
          container == null ? null : container.spec().getHealthcheck(),
          running.vm());
    }
  }

  /// Its process could not be started; `reason` is for the user.
  record StartFailed(String reason) implements TaskEvent {}

  /// A [PrepareFailed] or a [StartFailed], while the node's disk is full or refuses writes.
  record FailedOnBadDisk(TaskEvent failure) implements TaskEvent {}

  /// All its processes have ended, by themselves or because it was stopped.
  ///
  /// @param reason details beyond the exit code, for the user; "" when there are none
  /// @param oomKilled whether the kernel killed one of its processes for lack of memory
  /// @param writtenVolumes its replica's anonymous volumes that have data
  record Exited(int code, String reason, boolean oomKilled, List<String> writtenVolumes)
      implements TaskEvent {

    /// An end whose volumes have not been examined.
    public Exited(int code, String reason, boolean oomKilled) {
      this(code, reason, oomKilled, List.of());
    }

    /// The end of a task that had enough memory.
    public Exited(int code, String reason) {
      this(code, reason, false);
    }

    public Exited withWrittenVolumes(List<String> names) {
      return new Exited(code, reason, oomKilled, names);
    }

    public static Exited of(TaskExit exit) {
      return new Exited(exit.code(), exit.success() ? "" : exit.message(), exit.oomKilled());
    }
  }

  /// A probe of its health ended.
  ///
  /// @param output the probe's message for the user; unused when it passed
  /// @param unchecked whether the probe can't run until the user changes something
  record Probed(boolean healthy, String output, boolean unchecked) implements TaskEvent {
    /// The result of a probe that has passed or failed.
    public Probed(boolean healthy, String output) {
      this(healthy, output, false);
    }
  }

  /// The node has probed the port of one of its routes.
  record RouteProbed(RouteProbe result) implements TaskEvent {}

  /// The node has the images that an update has asked for, or has failed to fetch them.
  ///
  /// @param error empty after a success
  record NextImagesFetched(ImageFetch request, String error) implements TaskEvent {}

  /// The node has learned more about its guest.
  record GuestSeen(GuestReport report) implements TaskEvent {}

  /// Stopping it failed; it is tried again.
  record StopFailed(String reason) implements TaskEvent {}

  /// Nothing of it is left on this node.
  record Removed() implements TaskEvent {}

  /// Removing it failed; it is tried again.
  record RemoveFailed(String reason) implements TaskEvent {}

  /// Time has passed.
  record Tick() implements TaskEvent {}
}
