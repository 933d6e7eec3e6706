package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.alreadyExists;
import static dev.skein.manager.rpc.Rejection.exhausted;
import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.precondition;

import dev.skein.common.time.Times;
import dev.skein.manager.image.state.ServiceImages;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.route.admission.RouteRules;
import dev.skein.manager.route.admission.RouteSecretRules;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.protection.FileRouteLabels;
import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.service.state.Canary;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.singleton.admission.SingletonRules;
import dev.skein.manager.stack.state.NameAuthors;
import dev.skein.manager.stack.state.ServiceCommits;
import dev.skein.manager.tunnel.admission.TunnelRules;
import dev.skein.manager.vm.admission.DiscRules;
import dev.skein.manager.vm.admission.VmImageRules;
import dev.skein.manager.volume.admission.RepositoryAdmission;
import dev.skein.manager.volume.admission.StandbyRules;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.StartFirstWriters;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.network.Ports;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.service.ServiceCounts;
import dev.skein.model.stack.ComposeOnlyFields;
import dev.skein.model.task.FileReference;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.AutoscaleStatus;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.SpecRevisions;
import dev.skein.state.StateLimits;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// Validates changes to services. Specs are stored as the user wrote them, with their
/// [ServiceCounts].
public final class ServiceAdmission {
  /// The maximum size of a login. Those of cloud registries take up to 4 KB.
  private static final int AUTH_BYTES_MAX = 16 << 10;

  private ServiceAdmission() {}

  public static AdmissionResult create(
      ClusterState state, CreateServiceRequest request, String id, Instant now) throws Rejection {
    var given = ServiceCounts.filled(request.getSpec());
    var spec = ServiceNetworkRules.resolved(state, ContainerRules.withoutEmptySettings(given));
    var warnings = new ArrayList<String>();
    DeclarationLabels.check(ServiceSpec.getDefaultInstance(), spec);
    spec = DeclarationLabels.apply(spec);
    spec = RouteLabels.applied(ServiceSpec.getDefaultInstance(), spec, warnings);
    spec = BackupRepositories.filled(state, ServiceSpec.getDefaultInstance(), spec);
    spec = VmImageRules.filled(state, ServiceSpec.getDefaultInstance(), spec);
    spec = ServiceExceptions.with(spec, ServiceExceptions.of(spec));
    ServiceSpecRules.check(spec);
    ExceptionRules.checkAdded(state, Service.getDefaultInstance(), spec);
    UnsupportedSettings.check(state, ServiceSpec.getDefaultInstance(), spec);
    VmImageRules.check(state, ServiceSpec.getDefaultInstance(), spec, warnings);
    FileReferenceRules.check(state, spec);
    var holder = state.serviceByName(spec.getName());
    if (holder != null) {
      throw alreadyExists(
          "name conflicts with an existing object: service %s already exists%s",
          holder.getSpec().getName(),
          holder.getSpec().equals(spec)
              ? ", exactly as it is described here: an earlier attempt has created it"
              : "");
    }
    checkPublishedPorts(state, id, spec);
    TunnelRules.checkPorts(state, spec);
    RouteRules.check(state, id, spec);
    warnings.addAll(RouteSecretRules.check(state, ServiceSpec.getDefaultInstance(), spec, now));
    checkTasks(state, 0, spec);
    SingletonRules.checkDeclaration(state, null, spec);
    if (state.services().size() >= StateLimits.SERVICES) {
      throw exhausted(
          "the cluster has its limit of %d services: remove some first", StateLimits.SERVICES);
    }
    var created = Service.newBuilder().setId(id).setSpec(spec).setSpecVersion(1);
    if (Mode.of(spec).isJob()) {
      JobRuns.begin(created, now);
    }
    if (spec.hasVolumeBackup()) {
      created.setBackupsSince(Times.timestamp(now));
    }
    warnings.addAll(warnings(state, spec));
    var service = NameAuthors.recorded(state, created.build(), _ -> false);
    return AdmissionResult.of(id, ChangeSets.create(withAuth(service, request.getRegistryAuth())))
        .with(warnings);
  }

