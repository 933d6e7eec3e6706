package dev.skein.manager.stack;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.query.ExecTarget;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ManualRunRules;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.StartFirstWriters;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.SecretVariables;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.Healthcheck;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RenewRunRequest;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.RunStatus;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/// Decides the requests of `stack run`. A run is a job that is no member of its stack. Its only
/// task is created with it, and starts when the client has attached. Pure.
public final class StackRuns {
  /// How long a run outlives its client's last request.
  public static final Duration LEASE = Duration.ofSeconds(30);

  /// Leaves room for the suffix within the 63 characters of a service's name.
  private static final int NAME_CHARACTERS = 52;

  private StackRuns() {}

  /// New versions of secrets and configs get no name, so they reach no other service and go with
  /// the run.
  static AdmissionResult create(
      ClusterState state, Principal principal, CreateRunRequest request, IdSource ids, Instant now)
      throws Rejection {
    var name = request.getService();
    var project = request.getProject().toBuilder().clearPrune().clearOnly().addOnly(name);
    if (DeployerRights.limits(principal)) {
      StackAdmission.checkAsked(new DeployerRights(principal, state, state), project.build());
    }
    var deployed = Stacks.members(state, Kinds.SERVICE, project.getName()).get(name);
    var stack =
        Objects.requireNonNullElse(
            state.byName(Kinds.STACK, project.getName()), Stack.getDefaultInstance());
    var trial = new TrialState(state, now);
    ServiceSpec spec;
    if (project.hasContent()) {
      if (request.getNoDeps()) {
        project.getContentBuilder().getServicesBuilderList().forEach(each -> each.clearDependsOn());
      }
      spec = drafted(trial, stack, project.build(), ids);
    } else if (deployed != null) {
      spec = deployed.getSpec();
    } else {
      throw Rejection.notFound(
          "stack %s has no service %s: name the Compose file of an undeployed one with -c",
          project.getName(), name);
    }
    var defined =
        project.hasContent()
            ? project.getContent().getServicesList()
            : ManualRunRules.findDefined(state, spec);
    ManualRunRules.check(spec, request.getNoDeps() ? List.of() : defined);
    var id = ids.next();
    var host = ServiceDeployStep.registry(spec);
    var logins = new HashMap<>(stack.getRegistryAuthsMap());
    logins.putAll(deployed == null ? Map.of() : deployed.getRegistryAuthsMap());
    logins.putAll(project.getRegistryAuthsMap());
    var creation =
        CreateServiceRequest.newBuilder()
            .setSpec(
                oneOff(state, spec, request, id)
                    .addAllTaskFirewallAllow(ServiceExceptions.forRun(deployed).toList()))
            .setRegistryAuth(logins.getOrDefault(host, RegistryAuth.getDefaultInstance()));
    if (deployed != null
        && !request.getReplacesEntrypoint()
        && request.getOverrides().getArgsCount() == 0) {
      requireNoSingleWriter(state, deployed);
    }
    var admitted = trial.check(new Mutation.CreateService(creation.build(), id, now));
    var run = admitted.changes().getFirst().getCreate().getService().toBuilder();
    run.getOneOffBuilder().setService(name).setExpiresAt(Times.timestamp(now.plus(LEASE)));
    var task =
        new TaskFactory(ids)
            .create(run.build(), Slot.numbered(id, 1), 1, TaskState.TASK_STATE_READY, now);
    trial.apply(List.of(ChangeSets.create(run.build()), ChangeSets.create(task.build())));
    return new AdmissionResult(id, trial.changes(), admitted.warnings());
  }

  /// With the service's own command, a run would be a second server on the same files.
  private static void requireNoSingleWriter(ClusterState state, Service deployed) throws Rejection {
    var mounts = StartFirstWriters.findSingleWriterMounts(state, deployed.getSpec());
    if (!mounts.isEmpty()
        && !JobRuns.isJob(deployed)
        && state.tasksOfService(deployed.getId()).stream().anyMatch(TaskStates::isLive)) {
      throw Rejection.precondition(
          "%1$s is running and is the only writer of the %2$s, so a run of its own command would be"
              + " a second one: name another command, use \"skein stack exec\", or first run"
              + " \"skein service stop %1$s\"",
          deployed.getSpec().getName(), mounts.getFirst().describe());
    }
  }

