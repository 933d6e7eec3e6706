package dev.skein.worker.agent.effect;

import dev.skein.host.cgroup.Limits;
import dev.skein.host.process.Signal;
import dev.skein.model.Networks;
import dev.skein.overlay.AttachRequest;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.Attachment;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.Metadata;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.process.ProcessRuntime;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Converts the managers' task specifications for a runtime. Pure.
final class TaskSpecs {

  private TaskSpecs() {}

  /// @param env the task's whole environment
  /// @param metadata data that the runtime keeps for the next agent
  /// @throws RuntimeRejection naming the invalid value
  static TaskSpec of(WorkerTask task, Map<String, String> env, AssignedTask metadata)
      throws RuntimeRejection {
    var container = task.spec().getContainerSpec();
    var command = new ArrayList<String>(container.getCommandList());
    command.addAll(container.getArgsList());
    var isProcess = task.spec().getRuntime().equals(ProcessRuntime.NAME);
    if (isProcess && command.isEmpty()) {
      throw new RuntimeRejection("the service names no command to run");
    }
    var limits = task.spec().getResources().getLimits();
    return new TaskSpec(
        task.id(),
        command,
        env,
        container.getDir().isEmpty() ? null : container.getDir(),
        container.getUser().isEmpty() ? null : container.getUser(),
        stopSignal(task),
        task.stopGrace(),
        new Limits(limits.getNanoCpus(), limits.getMemoryBytes(), limits.getPids()),
        Metadata.of(metadata.toByteArray()),
        isProcess
            ? null
            : ContainerOptions.of(container).withLogDriver(task.spec().getLogDriver()));
  }

  /// Without a network in its spec a process shares the node's, and a container gets `bridge`.
  static AttachRequest attachRequest(WorkerTask task) {
    var spec = task.spec();
    var isContainer = !spec.getRuntime().equals(ProcessRuntime.NAME);
    var mode = Mode.OVERLAY;
    if (spec.getNetworksCount() == 0) {
      mode = isContainer ? Mode.BRIDGE : Mode.HOST;
    } else if (Networks.joins(spec, Networks.HOST)) {
      mode = Mode.HOST;
    } else if (Networks.joins(spec, Networks.NONE)) {
      mode = Mode.NONE;
    } else if (Networks.joins(spec, Networks.BRIDGE)) {
      mode = Mode.BRIDGE;
    }
    return new AttachRequest(
        task.id(),
        mode,
        task.assignment().getTask().getAttachmentsList(),
        task.assignment().getPortsList(),
        // Images are made to listen where their makers chose.
        isContainer,
        spec.getContainerSpec().getDnsConfig().getNameserversList());
  }

  /// A container with its own namespace gets no `PORT`: many images have one for another port than
  /// the first published.
  static Map<String, String> portVariables(WorkerTask task, Attachment attached) {
    var variables = new LinkedHashMap<>(attached.environment());
    if (attached.namespace() != null && !task.spec().getRuntime().equals(ProcessRuntime.NAME)) {
      variables.remove("PORT");
    }
    return variables;
  }

  /// The namespace of an attachment; null on the node's network.
  static ContainerOptions.@Nullable Network ownNetwork(Attachment attached) {
    var namespace = attached.namespace();
    return namespace == null
        ? null
        : new ContainerOptions.Network(namespace, attached.nameServers(), attached.addresses());
  }

  /// The signal that asks the task to end.
  static Signal stopSignal(WorkerTask task) throws RuntimeRejection {
    var named = task.spec().getContainerSpec().getStopSignal();
    try {
      return named.isEmpty() ? Signal.TERM : Signal.parse(named);
    } catch (IllegalArgumentException e) {
      throw new RuntimeRejection("stop signal: " + e.getMessage());
    }
  }
}