  /// Decides an update, or a rollback that keeps the protections whose types are not dropped.
  public static AdmissionResult update(
      ClusterState state, UpdateServiceRequest request, Set<LossType> dropped, Instant now)
      throws Rejection {
    var service = ObjectLookup.service(state, request.getRef());
    Mutation.requireVersion(
        request.hasVersion(), request.getVersion(), service.getSpecIndex(), service.getVersion());
    if (request.getRollback() && !service.hasPreviousSpec()) {
      throw precondition(
          "service %s does not have a previous spec: there is nothing to roll back to%s",
          service.getSpec().getName(),
          dropped.isEmpty() ? "" : "; to remove a protection, use \"skein service update\"");
    }
    if (service.hasOneOff()) {
      throw precondition("service %s is a one-off run: it can only be removed", request.getRef());
    }
    if (request.getPromote()) {
      return AdmissionResult.of(service.getId(), ChangeSets.update(promoted(service)));
    }
    var given = ServiceCounts.filled(request.getSpec());
    var warnings = new ArrayList<String>();
    if (request.getKeepBeyondDocker() && !request.getRollback()) {
      given = ExtensionFields.kept(DeclarationLabels.revert(service.getSpec()), given);
      given = ComposeOnlyFields.kept(service.getSpec(), given, warnings);
    }
    given =
        RelativeBindMounts.kept(service.getSpec(), given, request.getKeepBeyondDocker(), warnings);
    var spec =
        ServiceNetworkRules.resolved(
            state,
            request.getRollback()
                ? previousSpec(state, service, dropped, warnings)
                : ContainerRules.withoutEmptySettings(given));
    if (!request.getRollback()) {
      DeclarationLabels.check(service.getSpec(), spec);
      spec = DeclarationLabels.apply(spec);
      spec = RouteLabels.applied(service.getSpec(), spec, warnings);
      spec = FileRouteLabels.applied(state, service, spec, request.getKeepBeyondDocker(), warnings);
      spec = VmImageRules.filled(state, service.getSpec(), spec);
    }
    spec = BackupRepositories.filled(state, service.getSpec(), spec);
    spec = ServiceExceptions.with(spec, ServiceExceptions.of(spec));
    ServiceSpecRules.check(spec);
    ExceptionRules.checkAdded(state, service, spec);
    FileReferenceRules.check(state, spec);
    checkUnchangeable(service.getSpec(), spec);
    if (!request.getRollback()) {
      checkRuntime(service.getSpec(), spec);
      ManualRunRules.checkUpdate(state, service.getSpec(), spec);
      UnsupportedSettings.check(state, service.getSpec(), spec);
      VmImageRules.check(state, service.getSpec(), spec, warnings);
    } else {
      DiscRules.checkRollback(state, service.getSpec().getTaskTemplate(), spec.getTaskTemplate());
    }
    checkReplicas(service.getSpec(), spec);
    checkPublishedPorts(state, service.getId(), spec);
    TunnelRules.checkPorts(state, spec);
    RouteRules.check(state, service.getId(), spec);
    warnings.addAll(RouteSecretRules.check(state, service.getSpec(), spec, now));
    checkTasks(state, tasks(service.getSpec()), spec);
    SingletonRules.checkDeclaration(state, service, spec);
    var changed =
        request.getRollback()
            ? rolledBack(state, service, spec, now)
            : updated(state, service, spec, now);
    changed = ExceptionRules.withoutEnded(service, changed, warnings);
    var restored =
        request.getRollback() ? NameAuthors.ofDeployers(state, service) : Set.<String>of();
    changed = NameAuthors.recorded(state, changed, restored::contains);
    changed = withAuth(changed, request.getRegistryAuth());
    if (!request.getRollback()) {
      changed = StartFirstWriters.recordAnonymousOverlap(state, service, changed);
      checkRoom(service, changed);
    } else if (changed.getJobStatus().getWaiting() && !JobRuns.isScheduled(changed)) {
      warnings.add(
          "job %1$s does not run again: to run it, use \"skein service update --force %1$s\""
              .formatted(spec.getName()));
    }
    warnings.addAll(warnings(state, spec));
    warnings.addAll(PortOptionRules.keptAddresses(state, service, given));
    return AdmissionResult.of(service.getId(), ChangeSets.update(changed)).with(warnings);
  }

