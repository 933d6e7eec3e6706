package dev.skein.manager.plan;

import java.time.Duration;
import java.util.List;
import java.util.Map;

/// The measured needs of services and nodes, without a margin. All profiles share one axis: the 168
/// hours of the week, the 24 of the day, or the finer steps of a shorter history. So values of the
/// same step may be added. The maps omit services and nodes that were never measured.
///
/// @param stepNames at least one, such as `Monday 14:00 UTC` or `14:00 UTC`
/// @param measured the length of the cluster's history, without its gaps
/// @param replicas by service id: one replica, however many there were at the time
/// @param services by service id: the sum of its replicas
/// @param nodes by node id: the whole machine
/// @param ownLoads by node id: the machine without its tasks; 0 on a local cluster
/// @param warnings what a reader of any result should know
public record MeasuredDemand(
    List<String> stepNames,
    Duration measured,
    Map<String, Profile> replicas,
    Map<String, Profile> services,
    Map<String, Profile> nodes,
    Map<String, Profile> ownLoads,
    List<String> warnings) {
  /// The factor by which reservations and plans exceed the measured values.
  public static final double MARGIN = 1.15;

  public MeasuredDemand {
    stepNames = List.copyOf(stepNames);
    replicas = Map.copyOf(replicas);
    services = Map.copyOf(services);
    nodes = Map.copyOf(nodes);
    ownLoads = Map.copyOf(ownLoads);
    warnings = List.copyOf(warnings);
  }

  /// The length of every profile.
  public int steps() {
    return stepNames.size();
  }

  /// A profile has, for each step, the highest average of CPU and the peak of memory on any day or
  /// in any week. A step that was never measured has the highest values of the other steps.
  public static final class Profile {
    private final double[] cpus;
    private final double[] memoryBytes;
    private final Duration measured;

    public Profile(double[] cpus, double[] memoryBytes, Duration measured) {
      this.cpus = cpus.clone();
      this.memoryBytes = memoryBytes.clone();
      this.measured = measured;
    }

    public double cpus(int step) {
      return cpus[step];
    }

    public double memoryBytes(int step) {
      return memoryBytes[step];
    }

    /// The length of the history that the profile is based on, without gaps.
    public Duration measured() {
      return measured;
    }
  }
}
