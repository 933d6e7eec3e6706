package dev.skein.manager.stack;

import dev.skein.manager.admission.UnsupportedNetworkOptions;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.route.admission.RouteSecretRules;
import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ExceptionRules;
import dev.skein.manager.service.reconcile.ReconcilePlanner;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServiceExceptions;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.admission.PinnedReplicaLimit;
import dev.skein.manager.volume.admission.SharingRules;
import dev.skein.manager.volume.state.SharingAdvice;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Ports;
import dev.skein.model.network.Subnet;
import dev.skein.model.route.LabelRoutes;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackAction;
import dev.skein.proto.v1.StackChange;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.TreeSet;
import java.util.function.UnaryOperator;

/// Takes all steps of a deployment at once on a copy of the state, to find its errors and to say
/// what it changes.
final class DeploymentDryRun {
  private static final int TASKS_NAMED = 20;

  private final TrialState scratch;
  private final Stack stack;
  private final String name;
  private final StackRevision revision;
  private final StackDefinition definition;
  private final UnaryOperator<String> ids;
  private final StackErrors problems;
  private final DeployStackResponse.Builder answer = DeployStackResponse.newBuilder();
  private boolean isHealthy = true;

  /// @param scratch has the definition of the stack's latest revision, and its versions
  DeploymentDryRun(
      TrialState scratch, Stack stack, UnaryOperator<String> ids, StackErrors problems) {
    this.scratch = scratch;
    this.stack = stack;
    this.name = stack.getSpec().getName();
    this.revision = Stacks.latest(stack);
    this.definition = Stacks.definition(scratch.state(), revision);
    this.ids = ids;
    this.problems = problems;

    var first = scratch.state();
    for (var network : definition.getNetworksList()) {
      problems.check("network " + network.getName(), () -> network(network));
    }
    var others = new ArrayList<Service>();
    for (var kind : ResourceSteps.FILES) {
      for (var file : ResourceSteps.files(definition, kind)) {
        problems.check(
            kind + " " + file.getSpec().getName(), () -> others.addAll(file(kind, file)));
      }
    }
    services();
    // Host names may change together with their certificate, so only the final routes count.
    for (var file : definition.getSecretsList()) {
      problems.check("secret " + file.getSpec().getName(), () -> checkRoutes(first, file));
    }
    others.stream()
        .map(Service::getId)
        .distinct()
        .map(first::service)
        .filter(Objects::nonNull)
        .forEach(this::outsider);
    if (revision.getPrune()) {
      answer.addAllWarnings(ResourceSteps.prune(scratch, name, definition));
      answer.addAllWarnings(
          ResourceSteps.generatedLeft(scratch.state(), name, definition.getSecretsList()));
    }
    answer.addAllChanges(removals(first, scratch.state(), name));
  }

  DeployStackResponse.Builder answer() {
    return answer;
  }

  /// The state after all steps.
  ClusterState state() {
    return scratch.state();
  }

  /// Whether there is nothing to do and nothing to wait for.
  boolean isNeedless() {
    return isHealthy && answer.getChangesCount() == 0;
  }

  /// Returns the objects that belong to the stack in one state and no longer in a later state.
  static List<StackChange> removals(ClusterState before, ClusterState after, String stack) {
    var removals = new ArrayList<StackChange>();
    for (var kind : Stacks.KINDS) {
      var names = new TreeSet<>(Stacks.members(before, kind, stack).keySet());
      names.removeIf(each -> after.byName(kind, each) != null);
      names.forEach(
          each -> removals.add(change(kind, each, StackAction.STACK_ACTION_REMOVE).build()));
    }
    return removals;
  }

  static StackChange.Builder change(Kind<?> kind, String name, StackAction action) {
    return StackChange.newBuilder().setKindValue(kind.number()).setName(name).setAction(action);
  }

  private void warn(String subject, List<String> warnings) {
    warnings.forEach(warning -> answer.addWarnings(subject + ": " + warning));
  }

