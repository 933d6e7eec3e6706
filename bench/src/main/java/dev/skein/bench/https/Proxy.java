package dev.skein.bench.https;

import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.host.process.MemoryUse;
import java.time.Duration;
import java.util.List;

/// A running proxy, which serves the ports 80 and 443 of its address.
///
/// @param path what the load asks for
@RealTime
record Proxy(String name, String address, String path, List<ProcessHandle> processes) {
  Proxy(String name, String address, List<ProcessHandle> processes) {
    this(name, address, "/", processes);
  }

  double processorSeconds() {
    return processes.stream()
        .mapToDouble(each -> each.info().totalCpuDuration().orElseThrow().toNanos() / 1e9)
        .sum();
  }

  /// Waits until it has stopped compiling and collecting garbage, which would slow the next proxy.
  void awaitRest() {
    double before;
    do {
      before = processorSeconds();
      Wait.pauseUninterruptibly(Duration.ofMillis(100));
    } while (processorSeconds() - before > 0.025);
  }

  /// The proportional set size.
  double megabytes() {
    return processes.stream()
        .mapToDouble(each -> new MemoryUse(each.pid()).proportionalBytes() / 1e6)
        .sum();
  }
}