  private static ServiceSpec previousSpec(
      ClusterState state, Service service, Set<LossType> dropped, List<String> warnings) {
    var kept = Protections.ofRollback(state, service, dropped);
    warnings.addAll(kept.notes());
    return kept.spec(service.getSpec().getName());
  }

  private static Service withAuth(Service service, RegistryAuth auth) throws Rejection {
    if (auth.getSerializedSize() > AUTH_BYTES_MAX) {
      throw invalid("the login for the registry is longer than %d bytes", AUTH_BYTES_MAX);
    }
    return ServiceImages.withAuth(service, auth);
  }

  /// Leaves room in the object for the planners, which add ports and update messages: the log must
  /// never refuse their changes.
  private static void checkRoom(Service before, Service service) throws Rejection {
    // The endpoint will hold the ports twice, as asked and as allocated. A rollback restores the
    // previous ports.
    var ports =
        Math.max(
            service.getSpec().getEndpointSpec().getSerializedSize(),
            service.getPreviousSpec().getEndpointSpec().getSerializedSize());
    var growth = 2 * Math.max(0, ports - service.getEndpoint().getSpec().getSerializedSize());
    // A new revision must leave more room, so that a full service can still be scaled.
    var spare =
        (service.getRevisionsCount() > before.getRevisionsCount() ? 2 : 1) * SpecLimits.SPEC_BYTES;
    if (service.getSerializedSize() + growth + spare > StateLimits.BYTES_PER_OBJECT) {
      throw exhausted(
          "service %s has tasks of %d earlier specifications, which take up all its room: wait"
              + " until its update is over, or roll it back",
          service.getSpec().getName(), service.getRevisionsCount());
    }
  }

  private static List<String> warnings(ClusterState state, ServiceSpec spec) throws Rejection {
    var task = spec.getTaskTemplate();
    var warnings = new ArrayList<>(PlacementRules.warnings(task.getPlacement()));
    warnings.addAll(ContainerRules.warnings(task));
    warnings.addAll(SpecWarnings.in(spec));
    warnings.addAll(RouteRules.warnings(state, spec));
    RepositoryAdmission.checkSecrets(state, spec);
    warnings.addAll(VolumeBackupRules.check(state, spec));
    warnings.addAll(StandbyRules.warnings(state, spec));
    warnings.addAll(SingletonRules.warnings(state, spec));
    warnings.addAll(PortOptionRules.warnings(state, spec.getEndpointSpec().getPortsList()));
    return warnings;
  }

  public static AdmissionResult remove(ClusterState state, RemoveServiceRequest request)
      throws Rejection {
    var service = ObjectLookup.service(state, request.getRef());
    return AdmissionResult.of(
        service.getId(), ChangeSets.update(service.toBuilder().setPendingDelete(true).build()));
  }

  // ---- Autoscaling

  /// Changes the replicas of an autoscaled service. This is not an update: an update under way
  /// continues, and there is nothing to roll back.
  public static AdmissionResult autoscale(ClusterState state, Mutation.Autoscale decided)
      throws Rejection {
    var service = state.service(decided.serviceId());
    if (service == null
        || service.getPendingDelete()
        || !service.getSpec().getAutoscale().equals(decided.spec())
        || Defaults.replicas(service.getSpec()) != decided.from()) {
      throw precondition(
          "service %s is not as it was when it was to be %s",
          decided.serviceId(), decided.message());
    }
    // The rest of the spec is already validated.
    if (decided.to() < Defaults.autoscaleMin(decided.spec())
        || decided.to() > decided.spec().getMax()) {
      throw invalid(
          "service %s may have %d to %d replicas, not %d",
          service.getSpec().getName(),
          Defaults.autoscaleMin(decided.spec()),
          decided.spec().getMax(),
          decided.to());
    }
    var scaled = service.toBuilder();
    scaled.getSpecBuilder().getModeBuilder().getReplicatedBuilder().setReplicas(decided.to());
    scaled.setAutoscaleStatus(
        AutoscaleStatus.newBuilder()
            .setChangedAt(Times.timestamp(decided.now()))
            .setFrom(decided.from())
            .setTo(decided.to())
            .setMessage(decided.message()));
    return AdmissionResult.of(service.getId(), ChangeSets.update(scaled.build()));
  }

