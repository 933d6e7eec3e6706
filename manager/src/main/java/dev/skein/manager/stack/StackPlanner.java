package dev.skein.manager.stack;

import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_DONE;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_FAILED;
import static dev.skein.proto.v1.StackServiceState.STACK_SERVICE_STATE_WAITING;

import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.exception.ExceptionMigration;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Plan;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.Wakeup;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.WatchedTime;
import dev.skein.model.network.Ports;
import dev.skein.model.route.LabelRoutes;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Carries out the deployments of stacks, one step a round: a checkpoint or the return to one, then
/// networks, secrets and configs, then each service once its dependencies hold, then the removals.
/// Between deployments it removes the stacks that have expired, and forgets those of which nothing
/// is left.
///
/// Each step also writes the stack, so that it fails if a user has just changed or removed that.
/// The planner runs last in a round, so that no task is planned for a step that fails.
public final class StackPlanner implements Planner {
  /// How long a definition may wait for its revision, which a request commits last.
  static final Duration UPLOAD_TIME = Duration.ofMinutes(1);

  /// A step ends when its changes have this size.
  static final int STEP_BYTES = 128 << 10;

  /// How long a deployment that has failed waits for the services that are still starting.
  static final Duration OUTCOME_WAIT = Duration.ofSeconds(10);

  private final IdSource ids;

  public StackPlanner(IdSource ids) {
    this.ids = ids;
  }

  @Override
  public Plan plan(ClusterState state, DirtyKeys dirty, Instant now) {
    var changes = new ArrayList<Change>();
    var wakes = new ArrayList<Wakeup>();
    var trial = new TrialState(state, now);
    for (var stack : state.objects(Kinds.STACK).values()) {
      if (!Stacks.isDeploying(stack) || !concerns(dirty, state, stack)) {
        continue;
      }
      var step = new Step(trial, stack);
      var after = step.take();
      try {
        step.checkRights();
      } catch (Rejection refused) {
        trial = new TrialState(state, now);
        var failure = new DeploymentTracker.Failure(refused.getMessage(), "");
        after = StackRevisions.failed(trial, stack, failure, List.of(), ids);
      }
      if (!trial.changes().isEmpty() || !after.equals(stack)) {
        var isDone = Stacks.latest(after).getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
        var held = HeldRoutes.after(state, trial.state(), stack, isDone);
        after =
            after.toBuilder()
                .clearHeldRoutes()
                .addAllHeldRoutes(held)
                .clearHeldExceptions()
                .addAllHeldExceptions(StackExceptions.holdAfter(state, trial.state(), stack))
                .build();
        changes.add(ChangeSets.update(Kinds.STACK, after));
        // The upgrade's exceptions need no right of the deployer.
        changes.addAll(ExceptionMigration.amendStep(state, stack, trial.changes()));
        // The stack's change causes the next round, in which the other stacks have their turn.
        break;
      }
      wakes.add(new Wakeup(new DirtyKey.OfStacks(), step.changesAt));
    }
    for (var stack : state.objects(Kinds.STACK).values()) {
      var mayGoOn =
          dirty.stacks() || (stack.getExpiry().getReached() && concerns(dirty, state, stack));
      if (changes.isEmpty() && stack.hasExpiry() && mayGoOn) {
        changes.addAll(ExpiringStacks.step(state, stack, now, wakes));
      }
      if (changes.isEmpty() && dirty.stacks()) {
        changes.addAll(CopySteps.undo(state, stack, now));
      }
      if (changes.isEmpty() && ManualRecovery.mayFollow(stack) && concerns(dirty, state, stack)) {
        changes.addAll(ManualRecovery.step(state, stack, ids, now, wakes));
      }
    }
    if (changes.isEmpty()) {
      tidy(state, dirty, now, changes, wakes);
    }
    return new Plan(changes, wakes);
  }

  private static boolean concerns(DirtyKeys dirty, ClusterState state, Stack stack) {
    return dirty.stacks()
        || dirty.volumeJobs()
        || !dirty.nodes().isEmpty()
        || !dirty.services().isEmpty()
        || dirty.slots().stream()
            .map(slot -> state.service(slot.serviceId()))
            .filter(Objects::nonNull)
            .anyMatch(each -> Stacks.owner(Kinds.SERVICE, each).equals(stack.getSpec().getName()));
  }

