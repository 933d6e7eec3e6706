package dev.skein.manager.review;

import static dev.skein.proto.v1.LossType.LOSS_TYPE_BACKUP;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_EDIT;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_PUBLIC_PORT;
import static dev.skein.proto.v1.LossType.LOSS_TYPE_STANDBY;

import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.network.AddressLists;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;

/// Finds what a service loses by an update. A new service can only get a second writer, and the
/// removal of a service names all that ends with it. Pure.
final class ServiceLosses {
  private final ClusterState after;
  private final ChangedService changed;
  private final Service service;
  private final ServiceSpec was;
  private final ServiceSpec is;
  private final String name;
  private final List<Loss> losses = new ArrayList<>();

  private ServiceLosses(ClusterState after, ServiceSpec was, ChangedService changed) {
    this.after = after;
    this.changed = changed;
    this.service = changed.is();
    this.was = was;
    this.is = service.getSpec();
    this.name = is.getName();
  }

  static List<Loss> of(ClusterState after, ChangedService changed) {
    var was = changed.was();
    if (changed.is().getPendingDelete()) {
      return SecondWriterLosses.of(after, changed);
    }
    if (was == null) {
      var losses = new ArrayList<>(SecondWriterLosses.of(after, changed));
      AnonymousLosses.of(after, null, changed.is())
          .forEach(loss -> losses.add(ConsentLabels.require(loss, List.of(changed))));
      return losses;
    }
    var found = new ServiceLosses(after, was.getSpec(), changed);
    found.ports();
    found.standby();
    found.backups();
    found.variables();
    DroppedMounts.of(after, was, changed.is()).forEach(found::addNeedingConsent);
    AnonymousLosses.of(after, was, changed.is()).forEach(found::addNeedingConsent);
    found.losses.addAll(SecondWriterLosses.of(after, changed));
    if (was.getDeployment().equals(changed.is().getDeployment())) {
      found.laterSteps();
    }
    return found.losses;
  }

  private void addNeedingConsent(Loss loss) {
    losses.add(ConsentLabels.require(loss, List.of(changed)));
  }

  /// The review of a deployment has not seen what users change while it runs.
  private void laterSteps() {
    var stack = after.byName(Kinds.STACK, Stacks.owner(Kinds.SERVICE, service));
    if (!was.equals(is) && stack != null && Stacks.hasStepsLeft(after, stack)) {
      losses.add(
          Losses.of(
              LOSS_TYPE_EDIT,
              name,
              "stack %s is deploying, and its remaining steps may undo this change of service %s",
              stack.getSpec().getName(),
              name));
    }
  }

  private void ports() {
    var open =
        was.getEndpointSpec().getPortsList().stream().filter(ServicePorts::isRemote).toList();
    var restricted =
        was.getEndpointSpec().getPortsList().stream().filter(ServiceLosses::isRestricted).toList();
    for (var port : is.getEndpointSpec().getPortsList()) {
      var same = open.stream().filter(old -> isSameTarget(old, port)).toList();
      var allow = port.getOptions().getAllowList();
      if (!ServicePorts.isRemote(port)
          || same.stream().anyMatch(old -> admitsAsMany(old, port))
          || (same.isEmpty() && AddressLists.limits(allow))) {
        continue;
      }
      addOpenedPort(
          restricted.stream()
              .anyMatch(old -> isSameTarget(old, port) || isSamePublishedPort(old, port)),
          Losses.of(
              LOSS_TYPE_PUBLIC_PORT,
              name,
              "port %s of service %s %s",
              (port.getPublishedPort() == 0 ? "" : port.getPublishedPort() + ":")
                  + Ports.text(Ports.protocol(port), port.getTargetPort()),
              name,
              AddressLists.limits(allow) ? "admits further addresses" : "becomes public"));
    }
    if (!Networks.joins(was.getTaskTemplate(), Networks.HOST)
        && Networks.joins(is.getTaskTemplate(), Networks.HOST)) {
      addOpenedPort(
          !restricted.isEmpty(),
          Losses.of(
              LOSS_TYPE_PUBLIC_PORT,
              name,
              "on the network host, every port of service %s is open on its nodes",
              name));
    }
  }

  /// Publishing a new port is routine, but lifting a restriction is not.
  private void addOpenedPort(boolean wasRestricted, Loss loss) {
    if (wasRestricted) {
      addNeedingConsent(loss);
    } else {
      losses.add(loss);
    }
  }

  private static boolean isRestricted(PortConfig port) {
    return !ServicePorts.isOnAllAddresses(port)
        || AddressLists.limits(port.getOptions().getAllowList());
  }

  private static boolean isSamePublishedPort(PortConfig one, PortConfig other) {
    return one.getPublishedPort() != 0
        && one.getPublishedPort() == other.getPublishedPort()
        && Ports.protocol(one) == Ports.protocol(other);
  }

  private static boolean isSameTarget(PortConfig one, PortConfig other) {
    return one.getTargetPort() == other.getTargetPort()
        && Ports.protocol(one) == Ports.protocol(other);
  }

  private static boolean admitsAsMany(PortConfig old, PortConfig port) {
    return (ServicePorts.isOnAllAddresses(old) || old.getHostAddr().equals(port.getHostAddr()))
        && !AddressLists.widens(old.getOptions().getAllowList(), port.getOptions().getAllowList());
  }

  private void standby() {
    if (was.hasStandby() && !is.hasStandby()) {
      addNeedingConsent(Losses.of(LOSS_TYPE_STANDBY, name, "service %s loses its standby", name));
    } else if (was.getStandby().getFailover() && !is.getStandby().getFailover()) {
      addNeedingConsent(
          Losses.of(LOSS_TYPE_STANDBY, name, "service %s no longer fails over by itself", name));
    }
  }

  private void backups() {
    var old = was.getVolumeBackup();
    var next = is.getVolumeBackup();
    if (old.getSchedule().isEmpty() || (old.getInherited() && !hasData())) {
      return;
    } else if (next.getSchedule().isEmpty()) {
      addNeedingConsent(
          Losses.of(LOSS_TYPE_BACKUP, name, "service %s loses its backup schedule", name));
      return;
    }
    for (var target : old.getIncludeList()) {
      if (!next.getIncludeList().contains(target)) {
        addNeedingConsent(
            Losses.of(
                LOSS_TYPE_BACKUP,
                name,
                "the backups of service %s no longer include %s",
                name,
                target));
      }
    }
  }

  /// A replica claims the anonymous volumes to which it has written.
  private boolean hasData() {
    return VolumeBackupRules.namesData(was) || !VolumeClaimHolders.of(after, name).isEmpty();
  }

  private void variables() {
    VariableLosses.of(
            name, was.getTaskTemplate().getContainerSpec(), is.getTaskTemplate().getContainerSpec())
        .forEach(this::addNeedingConsent);
  }
}