  private void network(NetworkSpec spec) throws Rejection {
    var subject = "network " + spec.getName();
    var present = scratch.state().byName(Kinds.NETWORK, spec.getName());
    warn(subject, ResourceSteps.createNetwork(scratch, name, spec, ids.apply(subject)));
    if (present == null) {
      answer.addChanges(change(Kinds.NETWORK, spec.getName(), StackAction.STACK_ACTION_CREATE));
      return;
    }
    // Admission normalizes the spec, so a trial creation shows how this network would be stored.
    var trial = new TrialState(scratch.state(), scratch.now());
    trial.apply(List.of(ChangeSets.remove(Kinds.NETWORK, present.getId())));
    UnsupportedNetworkOptions.checkChange(present.getSpec(), spec);
    var stored = withRanges(UnsupportedNetworkOptions.without(present.getSpec()));
    var wanted = withRanges(UnsupportedNetworkOptions.without(spec));
    if (!wanted.equals(stored)) {
      ResourceSteps.createNetwork(trial, name, wanted, present.getId());
      wanted = ObjectLookup.network(trial.state(), present.getId()).getSpec();
    }
    var paths = SpecDiff.between(stored, wanted).stream().map(FieldChange::getPath).toList();
    var advice =
        "a network can't be changed (%s): give it another name, or remove the stack first"
            .formatted(String.join(", ", paths));
    if (!paths.stream().allMatch(path -> path.startsWith("Labels[") || path.equals("Attachable"))) {
      throw Rejection.invalid("%s", advice);
    }
    if (!paths.isEmpty()) {
      warn(subject, List.of("it stays as it is, because " + advice));
    }
  }

  /// A new LAN network needs a range, but an existing one may lack it and use its whole subnet. An
  /// existing network may also have its addresses in an unusual spelling.
  private static NetworkSpec withRanges(NetworkSpec spec) {
    if (!spec.hasIpam()) {
      return spec;
    }
    var filled = spec.toBuilder();
    var configs = spec.getIpam().getConfigList().stream().map(Subnet::normalize).toList();
    filled.getIpamBuilder().clearConfig().addAllConfig(configs).getConfigBuilderList().stream()
        .filter(config -> Lans.isLan(spec) && config.getIpRange().isEmpty())
        .forEach(config -> config.setIpRange(config.getSubnet()));
    return filled.build();
  }

  /// @return the services outside the stack that get the version
  private List<Service> file(Kind<Config> kind, Config file) throws Rejection {
    var fileName = file.getSpec().getName();
    var present = scratch.state().byName(kind, fileName);
    if (present != null) {
      ResourceSteps.requireOwn(kind, present, name);
    }
    var version = ResourceSteps.version(scratch.state(), kind, file);
    var alone = StackDefinition.newBuilder();
    (kind.equals(Kinds.SECRET) ? alone.addSecretsBuilder() : alone.addConfigsBuilder())
        .mergeFrom(file);
    var others = ResourceSteps.rotateOthers(scratch, name, alone.build());
    ResourceSteps.promote(scratch, name, kind, file);
    if (present == null) {
      answer.addChanges(change(kind, fileName, StackAction.STACK_ACTION_CREATE));
      return others;
    }
    var update = change(kind, fileName, StackAction.STACK_ACTION_UPDATE);
    var was = present.getSpec().getData();
    var is = version.getSpec().getData();
    if (!was.equals(is)) {
      update.addFields(
          kind.equals(Kinds.SECRET)
              ? SpecDiff.change("Data", "(hidden)", "(hidden, changed)")
              : SpecDiff.change("Data", was.size() + " bytes", is.size() + " bytes, changed"));
    }
    update.addAllFields(
        SpecDiff.between(DefinitionMapper.withoutData(present).getSpec(), file.getSpec()));
    if (update.getFieldsCount() > 0) {
      answer.addChanges(update);
    }
    return others;
  }

