package dev.skein.worker.agent.effect;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.host.process.Signal;
import dev.skein.model.network.Networks;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.vm.Vms;
import dev.skein.overlay.AttachRequest;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.TaskAddressAndPorts;
import dev.skein.proto.v1.Guest;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskSpec;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.Predicate;

/// Converts the managers' task specifications for a runtime. Pure.
final class TaskSpecs {

  private TaskSpecs() {}

  /// The task without its [#provisions].
  ///
  /// @param hostname the node's
  /// @throws RuntimeRejection naming the invalid value
  static TaskSpec of(WorkerTask task, RuntimeKind runtime, String hostname)
      throws RuntimeRejection {
    var container = task.spec().getContainerSpec();
    if (container.hasNamespaceOwners()) {
      var owners = task.assignment().getTask().getNamespaceOwners();
      container = container.toBuilder().setNamespaceOwners(owners).build();
    }
    var command = new ArrayList<String>(container.getCommandList());
    command.addAll(container.getArgsList());
    if (!runtime.hasImage() && command.isEmpty()) {
      throw new RuntimeRejection("the service names no command to run");
    }
    var limits = task.spec().getResources().getLimits();
    return new TaskSpec(
        task.id(),
        command,
        TaskEnvironment.of(task, hostname),
        container.getDir().isEmpty() ? null : container.getDir(),
        container.getUser().isEmpty() ? null : container.getUser(),
        stopSignal(task),
        task.stopGrace(),
        new CgroupLimits(limits.getNanoCpus(), limits.getMemoryBytes(), limits.getPids()),
        ByteString.EMPTY,
        runtime.hasImage()
            ? new ContainerOptions(container, task.spec().getLogDriver(), task.spec().getVm())
            : null);
  }

  /// A VM's runtime adds the default host name and the MAC addresses that are not fixed.
  static AttachRequest attachRequest(WorkerTask task, RuntimeKind runtime) {
    var spec = task.spec();
    Predicate<String> joins =
        network ->
            spec.getNetworksCount() == 0
                ? network.equals(runtime.defaultNetwork())
                : Networks.joins(spec, network);
    var mode = Mode.OVERLAY;
    if (joins.test(Networks.HOST)) {
      mode = Mode.HOST;
    } else if (joins.test(Networks.NONE)) {
      mode = Mode.NONE;
    } else if (joins.test(Networks.BRIDGE)) {
      mode = Mode.BRIDGE;
    }
    var request =
        new AttachRequest(
                task.id(),
                mode,
                task.assignment().getTask().getAttachmentsList(),
                task.assignment().getPortsList(),
                // Images are made to listen where their makers chose.
                runtime.hasImage(),
                spec.getContainerSpec().getDnsConfig().getNameserversList())
            .withAdvertisedOnly(task.assignment().getAdvertisedOnly())
            .withFormerPorts(task.isRestarting() ? task.status().getPortsList() : List.of());
    if (runtime != RuntimeKind.VM) {
      return request;
    }
    return request.forGuest(
        Guest.newBuilder()
            .setHostname(spec.getContainerSpec().getHostname())
            .addAllCards(Vms.cards(task.assignment()))
            .addAllSearchDomains(spec.getContainerSpec().getDnsConfig().getSearchList())
            .build());
  }

  /// What follows from the task's attachment. The runtime keeps the assignment, with the ports that
  /// the task was given, for the next agent.
  ///
  /// @param spec from [#of]; its variables win over the network's
  static StartResources provisions(WorkerTask task, TaskSpec spec, TaskAddressAndPorts attached) {
    var namespace = attached.namespace();
    var variables = new LinkedHashMap<>(attached.environment());
    variables.keySet().removeAll(spec.env().keySet());
    if (namespace != null && spec.container() != null) {
      // Many images have a `PORT` for another port than the first published.
      variables.remove("PORT");
    }
    var noted = task.assignment().toBuilder();
    noted.getTaskBuilder().getStatusBuilder().clearPorts().addAllPorts(attached.ports());
    return new StartResources(
        variables,
        noted.build().toByteString(),
        namespace == null
            ? null
            : new StartResources.Network(
                namespace, attached.nameServers(), attached.addresses(), attached.cards()),
        List.of());
  }

  /// The signal that asks the task to end.
  private static Signal stopSignal(WorkerTask task) throws RuntimeRejection {
    var named = task.spec().getContainerSpec().getStopSignal();
    try {
      return named.isEmpty() ? Signal.TERM : Signal.parse(named);
    } catch (IllegalArgumentException e) {
      throw new RuntimeRejection("stop signal: " + e.getMessage());
    }
  }
}