  /// For an autoscaled service, users set the bounds and only the leader sets the replicas.
  private static void checkReplicas(ServiceSpec before, ServiceSpec after) throws Rejection {
    if (before.hasAutoscale()
        && after.hasAutoscale()
        && Defaults.replicas(before) != Defaults.replicas(after)) {
      throw precondition(
          "service %s is scaled by itself between %d and %d replicas and cannot be set to %d: give"
              + " it other bounds by \"service autoscale %s --min N --max N\", or turn that off by"
              + " \"service autoscale %s --off\"",
          before.getName(),
          Defaults.autoscaleMin(before.getAutoscale()),
          before.getAutoscale().getMax(),
          Defaults.replicas(after),
          before.getName(),
          before.getName());
    }
  }

  /// Enforces the cluster's task limit. Asking for fewer tasks than before is always allowed.
  ///
  /// @param before tasks that the service's current spec asks for
  private static void checkTasks(ClusterState state, long before, ServiceSpec spec)
      throws Rejection {
    var asked = tasks(spec);
    if (asked <= before) {
      return;
    }
    var all = asked - before;
    for (var service : state.services().values()) {
      all += tasks(service.getSpec());
    }
    if (all > SpecLimits.TASKS_OF_ALL) {
      throw exhausted(
          "with %d tasks of service %s all services would have %d, and a cluster may have %d: ask"
              + " for fewer, or scale others down first",
          asked, spec.getName(), all, SpecLimits.TASKS_OF_ALL);
    }
  }

  /// Maximum tasks of a spec; 0 for global services and jobs, which depend on the nodes.
  private static long tasks(ServiceSpec spec) {
    return switch (Mode.of(spec)) {
      case REPLICATED ->
          spec.hasAutoscale() ? spec.getAutoscale().getMax() : Defaults.replicas(spec);
      case REPLICATED_JOB -> Defaults.totalCompletions(spec);
      case GLOBAL, GLOBAL_JOB -> 0;
    };
  }

  private static void checkUnchangeable(ServiceSpec before, ServiceSpec after) throws Rejection {
    if (!before.getName().equals(after.getName())) {
      throw invalid(
          "renaming services is not supported: %s cannot become %s",
          before.getName(), after.getName());
    }
    if (Mode.of(before) != Mode.of(after)) {
      throw invalid(
          "service mode change is not allowed: %s is %s and cannot become %s, because what counts"
              + " as its tasks would change; remove it and create it again",
          before.getName(), Mode.of(before).text(), Mode.of(after).text());
    }
  }

  /// A service can't switch between processes and containers: its tasks would need other nodes, and
  /// its command was written for the old runtime.
  private static void checkRuntime(ServiceSpec before, ServiceSpec after) throws Rejection {
    var old = RuntimeKind.of(before.getTaskTemplate());
    var wanted = RuntimeKind.of(after.getTaskTemplate());
    if (old != wanted) {
      throw invalid(
          "service %s runs %s and cannot be updated to run %s: create another service for that",
          before.getName(),
          old.plural()
              + (old.hasImage() ? " of the image " + image(before) : ", which have no image,"),
          wanted.hasImage() && !old.hasImage() ? image(after) : wanted.plural());
    }
  }

  private static String image(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getImage();
  }