  private void checkRoutes(ClusterState first, Config secret) throws Rejection {
    var present = first.byName(Kinds.SECRET, secret.getSpec().getName());
    if (present != null && !present.getId().equals(secret.getId())) {
      var version = ResourceSteps.version(scratch.state(), Kinds.SECRET, secret);
      RouteSecretRules.checkVersion(scratch.state(), version.getSpec(), scratch.now());
    }
  }

  private void services() {
    var before = scratch.state();
    var replaced = new HashSet<String>();
    var steps = new ArrayList<ServiceDeployStep>();
    for (var wanted : Stacks.deployed(definition, revision)) {
      var runtime = Defaults.runtime(wanted.getSpec().getTaskTemplate());
      if (RuntimeKind.named(runtime).isEmpty()) {
        problems.add("service " + wanted.getSpec().getName(), "unknown runtime '" + runtime + "'");
        continue;
      }
      if (StackExceptions.isFromFile(revision)) {
        var running =
            Objects.requireNonNullElse(
                before.serviceByName(wanted.getSpec().getName()), Service.getDefaultInstance());
        problems.check(
            "service " + wanted.getSpec().getName(),
            () -> ExceptionRules.checkPorts(running, wanted.getSpec()));
      }
      var step = new ServiceDeployStep(before, stack, wanted, replaced::contains, scratch.now());
      if (step.replacesTasks()) {
        replaced.add(step.spec().getName());
      }
      problems.check(
          "service " + step.spec().getName(),
          () -> {
            makeWay(step);
            steps.add(step);
          });
    }
    for (var removal : revision.getRemovalsList()) {
      problems.check(
          "service " + removal, () -> ResourceSteps.removeService(scratch, name, removal));
    }
    for (var step : steps) {
      warn("service " + step.spec().getName(), step.keptBinds());
      var running = step.running();
      if (running != null
          && step.action() == ServiceDeployStep.Action.NONE
          && running.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_CANARY) {
        answer.addWarnings(
            "service %1$s: only its canaries are up to date; go on with \"skein service promote %1$s\""
                .formatted(step.spec().getName()));
      }
      isHealthy &= step.action() == ServiceDeployStep.Action.NONE;
      if (step.action() != ServiceDeployStep.Action.NONE
          && step.action() != ServiceDeployStep.Action.WATCH) {
        problems.check("service " + step.spec().getName(), () -> service(before, step));
      }
    }
  }

  /// Frees the ports and routes that the service gives up during the deployment, since they may
  /// move to other services.
  private void makeWay(ServiceDeployStep step) throws Rejection {
    var running = step.running();
    if (running == null) {
      return;
    }
    ResourceSteps.requireOwn(Kinds.SERVICE, running, name);
    if (!running.getSpec().getName().equals(step.spec().getName())) {
      throw Rejection.invalid(
          "its name differs from %s only in case: remove that service first",
          running.getSpec().getName());
    }
    if (step.action() == ServiceDeployStep.Action.RECREATE) {
      ResourceSteps.removeService(scratch, name, step.spec().getName());
    } else if (step.action() == ServiceDeployStep.Action.UPDATE) {
      var routeless = LabelRoutes.without(running.getSpec(), running.getSpec().getRoutesList());
      var portless = running.toBuilder().setSpec(routeless);
      // Without its port, an exception that the service keeps would seem to end.
      var exempt =
          ServiceExceptions.of(step.spec())
              .flatMap(each -> ServiceExceptions.findPorts(each, step.spec(), running))
              .toList();
      var held = running.getEndpoint().getPortsList().stream().filter(it -> isAmong(it, exempt));
      var asked =
          routeless.getEndpointSpec().getPortsList().stream().filter(it -> isAmong(it, exempt));
      portless.getEndpointBuilder().clearPorts().addAllPorts(held.toList());
      portless.getSpecBuilder().getEndpointSpecBuilder().clearPorts().addAllPorts(asked.toList());
      scratch.update(Kinds.SERVICE, portless.build());
    }
  }

  private static boolean isAmong(PortConfig port, List<PortConfig> numbered) {
    return numbered.stream()
        .filter(each -> Ports.protocol(each) == Ports.protocol(port))
        .anyMatch(each ->
            port.getPublishedPort() == 0
                ? each.getTargetPort() == port.getTargetPort()
                : each.getPublishedPort() == port.getPublishedPort());
  }

