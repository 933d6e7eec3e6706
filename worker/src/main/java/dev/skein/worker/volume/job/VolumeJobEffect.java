package dev.skein.worker.volume.job;

import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeReport;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

/// An action that [VolumeJobStateMachine] or [VolumeJobScheduler] requests.
public sealed interface VolumeJobEffect {
  /// Starts a step, which one [VolumeJobEvent.StepEnded] answers. A job runs one step at a time.
  record StartStep(JobStep step, VolumeOrder order) implements VolumeJobEffect {}

  /// Asks the job's running step to end early. The step's answer is still due.
  record InterruptStep(String jobId) implements VolumeJobEffect {}

  /// Requests a [VolumeJobEvent.TimerFired]. The job ignores all timers but its latest.
  record SetTimer(String jobId, long timer, Duration delay) implements VolumeJobEffect {}

  record SendReport(VolumeReport report) implements VolumeJobEffect {}

  record LogFailure(String jobId, Exception cause) implements VolumeJobEffect {}

  /// Tells the volumes' guard and the migrator which jobs the orders name.
  ///
  /// @param undecided the ids of the jobs that can still fail, by the names of their volumes
  record AnnounceJobs(Set<String> ids, Map<String, String> undecided) implements VolumeJobEffect {}

  /// Starts a scan for copies that no job needs.
  record Sweep() implements VolumeJobEffect {}
}