  /// The service as a deployment would define it, with the networks and files that it needs.
  private static ServiceSpec drafted(
      TrialState trial, Stack stack, DeployStackRequest project, IdSource ids) throws Rejection {
    var problems = new StackErrors();
    var draft =
        new DefinitionBuilder(
            trial.state(), stack, project, _ -> ids.next(), problems, trial.now());
    problems.throwAny();
    trial.apply(draft.versions());
    for (var network : draft.definition().getNetworksList()) {
      ResourceSteps.createNetwork(trial, project.getName(), network, ids.next());
    }
    var spec =
        draft.definition().getServicesList().stream()
            .map(StackService::getSpec)
            .filter(each -> project.getOnlyList().contains(each.getName()))
            .map(each -> DefinitionMapper.withExternalFiles(trial.state(), each))
            .findFirst()
            .orElseThrow();
    ServiceDeployStep.requireExternals(trial.state(), spec);
    return spec;
  }

  /// The run has none of the service's ports, routes, names, health checks and restarts.
  private static ServiceSpec.Builder oneOff(
      ClusterState state, ServiceSpec service, CreateRunRequest request, String id)
      throws Rejection {
    var name = service.getName();
    if (Vms.isVm(service.getTaskTemplate())) {
      throw Rejection.invalid("%s is a virtual machine: use \"skein stack exec\"", name);
    }
    var spec =
        ServiceSpec.newBuilder()
            .setName(
                name.substring(0, Math.min(name.length(), NAME_CHARACTERS))
                    + "-run-"
                    + id.substring(0, 6))
            .putLabels(Stacks.LABEL, request.getProject().getName())
            .setTaskTemplate(service.getTaskTemplate());
    spec.getModeBuilder().getReplicatedJobBuilder();
    var task = spec.getTaskTemplateBuilder().clearRestartPolicy();
    task.getRestartPolicyBuilder().setCondition(RestartCondition.RESTART_CONDITION_NONE);
    task.getNetworksBuilderList()
        .forEach(each -> {
          var target = each.getTarget();
          each.clear().setTarget(target);
        });
    task.getPlacementBuilder().addAllConstraints(constraints(state, service));
    var container = task.getContainerSpecBuilder().clearHostname().clearTty().clearOpenStdin();
    container.setHealthcheck(Healthcheck.newBuilder().addTest("NONE"));
    for (var mount : container.getMountsBuilderList()) {
      mount.setSource(mount.getSource().replace("{{.Service.Name}}", name));
    }
    if (request.getReplacesEntrypoint()) {
      container.clearCommand().clearArgs();
    } else if (request.getOverrides().getArgsCount() > 0) {
      container.clearArgs();
    }
    SecretVariables.removeOverridden(container, request.getOverrides().getEnvList());
    container.mergeFrom(request.getOverrides());
    if (!RuntimeKind.of(task.build()).hasImage()) {
      container.clearTty().clearOpenStdin();
    }
    return spec;
  }