  /// Applies a user's update. A paused update resumes. A rotation, or a change without a new
  /// revision, made during an update belongs to that update: a rollback undoes both. So does any
  /// change during a rotation: a stack is deployed file by file, then service by service.
  private static Service updated(
      ClusterState state, Service service, ServiceSpec spec, Instant now) {
    var updated = replaced(service, spec, now);
    var exempted = ServiceExceptions.with(service.getSpec(), ServiceExceptions.of(spec));
    if (!spec.equals(service.getSpec())
        && UpdateStates.withMaintenanceOf(spec, exempted).equals(spec)) {
      // A change of maintenance or of exceptions leaves the update and its rollback as they are.
      return updated.build();
    }
    var sameRevision = updated.getSpecVersion() == service.getSpecVersion();
    var present = service.getSpec().getTaskTemplate();
    var belongs =
        sameRevision
            || FileReference.isRotation(present, spec.getTaskTemplate())
            || FileReference.isRotation(service.getPreviousSpec().getTaskTemplate(), present);
    if (!(belongs && service.hasPreviousSpec() && isUnderWay(state, service))) {
      updated.setPreviousSpec(service.getSpec()).setPreviousSpecVersion(service.getSpecVersion());
      ServiceCommits.savePrevious(service, updated);
    }
    if (sameRevision
        && UpdateStates.isRollingBack(service)
        && !spec.getRollbackConfig().equals(service.getSpec().getRollbackConfig())) {
      // Treated as an update, this change would ignore the new rollback options.
      return updated.setUpdateStatus(rollbackStarted("rollback with changed options", now)).build();
    }
    var watched =
        sameRevision
            && service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_UPDATING
            // Failures so far can't be measured against another number of replicas.
            && Defaults.replicas(spec) == Defaults.replicas(service.getSpec());
    return watched ? updated.build() : updated.clearUpdateStatus().build();
  }

  /// Returns the service with new versions of secrets or configs. A job does not run again for
  /// them: its next tasks get them.
  public static Service rotated(ClusterState state, Service service, TaskSpec task, Instant now)
      throws Rejection {
    var spec = service.getSpec().toBuilder().setTaskTemplate(task).build();
    if (JobRuns.isJob(service)) {
      return service.toBuilder().setSpec(spec).build();
    }
    var rotated = updated(state, service, spec, now);
    checkRoom(service, rotated);
    return rotated;
  }

  public static boolean isUnderWay(ClusterState state, Service service) {
    return switch (service.getUpdateStatus().getState()) {
      case UPDATE_STATE_UPDATING, UPDATE_STATE_PAUSED, UPDATE_STATE_CANARY -> true;
      case UPDATE_STATE_UNSPECIFIED -> isAboutToBegin(state, service);
      case UPDATE_STATE_COMPLETED,
          UPDATE_STATE_ROLLBACK_STARTED,
          UPDATE_STATE_ROLLBACK_PAUSED,
          UPDATE_STATE_ROLLBACK_COMPLETED,
          UNRECOGNIZED ->
          false;
    };
  }

  /// Whether the last change asks for new tasks, and the planner has not replaced any yet.
  private static boolean isAboutToBegin(ClusterState state, Service service) {
    if (JobRuns.isJob(service) || service.getPreviousSpecVersion() == service.getSpecVersion()) {
      return false;
    }
    var revisions = new RequirementsCache(service);
    return state.tasksOfService(service.getId()).stream()
        .filter(TaskStates::wantsToRun)
        .anyMatch(task -> !revisions.isUpToDate(task, state.node(task.getNodeId())));
  }

  private static Service rolledBack(
      ClusterState state, Service service, ServiceSpec spec, Instant now) {
    var restored = spec.toBuilder();
    if (spec.hasSchedule()) {
      // Going back to the earlier counter would force another run.
      restored
          .getTaskTemplateBuilder()
          .setForceUpdate(service.getSpec().getTaskTemplate().getForceUpdate());
    }
    var rolledBack = replaced(service, restored.build(), now);
    rolledBack.clearPreviousSpec().clearPreviousSpecVersion();
    ServiceCommits.restorePrevious(rolledBack);
    if (JobRuns.isJob(service)) {
      if (!spec.hasSchedule()
          && rolledBack.getSpecVersion() != service.getSpecVersion()
          && mayHaveCompletedBefore(state, service)) {
        rolledBack.getJobStatusBuilder().setWaiting(true);
      }
      return rolledBack.clearUpdateStatus().build();
    }
    var status = rollbackStarted(ReleasedSentences.MANUAL_ROLLBACK, now);
    status.setMessageCode(UpdateCode.UPDATE_CODE_MANUAL_ROLLBACK);
    return rolledBack.setUpdateStatus(status).build();
  }

