package dev.skein.manager.stack;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.route.admission.RouteLabels;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.DeclarationLabels;
import dev.skein.manager.service.admission.RelativeBindMounts;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.NameAuthors;
import dev.skein.manager.stack.state.ServiceCommits;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.vm.admission.VmImageRules;
import dev.skein.manager.volume.placement.DataRequests;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.ImageName;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.ManualJobs;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.DeploymentMark;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.GitCommit;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// What the latest revision of a stack has to do to one service. The service's [DeploymentMark]
/// records that it was done, in the same change.
final class ServiceDeployStep {
  enum Action {
    /// The service is as it should be, and healthy.
    NONE,
    /// It has the right spec, but is not healthy yet.
    WATCH,
    CREATE,
    UPDATE,
    /// An update can change neither the mode nor the runtime.
    RECREATE
  }

  private final Stack stack;
  private final StackRevision revision;
  private final @Nullable Service running;
  private final ServiceSpec present;
  private final RegistryAuth auth;
  private final GitCommit commit;
  private final List<FieldChange> fields = new ArrayList<>();
  private final List<String> keptBinds = new ArrayList<>();
  private final List<String> confirmed;
  private final Action action;
  private ServiceSpec spec;
  private int restarts;

  /// Whether it has failed with the very spec that the revision has only recorded, not deployed.
  private boolean hasFailedAsRecorded;

  /// @param replaced whether the deployment has replaced the tasks of the service with this name
  ServiceDeployStep(
      ClusterState state,
      Stack stack,
      StackService wanted,
      Predicate<String> replaced,
      Instant now) {
    this.stack = stack;
    this.revision = Stacks.latest(stack);
    this.commit = wanted.getCommit();
    this.spec = DefinitionMapper.withExternalFiles(state, wanted.getSpec());
    this.running = state.serviceByName(spec.getName());
    this.auth = stack.getRegistryAuthsOrDefault(registry(spec), RegistryAuth.getDefaultInstance());
    this.present =
        running == null
            ? ServiceSpec.getDefaultInstance()
            : DefinitionMapper.withNetworkNames(state, running.getSpec());
    spec = DeclarationLabels.apply(spec);
    spec = VmImageRules.filled(state, present, BackupRepositories.filled(state, present, spec));
    var isNew =
        running == null
            || Mode.of(present) != Mode.of(spec)
            || RuntimeKind.of(present.getTaskTemplate()) != RuntimeKind.of(spec.getTaskTemplate());
    confirmed = StackExceptions.findConfirmed(state, stack, spec);
    spec = StackExceptions.merge(state, stack, spec, isNew);
    if (running == null) {
      spec = RouteLabels.expected(present, spec);
      action = Action.CREATE;
      return;
    }
    if (isNew) {
      fields.addAll(SpecDiff.between(present, spec));
      action = Action.RECREATE;
      return;
    }
    spec = keeping(present, RelativeBindMounts.kept(present, spec, false, keptBinds));
    spec = RouteLabels.expected(present, spec);
    var health = new DependencyHealth(state, running, isAsLastDeployed(running), now);
    hasFailedAsRecorded =
        hasEnded(health, running)
            && TaskChangeRules.isSame(
                TaskChangeRules.revision(present), TaskChangeRules.revision(spec))
            && Stacks.definition(state, revision).getUntouchedList().contains(spec.getName());
    // A copy runs its jobs again, such as the migration that the copied data may lack.
    var follows =
        revision.hasCopy()
            || wanted.getDependsOnList().stream()
                .anyMatch(each -> each.getRestart() && replaced.test(each.getService()));
    if (!replacesTasks()
        && ((follows && !JobRuns.isScheduled(running) && !skipsRun())
            || (hasEnded(health, running) && !hasCompletedBefore()))) {
      var forced = spec.toBuilder();
      forced.getTaskTemplateBuilder().setForceUpdate(spec.getTaskTemplate().getForceUpdate() + 1);
      spec = forced.build();
    }
    restarts = replacesTasks() ? 0 : health.restarts();
    fields.addAll(SpecDiff.between(present, spec));
    if (running.getStopped() && !isPaused()) {
      fields.add(SpecDiff.change("Stopped", "true", "false"));
    }
    if (!confirmed.isEmpty()) {
      fields.add(SpecDiff.change("Unconfirmed", String.join(", ", confirmed), null));
    }
    var login = running.getRegistryAuthsMap().get(registry(spec));
    if (auth.getSerializedSize() > 0 && !auth.equals(login)) {
      fields.add(
          SpecDiff.change("RegistryAuth", login == null ? null : "(a login)", "(a new login)"));
    }
    action =
        !fields.isEmpty() || UpdateStates.isPaused(running)
            ? Action.UPDATE
            : isHealthy(health) ? Action.NONE : Action.WATCH;
  }

