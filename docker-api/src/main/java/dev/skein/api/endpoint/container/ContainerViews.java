package dev.skein.api.endpoint.container;

import com.google.protobuf.Timestamp;
import dev.skein.api.json.ProtoJson;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerSample;
import dev.skein.proto.v1.ContainerState;
import dev.skein.proto.v1.ContainerStats;
import dev.skein.proto.v1.ContainerSummary;
import java.time.Duration;
import java.time.Instant;

/// Containers as Docker's lists and statistics show them. Pure.
public final class ContainerViews {
  private static final long NANOS_PER_MILLI = 1_000_000;

  private ContainerViews() {}

  /// A row of `docker ps`.
  public static ContainerSummary summary(ContainerInfo container, Instant now) {
    var row =
        ContainerSummary.newBuilder()
            .setId(container.getId())
            .addNames(container.getName())
            .setImage(container.getConfig().getImage())
            .setImageId(container.getImage())
            .setCommand(
                (container.getPath() + " " + String.join(" ", container.getArgsList())).strip())
            .setCreated(container.getCreated().getSeconds())
            .putAllLabels(container.getConfig().getLabelsMap())
            .setState(container.getState().getStatus())
            .setStatus(status(container.getState(), now))
            .setNetworkSettings(container.getNetworkSettings())
            .addAllMounts(container.getMountsList());
    row.getHostConfigBuilder().setNetworkMode(container.getHostConfig().getNetworkMode());
    for (var port : container.getNetworkSettings().getPortsMap().entrySet()) {
      var target = port.getKey().split("/", 2);
      for (var binding : port.getValue().getElementsList()) {
        row.addPortsBuilder()
            .setPrivatePort(Integer.parseInt(target[0]))
            .setType(target[1])
            .setIp(binding.getHostIp())
            .setPublicPort(Integer.parseInt(binding.getHostPort()));
      }
    }
    return row.build();
  }

  static String health(ContainerState state) {
    var status = ProtoJson.toJson(state.getHealth()).get("Status");
    return status == null ? "none" : status.getAsString();
  }

  private static String status(ContainerState state, Instant now) {
    if (state.getRestarting()) {
      return "Restarting (%d) %s ago"
          .formatted(state.getExitCode(), since(state.getFinishedAt(), now));
    }
    if (state.getRunning()) {
      return "Up "
          + since(state.getStartedAt(), now)
          + switch (health(state)) {
            case "none" -> "";
            case "starting" -> " (health: starting)";
            case String health -> " (" + health + ")";
          };
    }
    return state.getStatus().equals("exited")
        ? "Exited (%d) %s ago".formatted(state.getExitCode(), since(state.getFinishedAt(), now))
        : "Created";
  }

  private static String since(Timestamp then, Instant now) {
    var time = Duration.between(Times.instant(then), now);
    if (time.toDays() > 1) {
      return time.toDays() + " days";
    } else if (time.toHours() > 0) {
      return time.toHours() == 1 ? "About an hour" : time.toHours() + " hours";
    } else if (time.toMinutes() > 0) {
      return time.toMinutes() == 1 ? "About a minute" : time.toMinutes() + " minutes";
    } else if (time.toSeconds() > 0) {
      return time.toSeconds() == 1 ? "1 second" : time.toSeconds() + " seconds";
    }
    return "Less than a second";
  }

  /// A sample of `docker stats`, with the one before it.
  static ContainerSample stats(
      ContainerInfo container,
      ContainerStats before,
      ContainerStats now,
      int processors,
      long machineBytes) {
    var sample =
        ContainerSample.newBuilder()
            .setId(container.getId())
            .setName(container.getName())
            .setRead(now.getRead())
            .setPreread(before.getRead())
            .setCpuStats(cpu(now, processors))
            .setPrecpuStats(cpu(before, processors))
            .putPidsStats("current", now.getProcesses());
    var limit = container.getHostConfig().getMemory();
    sample
        .getMemoryStatsBuilder()
        .setUsage(now.getMemoryBytes())
        .setLimit(limit > 0 ? limit : machineBytes)
        // Clients subtract the file cache, which the usage already excludes.
        .putStats("inactive_file", 0);
    var disks = sample.getBlkioStatsBuilder();
    disks.addIoServiceBytesRecursiveBuilder().setOp("read").setValue(now.getReadBytes());
    disks.addIoServiceBytesRecursiveBuilder().setOp("write").setValue(now.getWrittenBytes());
    for (var link : now.getLinksMap().entrySet()) {
      var traffic =
          ContainerSample.Traffic.newBuilder()
              .setRxBytes(link.getValue().getReceivedBytes())
              .setTxBytes(link.getValue().getSentBytes());
      sample.putNetworks(link.getKey(), traffic.build());
    }
    return sample.build();
  }

  private static ContainerSample.Cpu.Builder cpu(ContainerStats stats, int processors) {
    return ContainerSample.Cpu.newBuilder()
        .putCpuUsage("total_usage", stats.getCpuNanos())
        .setSystemCpuUsage(stats.getUptimeMillis() * NANOS_PER_MILLI * processors)
        .setOnlineCpus(processors);
  }
}
