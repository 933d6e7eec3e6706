package dev.skein.worker.engine;

import dev.skein.common.time.Times;
import dev.skein.host.cgroup.TaskUsage;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerProcesses;
import dev.skein.proto.v1.ContainerStats;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// Reads the figures of `docker top` and `docker stats` from `/proc`.
final class ContainerStatsReader {
  private ContainerStatsReader() {}

  static ContainerProcesses processes(List<Long> pids) {
    var table =
        ContainerProcesses.newBuilder().addAllTitles(List.of("UID", "PID", "PPID", "TIME", "CMD"));
    pids.stream()
        .sorted()
        .flatMap(pid -> ProcFs.stat(pid).stream())
        .forEach(process -> table.addProcessesBuilder().addAllElements(row(process)));
    return table.build();
  }

  private static List<String> row(ProcessStat process) {
    var time = Duration.ofSeconds(process.cpuTicks() / ProcFs.TICKS_PER_SECOND);
    return List.of(
        ProcFs.fields(process.pid(), "status").getOrDefault("Uid", "?").split("\\s+", -1)[0],
        Long.toString(process.pid()),
        Long.toString(process.parent()),
        "%02d:%02d:%02d".formatted(time.toHours(), time.toMinutesPart(), time.toSecondsPart()),
        String.join(" ", ProcFs.arguments(process.pid())).replaceAll("\\p{Cntrl}", " ").strip());
  }

  static ContainerStats stats(ContainerInfo container, TaskUsage usage, Instant now)
      throws IOException {
    var stats =
        ContainerStats.newBuilder()
            .setRead(Times.timestamp(now))
            .setUptimeMillis(
                TimeUnit.SECONDS.toMillis(ProcFs.uptimeTicks()) / ProcFs.TICKS_PER_SECOND)
            .setCpuNanos(usage.cpuTime().toNanos())
            .setMemoryBytes(usage.memoryBytes())
            .setProcesses(usage.processes())
            .setReadBytes(usage.readBytes())
            .setWrittenBytes(usage.writtenBytes());
    if (!container.getNetworkSettings().containsNetworks(Networks.HOST)) {
      for (var link : ProcFs.linkTraffic(container.getState().getPid())) {
        stats.putLinks(
            link.name(),
            ContainerStats.Link.newBuilder()
                .setReceivedBytes(link.receivedBytes())
                .setSentBytes(link.sentBytes())
                .build());
      }
    }
    return stats.build();
  }
}
