package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.service.ManualJobs;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;

/// Decides whether a job may run on request: as a one-off run, or through a forced update. Pure.
public final class ManualRunRules {
  private ManualRunRules() {}

  /// Checks an update, which starts a run of a job with a schedule if it is forced.
  static void checkUpdate(ClusterState state, ServiceSpec before, ServiceSpec after)
      throws Rejection {
    if (before.getTaskTemplate().getForceUpdate() != after.getTaskTemplate().getForceUpdate()) {
      check(after, findDefined(state, after));
    }
  }

  /// Returns the services of the latest revision of a service's stack, with their dependencies.
  public static List<StackService> findDefined(ClusterState state, ServiceSpec spec) {
    var stack = state.byName(Kinds.STACK, Stacks.owner(spec));
    return stack == null
        ? List.of()
        : Stacks.definition(state, Stacks.latest(stack)).getServicesList();
  }

  /// Only the client runs a job's prerequisites, and then asks for a run without dependencies.
  ///
  /// @param defined the services of the job's stack, or none to ignore its dependencies
  public static void check(ServiceSpec job, List<StackService> defined) throws Rejection {
    if (job.getSchedule().getScheduledOnly()) {
      throw precondition(
          "job %s runs only on its schedule: to allow this run, remove \"manual: false\" from its"
              + " triggers",
          job.getName());
    }
    if (!ManualJobs.isManual(job)) {
      return;
    }
    var jobs =
        defined.stream()
            .map(StackService::getSpec)
            .filter(ServiceSpec::hasSchedule)
            .map(ServiceSpec::getName)
            .toList();
    var required =
        defined.stream()
            .filter(each -> each.getSpec().getName().equals(job.getName()))
            .flatMap(each -> each.getDependsOnList().stream())
            .filter(dependency -> !dependency.getOptional())
            .map(Dependency::getService)
            .filter(jobs::contains)
            .toList();
    if (!required.isEmpty()) {
      throw precondition(
          "job %s needs a run of %s first: use \"skein stack run\", which runs them in order, or"
              + " skips them with --no-deps",
          job.getName(), String.join(", ", required));
    }
  }
}
