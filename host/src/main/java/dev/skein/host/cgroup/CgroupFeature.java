package dev.skein.host.cgroup;

/// A feature that a user may request.
///
/// @param name one of the constants below
/// @param enforced whether it is enforced here
/// @param how the means of enforcement, or why it is not enforced and what to do
public record CgroupFeature(String name, boolean enforced, String how) {

  /// [CgroupLimits#nanoCpus].
  public static final String CPU_LIMIT = "cpu limit";

  /// [CgroupLimits#memoryBytes].
  public static final String MEMORY_LIMIT = "memory limit";

  /// [CgroupLimits#pids].
  public static final String PIDS_LIMIT = "pids limit";

  /// No process of an ended task survives.
  public static final String PROCESS_TREE = "process tree";

  /// Tasks can run as another user than the daemon's.
  public static final String USER = "user";

  /// Exits are noticed at once.
  public static final String EXIT_NOTICE = "exit notice";

  /// A task's log does not grow without bound.
  public static final String LOG_ROTATION = "log rotation";
}