  static String registry(ServiceSpec spec) {
    var image = spec.getTaskTemplate().getContainerSpec().getImage();
    return ImageName.isValid(image) ? ImageName.parse(image).host() : "";
  }

  /// The wanted spec with the counts that are the cluster's own, and in the present spelling
  /// wherever that means the same.
  private static ServiceSpec keeping(ServiceSpec present, ServiceSpec wanted) {
    var spec = wanted.toBuilder();
    spec.getTaskTemplateBuilder().setForceUpdate(present.getTaskTemplate().getForceUpdate());
    if (wanted.hasAutoscale() && Defaults.isReplicated(wanted)) {
      spec.getModeBuilder().getReplicatedBuilder().setReplicas(Defaults.replicas(present));
    }
    var paths = SpecDiff.between(present, spec.build()).stream().map(FieldChange::getPath).toList();
    if (paths.stream().noneMatch(path -> path.startsWith("TaskTemplate.ContainerSpec."))) {
      spec.getTaskTemplateBuilder().setContainerSpec(present.getTaskTemplate().getContainerSpec());
    }
    if (paths.stream().noneMatch(path -> path.startsWith("TaskTemplate."))) {
      spec.setTaskTemplate(present.getTaskTemplate());
    }
    if (paths.stream().noneMatch(path -> path.startsWith("EndpointSpec."))) {
      spec.setEndpointSpec(present.getEndpointSpec());
    }
    return spec.build();
  }

  /// Whether tasks have failed and nothing replaces them.
  private static boolean hasEnded(DependencyHealth health, Service service) {
    return health.state() == StackServiceState.STACK_SERVICE_STATE_FAILED
        && (!UpdateStates.isPaused(service) || health.hasGivenUp());
  }

  /// Whether no revision has changed the service since the last successful one.
  private boolean isAsLastDeployed(Service service) {
    var mark = service.getDeployment();
    var good = StackRevisions.earlierGood(stack);
    return !mark.getStackId().equals(stack.getId())
        || mark.getUnchanged()
        || (good != null && mark.getRevision() <= good.getNumber());
  }

  /// Tasks that run need no monitoring, unless the deployment before has not seen them through.
  private boolean isHealthy(DependencyHealth health) {
    var count = stack.getRevisionsCount();
    var trusted =
        count < 2
            || stack.getRevisions(count - 2).getState()
                == DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
    return health.state() == StackServiceState.STACK_SERVICE_STATE_DONE
        || (trusted && health.state() == StackServiceState.STACK_SERVICE_STATE_VERIFYING);
  }

  Action action() {
    return action;
  }

  /// Names its networks by their names.
  ServiceSpec spec() {
    return spec;
  }

  @Nullable Service running() {
    return running;
  }

  List<FieldChange> fields() {
    return fields;
  }

  /// Whether the service runs with other settings than the revision's.
  boolean hasDrifted() {
    return fields.stream()
        .map(FieldChange::getPath)
        .anyMatch(
            path -> !path.matches("Stopped|Unconfirmed|RegistryAuth|TaskTemplate.ForceUpdate"));
  }

  /// A warning for each bind that stays in the place of a shipped mount.
  List<String> keptBinds() {
    return keptBinds;
  }

  /// Whether all tasks are new after the step.
  boolean replacesTasks() {
    return !skipsRun()
        && !TaskChangeRules.isSame(
            TaskChangeRules.revision(present), TaskChangeRules.revision(spec));
  }

  /// A job or a service that has completed for the restored revision gets its spec back, and does
  /// not run.
  boolean skipsRun() {
    return hasCompletedBefore()
        || (revision.getKeepsJobs()
            && Mode.of(spec).isJob()
            && !spec.hasSchedule()
            && !hasFailedAsRecorded);
  }

  /// A copy's cron jobs could send mail to the source's customers, so only a user starts them.
  private boolean isPaused() {
    return ManualJobs.isCronJob(spec)
        && (revision.hasCopy() || stack.hasCopyOf())
        && (running == null || running.getStopped() || !ManualJobs.isCronJob(present));
  }

  private boolean hasCompletedBefore() {
    return revision.getRestores() > 0 && revision.getCompletedList().contains(spec.getName());
  }

