package dev.skein.system.sim;

import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;

import dev.skein.chaos.month.Check;
import dev.skein.chaos.month.EventKind;
import dev.skein.chaos.month.MonthPlan.Event;
import dev.skein.chaos.month.Victim;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.session.dispatch.ProposalOutcome;
import dev.skein.manager.stack.StackAdmission;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/// The commands of a month's chores. Each passes the real admission, and returns once it is
/// committed. A command that fails is repeated, as a person would repeat it.
final class MonthOperator {
  private static final Duration PATIENCE = Duration.ofMinutes(2);
  private static final Duration PAUSE = Duration.ofSeconds(1);
  private static final Principal ADMIN =
      Principal.newBuilder().setUser("user").setRole(UserRole.USER_ROLE_ADMIN).build();

  private final SimulatedCluster cluster;
  private final MonthClock clock;
  private int versions;

  @FunctionalInterface
  private interface Command {
    List<Change> changes(Instant now) throws Rejection;
  }

  MonthOperator(SimulatedCluster cluster, MonthClock clock) {
    this.cluster = cluster;
    this.clock = clock;
  }

  void addRepository() {
    var repository = Repository.newBuilder().setId(MonthShop.REPOSITORY);
    repository.getSpecBuilder().setName(MonthShop.REPOSITORY);
    run(
        "a repository",
        _ ->
            cluster.state().objects(Kinds.REPOSITORY).size() > 0
                ? List.of()
                : List.of(ChangeSets.create(Kinds.REPOSITORY, repository.build())));
  }

  void deploy() {
    var file = MonthShop.file(++versions);
    run("a deployment", now -> stacks(now).deploy(cluster.state(), file).changes());
  }

  void rollBack() {
    var request = RollbackStackRequest.newBuilder().setName(SimulatedStacks.NAME).build();
    run("a rollback", now -> stacks(now).rollback(cluster.state(), request).changes());
  }

  private StackAdmission stacks(Instant now) {
    return new StackAdmission(cluster.ids(), ADMIN, now);
  }

  void edit(Check service) {
    var variable = "EDIT=" + ++versions;
    update(
        service,
        spec ->
            spec.getTaskTemplateBuilder().getContainerSpecBuilder().clearEnv().addEnv(variable));
  }

  /// Gives the web service a replica more than its file does, or takes that replica away.
  void scale() {
    var isScaled = Defaults.replicas(service(Check.WEB).getSpec()) > MonthShop.WEB_REPLICAS;
    var replicas = MonthShop.WEB_REPLICAS + (isScaled ? 0 : 1);
    update(Check.WEB, spec -> spec.getModeBuilder().getReplicatedBuilder().setReplicas(replicas));
  }

  private void update(Check check, Consumer<ServiceSpec.Builder> change) {
    run(
        "an update of " + check.label(),
        now -> {
          var service = service(check);
          var request =
              UpdateServiceRequest.newBuilder().setRef(service.getId()).setSpec(service.getSpec());
          change.accept(request.getSpecBuilder());
          return cluster.admit(new Mutation.UpdateService(request.build(), now));
        });
  }

  void setAvailability(String nodeId, NodeAvailability availability) {
    run(
        "an update of " + nodeId,
        now -> {
          var spec = Objects.requireNonNull(cluster.state().node(nodeId)).getSpec().toBuilder();
          spec.setAvailability(availability);
          var request = UpdateNodeRequest.newBuilder().setRef(nodeId).setSpec(spec);
          return cluster.admit(new Mutation.UpdateNode(request.build(), now));
        });
  }

  void checkpoint() {
    begin(
        "a checkpoint",
        (id, group, now) ->
            new CheckpointRules(cluster.state(), now).take(id, group, "", CheckpointRules.KEEP));
  }

  /// Begins a job on the database's volumes.
  void begin(String what, JobMaker maker) {
    run(
        what,
        now -> {
          var group = CheckpointRules.groupsOf(cluster.state(), service(Check.DATABASE)).getFirst();
          var job = maker.of(cluster.ids().next(), group, now);
          return List.of(ChangeSets.create(Kinds.VOLUME_JOB, job));
        });
  }

  @FunctionalInterface
  interface JobMaker {
    VolumeJob of(String id, VolumeGroup group, Instant now) throws Rejection;
  }

  /// Whether the command of a chore would have returned by now.
  boolean hasDone(Event chore) {
    return switch (chore.kind()) {
      case DEPLOY, ROLLBACK -> deployment().getState() != DEPLOYMENT_STATE_DEPLOYING;
      case EDIT, SCALE -> {
        var check = Victim.service(chore.subject());
        yield UpdateStates.isPaused(service(check)) || isUpToDate(service(check));
      }
      case CHECKPOINT -> VolumeJobs.unfinished(cluster.state()).isEmpty();
      default -> true;
    };
  }

  /// Why the command of a chore that is done has failed, if it has.
  Optional<String> failureOf(Event chore) {
    return switch (chore.kind()) {
      case DEPLOY, ROLLBACK ->
          Optional.of(deployment())
              .filter(revision -> revision.getState() == DEPLOYMENT_STATE_FAILED)
              .map(revision -> "the deployment failed: " + revision.getMessage());
      case EDIT, SCALE ->
          Optional.of(service(Victim.service(chore.subject())))
              .filter(service -> chore.kind() == EventKind.EDIT && UpdateStates.isPaused(service))
              .map(service -> service.getUpdateStatus().getMessage());
      case CHECKPOINT ->
          cluster.state().objects(Kinds.VOLUME_JOB).values().stream()
              .filter(job -> job.getType() == VolumeJobType.VOLUME_JOB_TYPE_CHECKPOINT)
              .max(VolumeJobs.BY_AGE)
              .filter(job -> job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_FAILED)
              .map(job -> "the checkpoint failed: " + job.getMessage());
      default -> Optional.empty();
    };
  }

  private StackRevision deployment() {
    var stack = cluster.state().byName(Kinds.STACK, SimulatedStacks.NAME);
    return Stacks.latest(Objects.requireNonNull(stack));
  }

  private boolean isUpToDate(Service service) {
    var state = cluster.state();
    var revisions = new RequirementsCache(service);
    return Defaults.replicas(service.getSpec())
        == state.tasksOfService(service.getId()).stream()
            .filter(task -> TaskStates.wantsToRun(task) && TaskStates.isRunning(task))
            .filter(task -> revisions.isUpToDate(task, state.node(task.getNodeId())))
            .count();
  }

  private Service service(Check check) {
    return Objects.requireNonNull(cluster.state().serviceByName(MonthShop.name(check)));
  }

  private void run(String what, Command command) {
    var end = cluster.now().plus(PATIENCE);
    var failure = "there is no leader";
    for (; cluster.now().isBefore(end); clock.pass(PAUSE)) {
      var leader = cluster.leader();
      try {
        if (leader != null && commits(leader, command.changes(leader.clock()))) {
          return;
        }
      } catch (Rejection refused) {
        failure = String.valueOf(refused.getMessage());
      }
    }
    throw new Violation("%s is not accepted within %s: %s".formatted(what, PATIENCE, failure));
  }

  private boolean commits(SimulatedManager leader, List<Change> changes) {
    if (changes.isEmpty()) {
      return true;
    }
    var outcomes = new ArrayList<ProposalOutcome>();
    leader.propose(ChangeSets.of(leader.clock(), changes), outcomes::add);
    return clock.await(PAUSE, () -> !outcomes.isEmpty())
        && outcomes.getFirst() instanceof ProposalOutcome.Committed;
  }
}