  /// Whether a job may have done the work of its previous spec. Old tasks are not kept for ever.
  private static boolean mayHaveCompletedBefore(ClusterState state, Service job) {
    var tasks =
        state.tasksOfService(job.getId()).stream()
            .filter(task -> task.getSpecVersion() == job.getPreviousSpecVersion())
            .toList();
    return tasks.isEmpty() || tasks.stream().anyMatch(JobRuns::isComplete);
  }

  private static UpdateStatus.Builder rollbackStarted(String message, Instant now) {
    return UpdateStatus.newBuilder()
        .setState(UpdateState.UPDATE_STATE_ROLLBACK_STARTED)
        .setStartedAt(Times.timestamp(now))
        .setMessage(message);
  }

  /// Promotes the current revision's canaries, even before their monitoring period is over.
  private static Service promoted(Service service) throws Rejection {
    var state = service.getUpdateStatus().getState();
    var holdsOrWill =
        state == UpdateState.UPDATE_STATE_CANARY || state == UpdateState.UPDATE_STATE_UPDATING;
    if (!holdsOrWill || !Canary.isInForce(service)) {
      throw precondition(
          "service %s has no canaries to promote%s",
          service.getSpec().getName(),
          state == UpdateState.UPDATE_STATE_PAUSED
              ? ": its update is paused; update it again to go on, or roll it back"
              : "; update it with --update-canary");
    }
    var promoted = service.toBuilder().setPromotedVersion(service.getSpecVersion());
    promoted
        .getUpdateStatusBuilder()
        .setState(UpdateState.UPDATE_STATE_UPDATING)
        .setMessage("update promoted");
    return promoted.build();
  }

  /// Replaces the spec. If that changes what tasks run, a new revision begins, and a job without a
  /// schedule runs again. Revision numbers are never reused.
  private static Service.Builder replaced(Service service, ServiceSpec spec, Instant now) {
    var replaced = service.toBuilder().setSpec(spec);
    if (TaskChangeRules.isNewRevision(service.getSpec(), spec)) {
      replaced
          .addRevisions(SpecRevisions.retired(service))
          .setSpecVersion(service.getSpecVersion() + 1);
      if (!ServiceCommits.runSameCode(service.getSpec(), spec)) {
        replaced.clearCommit();
      }
    }
    if (Mode.of(spec).isJob()) {
      JobRuns.respecify(service, replaced, now);
    }
    var was = service.getSpec().getVolumeBackup();
    var is = spec.getVolumeBackup();
    if (!was.getSchedule().equals(is.getSchedule())
        || !was.getTimezone().equals(is.getTimezone())) {
      replaced.setBackupsSince(Times.timestamp(now));
    }
    return replaced;
  }

  /// An ingress port belongs to one service in the whole cluster. Services may share a host port on
  /// different nodes, but it can't also be an ingress port. Services that are being removed don't
  /// count: they release their ports once drained.
  private static void checkPublishedPorts(ClusterState state, String id, ServiceSpec spec)
      throws Rejection {
    for (var port : spec.getEndpointSpec().getPortsList()) {
      if (port.getPublishedPort() == 0) {
        continue;
      }
      for (var other : state.services().values()) {
        if (!other.getId().equals(id) && !other.getPendingDelete()) {
          checkAgainst(port, other, other.getSpec().getEndpointSpec().getPortsList());
          checkAgainst(port, other, other.getEndpoint().getPortsList());
        }
      }
    }
  }

  private static void checkAgainst(PortConfig port, Service other, List<PortConfig> ports)
      throws Rejection {
    for (var taken : ports) {
      var bothOnHosts = ServicePorts.isHostMode(port) && ServicePorts.isHostMode(taken);
      if (!bothOnHosts
          && port.getPublishedPort() == taken.getPublishedPort()
          && Ports.protocol(port) == Ports.protocol(taken)) {
        throw invalid(
            "port '%d' is already in use by service '%s' (%s) as %s port: publish another one",
            port.getPublishedPort(),
            other.getSpec().getName(),
            other.getId(),
            ServicePorts.isHostMode(taken) ? "a host-published" : "an ingress");
      }
    }
  }
}
