package dev.skein.state;

import dev.skein.model.replica.Singletons;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import org.jspecify.annotations.Nullable;

/// Finds the specs that a task runs: a task names a revision, which its service keeps.
public final class SpecRevisions {
  private SpecRevisions() {}

  /// The service's current revision.
  public static SpecRevision current(Service service) {
    return SpecRevision.newBuilder()
        .setVersion(service.getSpecVersion())
        .setTask(service.getSpec().getTaskTemplate())
        .setEndpoint(service.getSpec().getEndpointSpec())
        .setSingleton(Singletons.isDeclared(service.getSpec()))
        .build();
  }

  /// The current revision as the service keeps it when another one begins.
  public static SpecRevision retired(Service service) {
    var revision = current(service).toBuilder();
    if (service.hasCommit()) {
      revision.setCommit(service.getCommit());
    }
    for (var route : service.getSpec().getRoutesList()) {
      revision
          .addRoutesBuilder()
          .setHost(route.getHost())
          .setPath(route.getPath())
          .setTargetPort(route.getTargetPort());
    }
    return revision.build();
  }

  /// The revision with this version, or null when the service no longer has it.
  public static @Nullable SpecRevision find(Service service, long specVersion) {
    if (service.getSpecVersion() == specVersion) {
      return current(service);
    }
    for (var revision : service.getRevisionsList()) {
      if (revision.getVersion() == specVersion) {
        return revision;
      }
    }
    return null;
  }

  /// Returns the revision that the task runs, or null if the revision or its service is gone.
  public static @Nullable SpecRevision of(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    return service == null ? null : find(service, task.getSpecVersion());
  }

  /// Returns what the task's revision reserves; nothing if the revision is gone.
  public static Resources reservations(ClusterState state, Task task) {
    var revision = of(state, task);
    return revision == null ? Resources.getDefaultInstance() : Vms.reservations(revision.getTask());
  }

  /// Returns a revision's template, or the present template if the revision is gone.
  public static TaskSpec template(Service service, long specVersion) {
    var earlier = service.getSpecVersion() == specVersion ? null : find(service, specVersion);
    return earlier == null ? service.getSpec().getTaskTemplate() : earlier.getTask();
  }

  /// Whether the service has the revision that the task runs.
  public static boolean has(Service service, Task task) {
    return isCurrent(service, task) || find(service, task.getSpecVersion()) != null;
  }

  /// Whether the task runs its service's current revision.
  public static boolean isCurrent(Service service, Task task) {
    return task.getSpecVersion() == service.getSpecVersion();
  }
}
