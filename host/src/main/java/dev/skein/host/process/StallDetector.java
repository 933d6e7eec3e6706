package dev.skein.host.process;

import java.time.Duration;
import java.util.Optional;

/// Tells a process that hangs from a process that a busy machine slows down. To kill a slow process
/// and start it again only repeats the wait. So time does not count while the process waits for a
/// processor, or for a disk that still answers. One instance covers one wait of one thread.
public final class StallDetector {
  private final Duration idleMax;
  private final Duration processorTimeMax;
  private Duration waited = Duration.ZERO;
  private Duration idle = Duration.ZERO;
  private long firstCpuTicks = -1;
  private long lastCpuTicks;

  /// @param idleMax how long the process may sleep in all; no wait fails sooner
  /// @param processorTimeMax how much processor time it may use, which ends an endless loop
  public StallDetector(Duration idleMax, Duration processorTimeMax) {
    this.idleMax = idleMax;
    this.processorTimeMax = processorTimeMax;
  }

  /// Samples the process. Returns the limit that it has exceeded, as in "has been idle for 15 s".
  ///
  /// @param step the time since the previous sample
  public Optional<String> look(long pid, Duration step) {
    long cpuTicks = ProcFs.stat(pid).map(ProcessStat::cpuTicks).orElse(lastCpuTicks);
    return look(ProcFs.threadStates(pid), cpuTicks, step);
  }

  Optional<String> look(String threadStates, long cpuTicks, Duration step) {
    boolean busy =
        threadStates.contains("R") || (threadStates.contains("D") && cpuTicks > lastCpuTicks);
    firstCpuTicks = firstCpuTicks < 0 ? cpuTicks : firstCpuTicks;
    lastCpuTicks = cpuTicks;
    waited = waited.plus(step);
    idle = busy ? idle : idle.plus(step);
    if (idle.compareTo(idleMax) >= 0) {
      return Optional.of("has been idle for %d s".formatted(idleMax.toSeconds()));
    }
    long usedSeconds = (cpuTicks - firstCpuTicks) / ProcFs.TICKS_PER_SECOND;
    return waited.compareTo(idleMax) >= 0 && usedSeconds >= processorTimeMax.toSeconds()
        ? Optional.of("has used %d s of processor time".formatted(usedSeconds))
        : Optional.empty();
  }
}