  /// Takes the step, unless it is [Action#RECREATE].
  ///
  /// @param id for a new service
  /// @return warnings for the user
  List<String> apply(TrialState trial, String id) throws Rejection {
    var stored = trial.state().serviceByName(spec.getName());
    if (stored != null) {
      ResourceSteps.requireOwn(Kinds.SERVICE, stored, stack.getSpec().getName());
    }
    if (stored != null && action == Action.WATCH) {
      trial.update(Kinds.SERVICE, marked(trial.state(), stored.toBuilder()));
      return List.of();
    }
    requireExternals(trial.state(), spec);
    var admitted =
        trial.check(
            stored == null
                ? new Mutation.CreateService(
                    CreateServiceRequest.newBuilder().setSpec(spec).setRegistryAuth(auth).build(),
                    id,
                    trial.now())
                : new Mutation.UpdateService(updateOf(trial.state(), stored), trial.now()));
    var change = admitted.changes().getFirst();
    var service =
        (stored == null ? change.getCreate() : change.getUpdate()).getService().toBuilder();
    var unconfirmed =
        new ArrayList<>(
            stored == null
                ? Stacks.heldExceptions(stack, spec.getName()).getUnconfirmedList()
                : service.getUnconfirmedExceptionsList());
    unconfirmed.removeAll(confirmed);
    service.clearUnconfirmedExceptions().addAllUnconfirmedExceptions(unconfirmed);
    var beginsRun = stored == null || stored.getSpecVersion() != service.getSpecVersion();
    if (beginsRun) {
      ServiceCommits.set(service, commit);
    }
    if (hasCompletedBefore() && beginsRun) {
      service.setCompletedVersion(service.getSpecVersion()).clearUpdateStatus();
    } else if (skipsRun() && beginsRun) {
      service.getJobStatusBuilder().setWaiting(true);
    }
    if (isPaused()) {
      service.setStopped(true).clearUpdateStatus().clearOrder();
    } else {
      StopStartSteps.resume(service, trial.now()).clearOrder();
    }
    if (revision.getRestores() > 0) {
      // A rollback does not hold at canaries.
      service.setPromotedVersion(service.getSpecVersion());
    }
    var state = trial.state();
    var ofDeployers = NameAuthors.ofDeployers(state, Stacks.definition(state, revision));
    var marked = NameAuthors.recorded(state, marked(state, service), ofDeployers::contains);
    trial.apply(List.of(stored == null ? ChangeSets.create(marked) : ChangeSets.update(marked)));
    if (admitted.changes().size() > 1) {
      trial.apply(admitted.changes().subList(1, admitted.changes().size()));
    }
    return admitted.warnings();
  }

  private UpdateServiceRequest updateOf(ClusterState state, Service stored) throws Rejection {
    var update =
        UpdateServiceRequest.newBuilder()
            .setRef(stored.getId())
            .setSpec(spec)
            .setRegistryAuth(auth)
            .build();
    return revision.getRestores() > 0 ? update : DataRequests.withLabels(state, update);
  }

  static void requireExternals(ClusterState state, ServiceSpec spec) throws Rejection {
    for (var file : FileReference.of(spec.getTaskTemplate())) {
      if (file.id().isEmpty()) {
        throw invalid(
            "the external %s does not exist: create it with \"skein %s create\"",
            file, Kinds.of(file));
      }
    }
    for (var network : spec.getTaskTemplate().getNetworksList()) {
      if (NetworkCatalog.matching(state, network.getTarget()).isEmpty()) {
        throw invalid(
            "network %s does not exist: if it is external, create it with \"skein network create\"",
            network.getTarget());
      }
    }
  }

  private Service marked(ClusterState state, Service.Builder service) {
    var isUnchanged =
        running != null
            && isAsLastDeployed(running)
            && !hasDrifted()
            && !replacesTasks()
            && FeatureLevels.level(state.cluster()) >= Feature.FEATURE_SAFE_DEFAULTS_VALUE;
    return service
        .setDeployment(
            DeploymentMark.newBuilder()
                .setStackId(stack.getId())
                .setRevision(revision.getNumber())
                .setSpecVersion(service.getSpecVersion())
                .setReplaced(replacesTasks())
                .setUnchanged(isUnchanged)
                .setRestarts(restarts))
        .build();
  }

  /// Whether the latest revision has taken its step for this service.
  static boolean isTaken(Stack stack, Service service) {
    return service.getDeployment().getStackId().equals(stack.getId())
        && service.getDeployment().getRevision() == Stacks.latest(stack).getNumber();
  }
}
