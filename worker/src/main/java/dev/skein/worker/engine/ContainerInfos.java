package dev.skein.worker.engine;

import static java.util.Objects.requireNonNullElse;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.ContainerState;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.PortBinding;
import dev.skein.proto.v1.PortBindings;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.TaskSpec;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Describes containers as `docker inspect` does. Pure.
final class ContainerInfos {
  private static final String SWARM = "com.docker.swarm.";

  /// Go's zero time, which Docker writes for "never".
  private static final Timestamp NEVER = Times.timestamp(Instant.parse("0001-01-01T00:00:00Z"));

  private ContainerInfos() {}

  /// The assignment that a task's container was started for; empty if its files are damaged.
  static AssignedTask assignment(RunningTask container) {
    try {
      return AssignedTask.parseFrom(container.spec().metadata());
    } catch (InvalidProtocolBufferException e) {
      return AssignedTask.getDefaultInstance();
    }
  }

  /// A task's container, with the name and labels by which tools find those of a swarm.
  static ContainerInfo.Builder ofTask(RunningTask container, AssignedTask assigned) {
    var task = assigned.getTask();
    var spec = assigned.getSpec().getContainerSpec();
    var place = task.getSlot() > 0 ? Integer.toString(task.getSlot()) : task.getNodeId();
    var name = String.join(".", assigned.getServiceName(), place, container.id());
    var info =
        ContainerInfo.newBuilder()
            .setId(container.id())
            .setName("/" + name)
            .setCreated(Times.timestamp(container.startedAt()))
            .setImage(spec.getImage().substring(spec.getImage().indexOf('@') + 1));
    info.getConfigBuilder()
        .setImage(spec.getImage())
        .setTty(spec.getTty())
        .setOpenStdin(spec.getOpenStdin())
        .addAllEntrypoint(spec.getCommandList())
        .addAllCmd(spec.getArgsList())
        .setStopSignal(spec.getStopSignal())
        .putAllLabels(spec.getLabelsMap())
        .putLabels(SWARM + "node.id", task.getNodeId())
        .putLabels(SWARM + "service.id", task.getServiceId())
        .putLabels(SWARM + "service.name", assigned.getServiceName())
        .putLabels(SWARM + "task", "")
        .putLabels(SWARM + "task.id", container.id())
        .putLabels(SWARM + "task.name", name);
    var options = container.spec().container();
    if (options != null && options.spec().hasHealthcheck()) {
      info.getConfigBuilder().setHealthcheck(options.spec().getHealthcheck());
    }
    var limits = container.spec().limits();
    info.getHostConfigBuilder()
        .setNetworkMode("default")
        .setMemory(limits.memoryBytes())
        .setNanoCpus(limits.nanoCpus())
        .setPidsLimit(limits.pids())
        .addAllMounts(spec.getMountsList())
        .setReadonlyRootfs(spec.getReadOnly())
        .setInit(spec.getInit())
        .setPrivileged(spec.getPrivileged())
        .setPidMode(spec.getHostPid() ? "host" : "")
        .setShmSize(spec.getShmSize())
        .addAllCapAdd(spec.getCapabilityAddList())
        .addAllCapDrop(spec.getCapabilityDropList())
        .addAllGroupAdd(spec.getGroupsList())
        .putAllSysctls(spec.getSysctlsMap())
        .addAllUlimits(spec.getUlimitsList())
        .addAllDevices(spec.getDevicesList())
        .setOomScoreAdj(spec.getOomScoreAdj())
        .addAllDns(spec.getDnsConfig().getNameserversList());
    return completed(info, container.spec()).setState(state(container));
  }

  /// Adds what follows from the image.
  ///
  /// @param whole with the image's defaults
  static ContainerInfo.Builder completed(ContainerInfo.Builder info, TaskSpec whole) {
    var options = whole.container();
    var spec = options == null ? ContainerSpec.getDefaultInstance() : options.spec();
    var command = whole.command();
    info.setDriver("overlayfs")
        .setPlatform("linux")
        .setPath(command.isEmpty() ? "" : command.getFirst())
        .addAllArgs(command.stream().skip(1).toList());
    var config =
        info.getConfigBuilder()
            .clearEnv()
            .setHostname(
                spec.getHostname().isEmpty() ? Networks.shortId(whole.id()) : spec.getHostname())
            .setUser(requireNonNullElse(whole.user(), ""))
            .setWorkingDir(requireNonNullElse(whole.workdir(), ""));
    whole.env().forEach((name, value) -> config.addEnv(name + "=" + value));
    spec.getEnvList().stream().filter(unset -> !unset.contains("=")).forEach(config::addEnv);
    if (!RestartPolicies.isSet(info.getHostConfig())) {
      info.getHostConfigBuilder().getRestartPolicyBuilder().setName("no");
    }
    info.getHostConfigBuilder().getLogConfigBuilder().setType("json-file");
    for (var mount : spec.getMountsList()) {
      var point =
          info.addMountsBuilder()
              .setType(Mounts.type(mount))
              .setDestination(mount.getTarget())
              .setRw(!mount.getReadOnly());
      if (point.getType() == MountType.MOUNT_TYPE_VOLUME) {
        point.setName(mount.getSource());
      } else {
        point.setSource(mount.getSource());
      }
    }
    return info;
  }

  /// @param run null for a container that was never started
  static ContainerState state(@Nullable RunningTask run) {
    var state =
        ContainerState.newBuilder().setStatus("created").setStartedAt(NEVER).setFinishedAt(NEVER);
    if (run == null) {
      return state.build();
    }
    state.setStartedAt(Times.timestamp(run.startedAt()));
    if (!run.exit().isDone()) {
      return state.setStatus("running").setRunning(true).setPid(run.pid()).build();
    }
    var exit = run.exit().join();
    return state
        .setStatus("exited")
        .setExitCode(exit.code())
        .setOomKilled(exit.oomKilled())
        .setError(exit.lost() ? exit.message() : "")
        .setFinishedAt(Times.timestamp(exit.at()))
        .build();
  }

  /// The ports that are published on the node itself, not through the mesh.
  static Map<String, PortBindings> bindings(List<PortConfig> ports) {
    var bindings = new HashMap<String, PortBindings>();
    for (var port : ports) {
      if (port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST) {
        var binding =
            PortBinding.newBuilder()
                .setHostIp(port.getHostAddr().isEmpty() ? "0.0.0.0" : port.getHostAddr())
                .setHostPort(Integer.toString(port.getPublishedPort()));
        bindings.merge(
            Ports.text(port.getProtocol(), port.getTargetPort()),
            PortBindings.newBuilder().addElements(binding).build(),
            (some, more) -> some.toBuilder().mergeFrom(more).build());
      }
    }
    return bindings;
  }
}