  /// Ties the run to the node of its data.
  private static List<String> constraints(ClusterState state, ServiceSpec spec) throws Rejection {
    var volumes = VolumeLocator.volumesOf(spec.getTaskTemplate());
    var deployed = state.serviceByName(spec.getName());
    var slot =
        deployed != null && deployed.getStopped() && deployed.getStoppedSlotsCount() > 0
            ? deployed.getStoppedSlots(0)
            : 1;
    var claims =
        VolumeClaimHolders.of(state).stream()
            .flatMap(node ->
                node.getVolumeClaimsList().stream().map(claim -> Map.entry(node.getId(), claim)))
            .filter(each ->
                volumes.contains(each.getValue().getVolume()) || isOwnPath(spec, each.getValue()))
            .sorted(
                Comparator.comparing((Map.Entry<String, VolumeClaim> each) ->
                        !each.getValue().getService().equals(spec.getName()))
                    .thenComparing(each -> !each.getValue().getSlotsList().contains(slot)))
            .map(Map.Entry::getKey);

    var hasMounts = spec.getTaskTemplate().getContainerSpec().getMountsCount() > 0;
    var places =
        (deployed != null && hasMounts ? state.tasksOfService(deployed.getId()) : List.<Task>of())
            .stream()
                .filter(
                    task -> TaskStates.wantsToRun(task) && task.getStatus().hasContainerStatus())
                .sorted(Comparator.comparingInt(Task::getSlot))
                .map(Task::getNodeId);
    var home = Stream.concat(places, claims).findFirst();
    var holder = home.map(id -> VolumeClaimHolders.find(state, id)).orElse(null);
    if (holder != null) {
      requireUsable(state, holder, spec.getName());
    }
    return home.stream().map(id -> "node.id==" + id).toList();
  }

  /// The scheduler would only say that a constraint does not hold, which the user never wrote.
  private static void requireUsable(ClusterState state, Node holder, String service)
      throws Rejection {
    var name = NodeNames.of(holder);
    var has = "node %s has the data of %s".formatted(name, service);
    if (state.node(holder.getId()) == null) {
      throw Rejection.precondition(
          "%s, but was removed: join its machine again, or restore a backup with \"skein volume"
              + " restore --lost %s\"",
          has, name);
    } else if (NodeStates.isDown(holder)) {
      throw Rejection.precondition("%s, but is down: start that node", has);
    } else if (!NodeStates.isActive(holder)) {
      throw Rejection.precondition(
          "%s, but takes no new tasks: run \"skein node update --availability active %s\"",
          has, name);
    }
  }

  private static boolean isOwnPath(ServiceSpec spec, VolumeClaim claim) {
    return claim.getService().equals(spec.getName())
        && NodePaths.of(spec.getTaskTemplate()).containsKey(claim.getVolume());
  }

  /// Starts the task if that is asked for, and extends the lease once a third of it has passed.
  static List<Change> renewal(ReadScope scope, RenewRunRequest request, Instant now)
      throws Rejection {
    var task = ExecTarget.ofRun(scope, request.getId());
    var run = ObjectLookup.service(scope, request.getId()).toBuilder();
    var starts = request.getStart() && task.getDesiredState() == TaskState.TASK_STATE_READY;
    var left = now.until(Times.instant(run.getOneOff().getExpiresAt()));
    if (!starts && left.compareTo(LEASE.minus(LEASE.dividedBy(3))) > 0) {
      return List.of();
    }
    run.getOneOffBuilder().setExpiresAt(Times.timestamp(now.plus(LEASE)));
    // A run must not outlast the exceptions of its service.
    var granted =
        ServiceExceptions.forRun(scope.state().serviceByName(run.getOneOff().getService()))
            .toList();
    var exceptions = ServiceExceptions.of(run.getSpec()).filter(granted::contains);
    run.setSpec(ServiceExceptions.with(run.getSpec(), exceptions));
    var renewed = ChangeSets.update(run.build());
    return starts
        ? List.of(renewed, ChangeSets.desire(task.getId(), TaskState.TASK_STATE_RUNNING))
        : List.of(renewed);
  }

  static RunStatus.Builder status(ReadScope scope, String id) throws Rejection {
    var run = ObjectLookup.service(scope, id);
    var task =
        scope.redacted(new WaitReasons(scope.state()).explained(ExecTarget.ofRun(scope, id)));
    var status = task.getStatus().toBuilder();
    if (!TaskStates.isTerminal(status.getState()) && SlotHistory.isLost(task, scope.state())) {
      status.setState(TaskState.TASK_STATE_ORPHANED).setErr("its node is down").clearErrCode();
    }
    return RunStatus.newBuilder()
        .setId(run.getId())
        .setTaskId(task.getId())
        .setStatus(status)
        .setAttachable(RuntimeKind.of(run.getSpec().getTaskTemplate()).hasImage());
  }
}
