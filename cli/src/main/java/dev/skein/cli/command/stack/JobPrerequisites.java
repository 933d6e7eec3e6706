package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.FailureException;
import dev.skein.model.service.ManualJobs;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.StackService;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// The jobs that `stack run` runs before a manual job: those that it depends on, directly or
/// through other jobs. Deployments run none of them.
final class JobPrerequisites {
  private final Map<String, StackService> services = new HashMap<>();

  JobPrerequisites(List<StackService> all) {
    all.forEach(each -> services.put(each.getSpec().getName(), each));
  }

  /// Reads the jobs of a deployed stack, and their dependencies if `service` is a manual job.
  static JobPrerequisites deployed(EngineClient client, String stack, String service)
      throws IOException {
    var all = new HashMap<String, StackService.Builder>();
    for (var each : StackLookup.services(client, stack)) {
      all.put(each.getSpec().getName(), StackService.newBuilder().setSpec(each.getSpec()));
    }
    var job = all.get(service);
    if (job != null && ManualJobs.isManual(job.getSpec())) {
      for (var ordered : StackExportCommand.order(client, stack)) {
        all.computeIfPresent(
            ordered.getSpec().getName(), (_, it) -> it.addAllDependsOn(ordered.getDependsOnList()));
      }
    }
    return new JobPrerequisites(all.values().stream().map(StackService.Builder::build).toList());
  }

  /// Returns the jobs in the order in which they run, each once.
  ///
  /// @throws FailureException if one of them may not be run on request
  List<Dependency> of(String job) throws FailureException {
    var order = new LinkedHashMap<String, Dependency>();
    var start = services.get(job);
    if (start != null && ManualJobs.isManual(start.getSpec())) {
      // A job is optional unless a chain of required dependencies leads to it.
      var required = new HashSet<String>();
      collect(start, true, required, new LinkedHashMap<>());
      collect(start, false, new HashSet<>(), order);
      order.replaceAll(
          (name, each) -> each.toBuilder().setOptional(!required.contains(name)).build());
      order.put(job, Dependency.getDefaultInstance());
    }
    for (var name : order.keySet()) {
      if (services
          .getOrDefault(name, StackService.getDefaultInstance())
          .getSpec()
          .getSchedule()
          .getScheduledOnly()) {
        throw new FailureException(
            "job %s runs only on its schedule: remove \"manual: false\" from its triggers%s"
                .formatted(name, name.equals(job) ? "" : ", or add --no-deps"));
      }
    }
    order.remove(job);
    return List.copyOf(order.values());
  }

  private void collect(
      StackService job, boolean onlyRequired, Set<String> seen, Map<String, Dependency> order) {
    for (var dependency : job.getDependsOnList()) {
      var other = services.get(dependency.getService());
      if (other != null
          && other.getSpec().hasSchedule()
          && !(onlyRequired && dependency.getOptional())
          && seen.add(dependency.getService())) {
        collect(other, onlyRequired, seen, order);
        order.put(dependency.getService(), dependency);
      }
    }
  }
}
