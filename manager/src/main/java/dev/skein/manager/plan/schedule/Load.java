package dev.skein.manager.plan.schedule;

/// The reserved shares of a node's resources.
///
/// @param cpu share of its CPUs
/// @param memory share of its memory
/// @param cpuStep what one more task adds to `cpu`
/// @param memoryStep what one more task adds to `memory`
record Load(double cpu, double memory, double cpuStep, double memoryStep) {
  private static final double PARTS = 1e6;

  Load withOneMore() {
    return new Load(cpu + cpuStep, memory + memoryStep, cpuStep, memoryStep);
  }

  /// The larger share, in millionths. Rounding makes equal loads equal, however they came about.
  long parts() {
    return Math.round(Math.max(cpu, memory) * PARTS);
  }
}