  private void service(ClusterState before, ServiceDeployStep step) throws Rejection {
    var serviceName = step.spec().getName();
    var subject = "service " + serviceName;
    warn(subject, step.apply(scratch, ids.apply(subject)));
    if (revision.getRestores() == 0) {
      var deployed = Objects.requireNonNull(scratch.state().serviceByName(serviceName));
      SharingRules.check(before, scratch.state(), deployed, SharingAdvice.Client.COMPOSE);
      PinnedReplicaLimit.check(before, deployed);
    }
    var running = step.running();
    if (running == null) {
      answer.addChanges(change(Kinds.SERVICE, serviceName, StackAction.STACK_ACTION_CREATE));
      return;
    }
    var isNew = step.action() == ServiceDeployStep.Action.RECREATE;
    if (isNew) {
      reviewRecreation(before, running);
    }
    var update = change(Kinds.SERVICE, serviceName, StackAction.STACK_ACTION_UPDATE);
    addTasks(update.addAllFields(step.fields()), before, scratch.state(), running, isNew);
    answer.addChanges(update);
  }

  /// No old replica is left to serve if the new version fails.
  private void reviewRecreation(ClusterState before, Service running) {
    var service = running.getSpec().getName();
    var text =
        "service %s: its mode or runtime changes, so it is removed and created again"
            .formatted(service);
    if (revision.getRestores() > 0
        || JobRuns.isJob(running)
        || before.tasksOfService(running.getId()).stream().noneMatch(TaskStates::isRunning)) {
      answer.addWarnings(text);
      return;
    }
    var loss =
        Losses.of(
            LossType.LOSS_TYPE_NO_SUCCESSOR,
            service,
            "%s, which first stops all its replicas",
            text);
    DeploymentReview.tell(answer, ChangeReview.requireConsent(before, List.of(loss)));
  }

  private void outsider(Service service) {
    var update =
        change(Kinds.SERVICE, service.getSpec().getName(), StackAction.STACK_ACTION_UPDATE);
    var after = Objects.requireNonNull(scratch.state().service(service.getId()));
    update.addAllFields(SpecDiff.between(service.getSpec(), after.getSpec()));
    addTasks(update, scratch.state(), scratch.state(), service, false);
    answer.addChanges(update);
  }

  /// Names the tasks that the service's spec in the state `trial` replaces.
  static void addTasks(
      StackChange.Builder update,
      ClusterState before,
      ClusterState trial,
      Service running,
      boolean all) {
    var after = Objects.requireNonNull(trial.serviceByName(running.getSpec().getName()));
    var spec = RoutePorts.assigned(running.getSpec(), after.getSpec());
    var revisions =
        new RequirementsCache(
            running.toBuilder()
                .addRevisions(SpecRevisions.current(running))
                .setSpec(spec)
                .setSpecVersion(running.getSpecVersion() + 1)
                .build());
    var runsAgain =
        JobRuns.iteration(after) != JobRuns.iteration(running)
            && !after.getJobStatus().getWaiting();
    var surplus = ReconcilePlanner.surplus(trial, after);
    var names = new LinkedHashSet<String>();
    for (var task : before.tasksOfService(running.getId())) {
      var isOutdated =
          JobRuns.isJob(running)
              ? runsAgain
              : !revisions.isUpToDate(task, before.node(task.getNodeId()))
                  && !surplus.contains(Slot.of(task));
      if (TaskStates.wantsToRun(task) && JobRuns.isPresent(running, task) && (all || isOutdated)) {
        var node = before.node(task.getNodeId());
        names.add(
            spec.getName()
                + "."
                + (task.getSlot() == 0 && node != null ? NodeNames.of(node) : task.getSlot()));
      }
    }
    update.setReplacedCount(names.size());
    names.stream().limit(TASKS_NAMED).forEach(update::addReplacedTasks);
  }
}
