package dev.skein.manager.stack;

import dev.skein.manager.exception.ExceptionMigration;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.HeldExceptions;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackService;
import dev.skein.state.ClusterState;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Decides which firewall exceptions a step of a deployment gives a service. A step starts from
/// those that the service has at that moment, so it undoes nothing that an admin or the migration
/// did after the deployment began. Pure.
final class StackExceptions {
  private StackExceptions() {}

  /// Returns a spec of the latest revision with its exceptions. Only a file adds or drops any.
  ///
  /// @param isNew whether the step creates the service, which then has none of its earlier ports
  static ServiceSpec merge(ClusterState state, Stack stack, ServiceSpec wanted, boolean isNew) {
    var none = Service.getDefaultInstance();
    var present =
        find(state, stack, wanted.getName()).getGrantedList().stream()
            .filter(each -> !isNew || ServiceExceptions.applies(each, wanted, none))
            .toList();
    if (!isFromFile(Stacks.latest(stack))) {
      return ServiceExceptions.with(wanted, present.stream());
    }
    var named = ServiceExceptions.of(wanted).toList();
    var dropped = new HashSet<>(present);
    named.forEach(dropped::remove);
    if (!dropped.isEmpty()) {
      dropped.retainAll(ofEarlierFiles(state, stack, wanted.getName()));
    }
    var kept = present.stream().filter(each -> !dropped.contains(each));
    return ServiceExceptions.with(wanted, Stream.concat(kept, named.stream()));
  }

  /// Returns the unconfirmed exceptions of a service that an admin's file names, and so confirms.
  static List<String> findConfirmed(ClusterState state, Stack stack, ServiceSpec wanted) {
    var revision = Stacks.latest(stack);
    var unconfirmed = find(state, stack, wanted.getName()).getUnconfirmedList();
    return isFromFile(revision) && !revision.hasDeployer()
        ? ServiceExceptions.of(wanted).filter(unconfirmed::contains).toList()
        : List.of();
  }

  /// Returns the exceptions of the service, or those that the stack holds while it is recreated.
  static HeldExceptions find(ClusterState state, Stack stack, String name) {
    var running = state.serviceByName(name);
    return running == null
        ? Stacks.heldExceptions(stack, name)
        : HeldExceptions.newBuilder()
            .setService(name)
            .addAllGranted(running.getSpec().getTaskFirewallAllowList())
            .addAllUnconfirmed(running.getUnconfirmedExceptionsList())
            .build();
  }

  /// Returns what the stack holds after a step: the exceptions of the services that the deployment
  /// has removed and has yet to create again.
  static List<HeldExceptions> holdAfter(ClusterState before, ClusterState after, Stack stack) {
    if (FeatureLevels.level(before.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return List.of();
    }
    return Stacks.definition(before, Stacks.latest(stack)).getServicesList().stream()
        .map(each -> each.getSpec().getName())
        .filter(name -> after.serviceByName(name) == null)
        .map(name ->
            find(before, stack, name).toBuilder()
                .clearRecorded()
                .addAllRecorded(ExceptionMigration.findRecorded(before, stack, name))
                .build())
        .filter(held ->
            held.getGrantedCount() + held.getUnconfirmedCount() + held.getRecordedCount() > 0)
        .toList();
  }

  static boolean isFromFile(StackRevision revision) {
    return revision.getRestores() == 0 && !revision.getEdited();
  }

  /// Returns what the service's last successfully deployed file had, and all later attempts.
  private static Set<String> ofEarlierFiles(ClusterState state, Stack stack, String name) {
    var named = new HashSet<String>();
    for (var revision : stack.getRevisionsList().reversed().stream().skip(1).toList()) {
      var definition = Stacks.definition(state, revision);
      if (isFromFile(revision) && !definition.getUntouchedList().contains(name)) {
        definition.getServicesList().stream()
            .map(StackService::getSpec)
            .filter(spec -> spec.getName().equals(name))
            .flatMap(ServiceExceptions::of)
            .forEach(named::add);
        if (revision.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED) {
          break;
        }
      }
    }
    return named;
  }
}
