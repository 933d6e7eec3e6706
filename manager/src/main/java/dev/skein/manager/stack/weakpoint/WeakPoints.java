package dev.skein.manager.stack.weakpoint;

import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_NO_ALERTS;
import static dev.skein.proto.v1.WeakPointKind.WEAK_POINT_KIND_ONE_MANAGER;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.alert.state.AlertMutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.model.node.NodeStates;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.proto.v1.WeakPointList;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/// Lists the weak points of a stack that any client has deployed. Pure.
public final class WeakPoints {
  private WeakPoints() {}

  /// Returns the weak points of a stack that the caller sees.
  public static WeakPointList list(ReadScope scope, String stack, Instant now) throws Rejection {
    var state = scope.state();
    var recorded = state.byName(Kinds.STACK, stack);
    var exists =
        (recorded != null && recorded.getSpec().getName().equals(stack))
            || Stacks.counts(state, Kinds.SERVICE).containsKey(stack);
    if (!exists || !scope.seesStack(stack)) {
      throw Rejection.notFound("stack %s not found", stack);
    }
    return WeakPointList.newBuilder().addAllWeakPoints(of(state, stack, now)).build();
  }

  /// Returns the weak points, the most serious first, and then by the names of their services.
  public static List<WeakPoint> of(ClusterState state, String stack, Instant now) {
    var services = Stacks.members(state, Kinds.SERVICE, stack).values();
    var specs = services.stream().map(Service::getSpec).toList();
    var shared = new SharedVolumes(specs);
    var capacity = new CapacityWeakPoints(state, now);
    var found = new ArrayList<WeakPoint.Builder>();
    for (var each : services) {
      if (ExaminedService.isLongRunning(state, each)) {
        var service = new ExaminedService(state, each, specs, shared);
        found.addAll(VolumeWeakPoints.of(service));
        found.addAll(PlacementWeakPoints.of(service));
        capacity.of(service).ifPresent(found::add);
        found.addAll(TaskWeakPoints.of(service));
      }
      found.addAll(ImageWeakPoints.of(state, each));
    }
    oneManager(state).ifPresent(found::add);
    noAlerts(state, now).ifPresent(found::add);
    return found.stream()
        .map(point -> point.setYaml(ComposeOverride.toYaml(point.getComposeList())).build())
        .sorted(Comparator.comparing(WeakPoint::getKind))
        .toList();
  }

  private static Optional<WeakPoint.Builder> oneManager(ClusterState state) {
    var managers = state.managers();
    var living = managers.stream().filter(node -> !NodeStates.isDown(node)).toList();
    if (living.size() - 1 > managers.size() / 2) {
      return Optional.empty();
    }
    var cause =
        managers.size() == 1
            ? "The cluster has one manager, and while it is down"
            : "The quorum needs each of the %d managers that are up, and while one of them is down"
                .formatted(living.size());
    return Optional.of(
        WeakPoint.newBuilder()
            .setKind(WEAK_POINT_KIND_ONE_MANAGER)
            .addAllNodes(ExaminedService.hostnames(living.stream()))
            .setText(cause + " no task is replaced and nothing can be changed.")
            .setAdvice(
                Reboots.hasNoSpareManager(state)
                    ? "Keep three managers: add nodes if necessary, and run \"skein node promote"
                        + " NODE\"."
                    : "Bring back or replace the managers that are down; see \"skein node ls\"."));
  }

  private static Optional<WeakPoint.Builder> noAlerts(ClusterState state, Instant now) {
    var channels =
        state.objects(Kinds.ALERT_CHANNEL).values().stream()
            .filter(each -> each.getSpec().getFormat() != AlertFormat.ALERT_FORMAT_HEARTBEAT)
            .toList();
    if (channels.isEmpty()) {
      return noAlerts(
          "The cluster has no channel for alerts",
          "An admin adds a channel with \"skein alert channel add NAME URL\".");
    } else if (channels.stream().allMatch(each -> each.getStatus().hasFailingSince())) {
      return noAlerts(
          "No channel for alerts can be notified",
          "An admin sees the reason with \"skein alert channel ls\".");
    } else if (AlertMutes.active(state, now).stream().anyMatch(it -> it.getSubject().isEmpty())) {
      return noAlerts("All alerts are muted", "An admin ends that with \"skein alert unmute\".");
    }
    return Optional.empty();
  }

  private static Optional<WeakPoint.Builder> noAlerts(String cause, String advice) {
    return Optional.of(
        WeakPoint.newBuilder()
            .setKind(WEAK_POINT_KIND_NO_ALERTS)
            .setText(cause + ", so nobody is told when this stack fails.")
            .setAdvice(advice));
  }
}
