package dev.skein.host.process;

import java.time.Duration;
import java.util.Optional;

/// Tells a process that hangs from one that a busy machine slows down. To kill the second and start
/// it again only repeats the wait, so the time in which it waits for a processor or a disk does not
/// count. One instance covers one wait, and is used by one thread at a time.
public final class StallDetector {
  private final Duration step;
  private final Duration limit;
  private final Duration processorLimit;
  private Duration waited = Duration.ZERO;
  private Duration idle = Duration.ZERO;
  private long firstCpuTicks = -1;

  /// @param step the time between two calls of [#look]
  /// @param limit how long the process may sleep in all; no wait fails sooner
  /// @param processorLimit how much processor time it may use, which ends an endless loop
  public StallDetector(Duration step, Duration limit, Duration processorLimit) {
    this.step = step;
    this.limit = limit;
    this.processorLimit = processorLimit;
  }

  /// Samples the process, and returns the limit that it has exceeded, as the end of a sentence.
  public Optional<String> look(long pid) {
    return look(ProcFs.isBusy(pid), ProcFs.stat(pid).map(ProcessStat::cpuTicks).orElse(0L));
  }

  Optional<String> look(boolean busy, long cpuTicks) {
    firstCpuTicks = firstCpuTicks < 0 ? cpuTicks : firstCpuTicks;
    waited = waited.plus(step);
    idle = busy ? idle : idle.plus(step);
    if (idle.compareTo(limit) >= 0) {
      return Optional.of("has been idle for %d s".formatted(limit.toSeconds()));
    }
    long usedSeconds = (cpuTicks - firstCpuTicks) / ProcFs.TICKS_PER_SECOND;
    return waited.compareTo(limit) >= 0 && usedSeconds >= processorLimit.toSeconds()
        ? Optional.of("has used %d s of processor time".formatted(usedSeconds))
        : Optional.empty();
  }
}
