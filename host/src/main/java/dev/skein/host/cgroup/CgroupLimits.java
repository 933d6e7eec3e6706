package dev.skein.host.cgroup;

/// A task's resource limits; 0 is no limit.
///
/// @param nanoCpus processors in billionths: 1,500,000,000 is one and a half
/// @param memoryBytes memory without swap
/// @param pids processes and threads
public record CgroupLimits(long nanoCpus, long memoryBytes, long pids) {

  /// No limit at all.
  public static final CgroupLimits NONE = new CgroupLimits(0, 0, 0);

  /// The kernel's lowest CPU quota: 1 ms in a period of 100 ms.
  public static final long MIN_NANO_CPUS = 10_000_000;

  /// With less memory not even a shell starts.
  public static final long MIN_MEMORY_BYTES = 1 << 20;
}