  /// Removes the stacks that have lost their last object, and the definitions of no revision.
  private static void tidy(
      ClusterState state, DirtyKeys dirty, Instant now, List<Change> changes, List<Wakeup> wakes) {
    if (!dirty.stacks() || state.objects(Kinds.STACK_DEFINITION).size() == 0) {
      return;
    }
    var needed = new HashSet<String>();
    var alive = new HashSet<String>();
    Stacks.KINDS.stream()
        .filter(kind -> !kind.equals(Kinds.SECRET))
        .forEach(kind -> alive.addAll(Stacks.counts(state, kind).keySet()));
    // Generated secrets outlive their stack.
    state.objects(Kinds.SECRET).values().stream()
        .filter(secret -> !secret.getSuperseded() && !secret.getSpec().getGenerate())
        .forEach(secret -> alive.add(Stacks.owner(Kinds.SECRET, secret)));
    for (var stack : state.objects(Kinds.STACK).values()) {
      for (var revision : stack.getRevisionsList()) {
        needed.add(revision.getDefinitionId());
        needed.add(StackProtections.originalsId(revision.getDefinitionId()));
      }
      if (!Stacks.isDeploying(stack)
          && !stack.getExpiry().getVolumes()
          && !alive.contains(stack.getSpec().getName())) {
        // The client of a first copy that has failed has yet to read why.
        var isCopy = Stacks.latest(stack).hasCopy();
        var end = new RecordedWait(Times.instant(stack.getUpdatedAt()), UPLOAD_TIME).end(now);
        if (isCopy && end.isAfter(now)) {
          wakes.add(new Wakeup(new DirtyKey.OfStacks(), end));
        } else {
          changes.add(ChangeSets.remove(Kinds.STACK, stack.getId(), stack.getVersion()));
        }
      }
    }
    for (var definition : state.objects(Kinds.STACK_DEFINITION).values()) {
      if (!needed.contains(definition.getId())) {
        var end = new RecordedWait(Times.instant(definition.getCreatedAt()), UPLOAD_TIME).end(now);
        if (end.isAfter(now)) {
          wakes.add(new Wakeup(new DirtyKey.OfStacks(), end));
        } else {
          changes.add(ChangeSets.remove(Kinds.STACK_DEFINITION, definition.getId()));
        }
      }
    }
  }

  /// The next step of one deployment. It changes no object twice.
  private final class Step {
    private final TrialState trial;
    private final Stack stack;
    private final String name;
    private final StackRevision revision;
    private final StackDefinition definition;
    private final ClusterState state;
    private final Instant now;
    private String subject = "";
    private Instant changesAt;

    Step(TrialState trial, Stack stack) {
      this.trial = trial;
      this.stack = stack;
      this.state = trial.state();
      this.now = trial.now();
      this.name = stack.getSpec().getName();
      this.revision = Stacks.latest(stack);
      this.definition = Stacks.definition(state, revision);
      var begin = WatchedTime.since(state.cluster(), Times.instant(revision.getCreatedAt()));
      this.changesAt = new RecordedWait(begin, timeout()).end(now);
    }

    private Duration timeout() {
      return Times.duration(revision.getTimeout());
    }

    /// @return the stack after the step
    Stack take() {
      var deployment = new DeploymentTracker(state, stack, now);
      try {
        if (definition.getId().isEmpty()) {
          throw Rejection.invalid("the revision was not stored in time: deploy it again");
        }
        if (!revision.getAwaited().isEmpty()) {
          return handleVolumes();
        }
        if (!revision.getPrepared()) {
          prepare();
          if (!isIdle()) {
            return stack;
          }
          var prepared = StackRevisions.withLatest(stack, revision.toBuilder().setPrepared(true));
          return new Step(trial, prepared).take();
        }
        if (deployment.allAre(STACK_SERVICE_STATE_DONE)) {
          prune();
          return isIdle() ? completed(deployment) : stack;
        }
        if (deployment.hasFailed()) {
          return fail(deployment);
        }
        if (!changesAt.isAfter(now)) {
          return failed(deployment.overdue(timeout()), deployment.outcome());
        }
        advance(deployment);
        wakeAt(deployment.changesAt());
        return stack;
      } catch (Rejection refused) {
        var failure = new DeploymentTracker.Failure(subject + refused.getMessage(), "");
        return failed(failure, deployment.outcome());
      }
    }

