package dev.skein.manager.capacity.pack;

import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.proto.v1.Amounts;
import org.jspecify.annotations.Nullable;

/// CPUs and bytes of memory in each step of a [MeasuredDemand]. Positions count the steps of CPU
/// first, and then those of memory.
final class LoadProfile {
  final double[] values;
  // The positions of the highest values, or -1 until they are needed.
  private int cpuPeak = -1;
  private int memoryPeak = -1;

  LoadProfile(int steps) {
    values = new double[2 * steps];
  }

  /// Returns a multiple of the profile, raised to the given minimums.
  static LoadProfile of(
      int steps,
      MeasuredDemand.@Nullable Profile profile,
      double factor,
      double cpus,
      double memory) {
    var load = new LoadProfile(steps);
    for (var i = 0; i < steps; i++) {
      load.values[i] = Math.max(cpus, profile == null ? 0 : factor * profile.cpus(i));
      load.values[steps + i] =
          Math.max(memory, profile == null ? 0 : factor * profile.memoryBytes(i));
    }

    return load;
  }

  int steps() {
    return values.length / 2;
  }

  void add(LoadProfile other, double sign) {
    var sums = values;
    var more = other.values;
    for (var i = 0; i < sums.length; i++) {
      sums[i] += sign * more[i];
    }
    cpuPeak = -1;
    memoryPeak = -1;
  }

  int cpuPeak() {
    cpuPeak = cpuPeak < 0 ? peakWith(this, 0) : cpuPeak;
    return cpuPeak;
  }

  int memoryPeak() {
    memoryPeak = memoryPeak < 0 ? peakWith(this, steps()) : memoryPeak;
    return memoryPeak;
  }

  /// The position of the highest sum of both loads, in the resource that begins at `first`.
  int peakWith(LoadProfile other, int first) {
    var peak = first;
    var highest = 0.0;
    for (int i = first, end = first + steps(); i < end; i++) {
      var sum = values[i] + other.values[i];
      if (sum > highest) {
        highest = sum;
        peak = i;
      }
    }
    return peak;
  }

  /// The larger share of these amounts that a peak takes.
  double share(double cpus, double memoryBytes) {
    return Math.max(values[cpuPeak()] / cpus, values[memoryPeak()] / memoryBytes);
  }

  Amounts peak() {
    // Adding and subtracting leaves rounding errors.
    return Amounts.newBuilder()
        .setCpus(Math.round(values[cpuPeak()] * 1e6) / 1e6)
        .setMemoryBytes((double) Math.round(values[memoryPeak()]))
        .build();
  }
}