    /// A rollback keeps access control even if that locks everybody out, and then has failed.
    private Stack completed(DeploymentTracker deployment) {
      var closed =
          revision.getRestores() > 0
              ? RollbackDefinition.closedRoutes(state, stack)
              : List.<String>of();
      if (closed.isEmpty()) {
        return StackRevisions.deployed(stack, deployment.statuses());
      }
      var message = "the services are rolled back, but " + String.join(", and ", closed);
      return failed(new DeploymentTracker.Failure(message, ""), deployment.outcome());
    }

    private void wakeAt(@Nullable Instant time) {
      changesAt = Objects.requireNonNull(Times.earlier(changesAt, time));
    }

    /// Unless a rollback is due, first waits briefly for the services that are still starting, so
    /// that one deployment shows all that are broken. No further service is deployed meanwhile.
    private Stack fail(DeploymentTracker deployment) {
      var outcome = deployment.outcome();
      var since = revision.hasFailingSince() ? Times.instant(revision.getFailingSince()) : now;
      wakeAt(new RecordedWait(since, OUTCOME_WAIT).end(now));
      if (!outcome.isOpen()
          || !changesAt.isAfter(now)
          || (revision.getRollbackOnFailure() && StackRevisions.earlierGood(stack) != null)) {
        return failed(outcome.failure(), outcome);
      }
      wakeAt(deployment.changesAt());
      return revision.hasFailingSince()
          ? stack
          : StackRevisions.failing(stack, deployment.failed(), now);
    }

    private Stack failed(DeploymentTracker.Failure failure, DeploymentOutcome outcome) {
      return StackRevisions.failed(trial, stack, failure, outcome.statuses(), ids);
    }

    private Stack handleVolumes() throws Rejection {
      if (!changesAt.isAfter(now)) {
        throw Rejection.precondition(
            "not deployed within %s: it waits for %s",
            GoDuration.format(timeout().toNanos()), revision.getAwaited());
      }
      if (revision.hasCopy()) {
        return CopySteps.next(trial, stack);
      }
      return StackRevisions.withLatest(
          stack,
          revision.hasRevert()
              ? RevertSteps.next(trial, name, revision, ids)
              : CheckpointSteps.next(trial, name, revision, ids));
    }

    /// The state may have changed since the request was admitted, and nobody has admitted the
    /// rollback after a failure. Only the request could tell which logins were the deployer's.
    void checkRights() throws Rejection {
      if (revision.hasDeployer() && !isIdle()) {
        new DeployerRights(revision.getDeployer(), state, trial.state())
            .check(trial.changes(), _ -> true);
      }
    }

    private boolean isIdle() {
      return trial.changes().isEmpty();
    }

    private void prepare() throws Rejection {
      for (var network : definition.getNetworksList()) {
        subject = "network " + network.getName() + ": ";
        ResourceSteps.createNetwork(trial, name, network, ids.next());
      }
      subject = "";
      // Large versions travel in change sets of their own, so the others' turn comes first.
      if (!ResourceSteps.rotateOthers(trial, name, definition).isEmpty()) {
        return;
      }
      for (var kind : ResourceSteps.FILES) {
        for (var file : ResourceSteps.files(definition, kind)) {
          subject = kind + " " + file.getSpec().getName() + ": ";
          ResourceSteps.promote(trial, name, kind, file);
        }
      }
    }

    private void advance(DeploymentTracker deployment) throws Rejection {
      for (var former : deployment.inTheWay()) {
        if (revision.getRemovalsList().contains(former)) {
          ResourceSteps.removeService(trial, name, former);
        }
      }
      var blocked = new ArrayList<ServiceDeployStep>();
      for (var step : deployment.due()) {
        if (trial.bytes() > STEP_BYTES) {
          return;
        }
        subject = step.spec().getName() + ": ";
        if (step.action() == ServiceDeployStep.Action.RECREATE) {
          ResourceSteps.removeService(trial, name, step.spec().getName());
        } else if (portHolder(step) != null) {
          blocked.add(step);
        } else {
          step.apply(trial, ids.next());
        }
      }
      var nothingStarts =
          deployment.allAre(
              STACK_SERVICE_STATE_WAITING,
              StackServiceState.STACK_SERVICE_STATE_VERIFYING,
              STACK_SERVICE_STATE_DONE,
              STACK_SERVICE_STATE_FAILED);
      for (var step : blocked) {
        var holder = portHolder(step);
        if (holder != null && isIdle() && (nothingStarts || isRemoval(holder))) {
          takePorts(holder, step);
        }
      }
    }

    private boolean isRemoval(Service service) {
      return revision.getRemovalsList().contains(service.getSpec().getName());
    }

    /// Another service of the stack that has yet to give up a port or a route that the step needs.
    private @Nullable Service portHolder(ServiceDeployStep step) {
      if (step.spec().getEndpointSpec().getPortsCount() + step.spec().getRoutesCount() == 0) {
        return null;
      }
      for (var other : Stacks.members(trial.state(), Kinds.SERVICE, name).values()) {
        if (!other.getSpec().getName().equals(step.spec().getName())
            && (!routesInTheWay(other, step).isEmpty()
                || ServicePorts.askedAndHeld(other).anyMatch(port -> needs(step, port, other)))) {
          return other;
        }
      }
      return null;
    }

    private List<Route> routesInTheWay(Service holder, ServiceDeployStep step) {
      var wanted = step.spec();
      var addresses = wanted.getRoutesList().stream().map(Routes::address).toList();
      var all = wanted.getEndpointSpec().getPortsList().stream().anyMatch(this::isOfRoutes);
      return holder.getSpec().getRoutesList().stream()
          .filter(route ->
              all
                  || addresses.contains(Routes.address(route))
                  || ClusterRoutes.disagreement(route, wanted) != null)
          .toList();
    }

    private boolean isOfRoutes(PortConfig port) {
      return Routes.needs(ClusterRoutes.config(state), port);
    }

    /// Services may share a host port, but the tasks of one that is to go would stay in the way.
    private boolean needs(ServiceDeployStep step, PortConfig taken, Service holder) {
      if (step.spec().getRoutesCount() > 0 && isOfRoutes(taken)) {
        return true;
      }
      return step.spec().getEndpointSpec().getPortsList().stream()
          .filter(port -> port.getPublishedPort() != 0)
          .filter(port -> port.getPublishedPort() == taken.getPublishedPort())
          .filter(port -> Ports.protocol(port) == Ports.protocol(taken))
          .anyMatch(port ->
              !ServicePorts.isHostMode(port)
                  || !ServicePorts.isHostMode(taken)
                  || (isRemoval(holder) && step.action() != ServiceDeployStep.Action.WATCH));
    }

    /// The holder would give the ports up only after the step, which waits for them.
    private void takePorts(Service holder, ServiceDeployStep step) throws Rejection {
      subject = holder.getSpec().getName() + ": ";
      if (isRemoval(holder)) {
        ResourceSteps.removeService(trial, name, holder.getSpec().getName());
        return;
      }
      var routes = routesInTheWay(holder, step);
      if (!routes.isEmpty()) {
        // Admission would refuse a service that only a route wakes, although its own step follows.
        var rest = LabelRoutes.without(holder.getSpec(), routes);
        trial.update(Kinds.SERVICE, holder.toBuilder().setSpec(rest).build());
        return;
      }
      var spec = holder.getSpec().toBuilder();
      var ports = holder.getSpec().getEndpointSpec().getPortsList();
      spec.getEndpointSpecBuilder()
          .clearPorts()
          .addAllPorts(ports.stream().filter(port -> !needs(step, port, holder)).toList());
      if (spec.getEndpointSpec().getPortsCount() < ports.size()) {
        var update = UpdateServiceRequest.newBuilder().setRef(holder.getId()).setSpec(spec);
        trial.admit(new Mutation.UpdateService(update.build(), now));
      }
    }

    private void prune() throws Rejection {
      for (var service : revision.getRemovalsList()) {
        if (trial.bytes() <= STEP_BYTES) {
          ResourceSteps.removeService(trial, name, service);
        }
      }
      if (revision.getPrune() && isIdle()) {
        ResourceSteps.prune(trial, name, definition);
      }
    }
  }
}
