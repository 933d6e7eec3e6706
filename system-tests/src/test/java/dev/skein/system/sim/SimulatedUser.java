package dev.skein.system.sim;

import dev.skein.common.time.Times;
import dev.skein.manager.capacity.admission.RearrangeAdmission;
import dev.skein.manager.route.state.RoutePorts;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.GlobalJob;
import dev.skein.proto.v1.GlobalMode;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.RearrangeRequest;
import dev.skein.proto.v1.RearrangementPurpose;
import dev.skein.proto.v1.ReplicatedMode;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.RestartPolicy;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceMode;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateConfig;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateStatus;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.SpecRevisions;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// Users' actions, as the control API proposes them.
final class SimulatedUser {
  private static final int SERVICES_MAX = 6;
  private static final String ZONE = "zone";

  /// Desired connections per replica of an autoscaled service.
  static final int AUTOSCALE_TARGET = 10;

  private final SimulatedCluster cluster;
  private final Chance chance;
  private final IdSource ids;
  private int count;

  SimulatedUser(SimulatedCluster cluster, Chance chance, IdSource ids) {
    this.cluster = cluster;
    this.chance = chance;
    this.ids = ids;
  }

  private ClusterState state() {
    return cluster.state();
  }

  /// Performs a random action.
  void act() {
    var services = services(service -> true);
    if (services.size() < 2 || (chance.in(8) && services.size() < SERVICES_MAX)) {
      createService();
      return;
    }
    var service = chance.of(services);
    if (cluster.hasRoutes() && chance.in(6)) {
      reroute(service);
      return;
    }
    switch (chance.below(24)) {
      case 0, 1, 2 -> scale(service);
      case 3, 4, 5 -> update(service);
      case 6 -> roll(service);
      case 7 -> resume(service);
      case 8 -> remove(service);
      case 9 -> restoreSomeNode();
      case 10, 11 -> setAvailability();
      case 12 -> label();
      case 13, 14 -> promote(service);
      case 15 -> runAgain(service);
      case 16 -> autoscale(service);
      case 20 -> reschedule(service);
      case 17, 18, 21, 22 -> rearrange(service);
      case 19 -> setSelfCare();
      default -> changeMembership();
    }
  }

  /// Updates, scales or removes the service of a task.
  void disturb(String taskId) {
    var task = state().task(taskId);
    for (var service : services(each -> task != null && each.getId().equals(task.getServiceId()))) {
      switch (chance.below(5)) {
        case 0, 1 -> update(service);
        case 2, 3 -> scale(service);
        default -> remove(service);
      }
    }
  }

  /// Undoes whatever keeps services from running, so that the cluster can settle. Repairs that lose
  /// a race with another change, or are rolled back, are repeated by the next call.
  void repair() {
    for (var node : state().nodes().values()) {
      if (node.getSpec().getAvailability() != NodeAvailability.NODE_AVAILABILITY_ACTIVE) {
        setAvailability(node, NodeAvailability.NODE_AVAILABILITY_ACTIVE);
      }
    }
    for (var service : services(SimulatedSchedules::isOften)) {
      respecify(service, SimulatedSchedules.rare(service));
    }
    for (var service : services(each -> fails(each.getSpec().getTaskTemplate()))) {
      var spec = withArgs(service, "repaired-" + count++, true);
      SimulatedDemands.grantWarmUp(spec.getTaskTemplateBuilder());
      update(service, spec.build());
    }
  }

  static boolean fails(TaskSpec spec) {
    var args = spec.getContainerSpec().getArgsList();
    return args.contains(SimulatedWorker.FAILING) || args.contains(SimulatedProcess.SICK);
  }

  /// Resumes paused updates, whose cause is gone, and promotes updates that wait after their
  /// canaries.
  void resumePaused() {
    services(service -> service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_CANARY)
        .forEach(this::promote);
    services(service ->
            service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_PAUSED
                || service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_ROLLBACK_PAUSED)
        .forEach(this::resume);
  }

  private List<Service> services(Predicate<Service> filter) {
    return state().services().values().stream()
        .filter(service -> !service.getPendingDelete() && !SimulatedStacks.owns(service))
        .filter(filter)
        .collect(Collectors.toList());
  }

  // ---- Services

  private void createService() {
    var spec = ServiceSpec.newBuilder().setName("service-" + count++).setTaskTemplate(taskSpec());
    var service = Service.newBuilder().setId(ids.next()).setSpecVersion(1);
    if (!cluster.hasMachines() && chance.in(3)) {
      spec.setMode(jobMode());
      spec.getTaskTemplateBuilder().getContainerSpecBuilder().addArgs(SimulatedWorker.COMPLETING);
      if (chance.in(2)) {
        spec.setSchedule(SimulatedSchedules.some(chance));
      }
      JobRuns.begin(service.setSpec(spec), cluster.now());
    } else {
      spec.setMode(mode()).setUpdateConfig(updateConfig()).setRollbackConfig(rolloutConfig());
      if (cluster.hasMachines() && !chance.in(5)) {
        SimulatedVms.convert(spec.getTaskTemplateBuilder(), chance);
      }
      if (spec.getMode().hasReplicated() && chance.in(3)) {
        spec.setMaxUnavailable(chance.between(1, 2));
        // Now only the budget limits the service's updates.
        spec.getUpdateConfigBuilder()
            .setParallelism(0)
            .setOrder(UpdateOrder.UPDATE_ORDER_STOP_FIRST);
      }
    }
    if (chance.in(2)) {
      spec.getEndpointSpecBuilder().addPorts(port());
    }
    propose(ChangeSets.create(service.setSpec(spec).build()));
  }

  private ServiceMode.Builder jobMode() {
    var mode = ServiceMode.newBuilder();
    if (chance.in(3)) {
      return mode.setGlobalJob(GlobalJob.getDefaultInstance());
    }
    mode.getReplicatedJobBuilder()
        .setTotalCompletions(chance.between(1, 8))
        .setMaxConcurrent(chance.between(1, 3));
    return mode;
  }

  private ServiceMode.Builder mode() {
    return chance.in(4)
        ? ServiceMode.newBuilder().setGlobal(GlobalMode.getDefaultInstance())
        : ServiceMode.newBuilder()
            .setReplicated(ReplicatedMode.newBuilder().setReplicas(chance.between(1, 6)));
  }

  private TaskSpec.Builder taskSpec() {
    var spec = TaskSpec.newBuilder().setRuntime("process").setRestartPolicy(restartPolicy());
    if (chance.in(4)) {
      spec.getResourcesBuilder().getReservationsBuilder().setMemoryBytes(1_000_000_000L);
    }
    if (chance.in(5)) {
      spec.getPlacementBuilder().addConstraints("node.labels.zone==east");
    }
    if (chance.in(6)) {
      spec.getPlacementBuilder().setMaxReplicas(2);
    }
    if (chance.in(10)) {
      spec.getContainerSpecBuilder().addArgs(SimulatedWorker.FAILING);
    }
    if (cluster.hasVolumes() && chance.in(2)) {
      spec.getContainerSpecBuilder()
          .addMountsBuilder()
          .setType(MountType.MOUNT_TYPE_VOLUME)
          .setSource(
              chance.of(List.of("data", "{{.Service.Name}}", "{{.Service.Name}}-{{.Task.Slot}}")))
          .setTarget("/data");
    }
    SimulatedDemands.add(spec, chance);
    SimulatedNetworks.choose(spec, state(), chance);
    return spec;
  }

  private RestartPolicy.Builder restartPolicy() {
    var policy = RestartPolicy.newBuilder().setDelay(Times.proto(chance.millis(0, 5_000)));
    switch (chance.below(8)) {
      case 0 -> policy.setCondition(RestartCondition.RESTART_CONDITION_NONE);
      case 1 -> policy.setCondition(RestartCondition.RESTART_CONDITION_ON_FAILURE);
      case 2 -> policy.setMaxAttempts(3).setWindow(Times.proto(Duration.ofMinutes(1)));
      default -> {}
    }
    return policy;
  }

  private UpdateConfig.Builder updateConfig() {
    var config = rolloutConfig();
    if (chance.in(4)) {
      config.setCanary(chance.between(1, 2));
    }
    return config;
  }

  private UpdateConfig.Builder rolloutConfig() {
    var config = UpdateConfig.newBuilder();
    if (chance.in(4)) {
      config.setProgressDeadline(Times.proto(chance.millis(20_000, 60_000)));
    }
    return config
        .setParallelism(chance.below(4))
        .setDelay(Times.proto(chance.in(2) ? Duration.ZERO : chance.millis(0, 3_000)))
        .setMonitor(Times.proto(chance.millis(0, 5_000)))
        .setMaxFailureRatio(chance.in(2) ? 0 : 0.3)
        .setFailureAction(
            chance.of(
                List.of(
                    FailureAction.FAILURE_ACTION_PAUSE,
                    FailureAction.FAILURE_ACTION_CONTINUE,
                    FailureAction.FAILURE_ACTION_ROLLBACK)))
        .setOrder(
            chance.in(2)
                ? UpdateOrder.UPDATE_ORDER_START_FIRST
                : UpdateOrder.UPDATE_ORDER_STOP_FIRST);
  }

  private PortConfig.Builder port() {
    var port = PortConfig.newBuilder().setTargetPort(80);
    return switch (chance.below(3)) {
      case 0 -> port;
      case 1 -> port.setPublishedPort(chance.between(8_080, 8_083));
      default ->
          port.setPublishedPort(chance.between(9_000, 9_002))
              .setPublishMode(PublishMode.PUBLISH_MODE_HOST);
    };
  }

  // ---- Placement and scaling

  private void autoscale(Service service) {
    if (!Defaults.isReplicated(service.getSpec())) {
      return;
    }
    var scaled = service.toBuilder();
    if (service.getSpec().hasAutoscale() && chance.in(3)) {
      scaled.getSpecBuilder().clearAutoscale();
    } else {
      var min = chance.below(3);
      scaled
          .getSpecBuilder()
          .getAutoscaleBuilder()
          .setMin(min)
          .setMax(Math.max(1, min + chance.below(5)))
          .setTargetConnections(AUTOSCALE_TARGET)
          .setScaleDownDelay(Times.proto(chance.millis(2_000, 15_000)));
    }
    cluster.load().set(service.getId(), chance.below(8) * AUTOSCALE_TARGET);
    propose(ChangeSets.update(scaled.build()));
  }

  void rearrange(Service service) {
    var request = RearrangeRequest.newBuilder().setMaxMoves(chance.between(1, 3));
    request.setMoveVolumes(cluster.hasVolumes() && chance.in(2));
    switch (chance.below(5)) {
      case 0 -> request.setPurpose(RearrangementPurpose.REARRANGEMENT_PURPOSE_CONSOLIDATE);
      case 1 -> request.setStop(true);
      case 2 ->
          request
              .setPurpose(RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE)
              .setServiceRef(service.getId());
      default -> request.setPurpose(RearrangementPurpose.REARRANGEMENT_PURPOSE_REBALANCE);
    }
    cluster.propose(new RearrangeAdmission.Rearrange(request.build(), ids.next(), cluster.now()));
  }

  /// Turns automatic rebalancing and the autopilot on or off, or changes whether a node is
  /// ephemeral.
  private void setSelfCare() {
    var present = state().cluster();
    if (present != null && chance.in(2)) {
      var changed = present.toBuilder();
      changed
          .getSpecBuilder()
          .getOrchestrationBuilder()
          .setAutoRebalance(chance.in(2))
          .setAutopilot(chance.in(3));
      propose(ChangeSets.update(changed.build()));
    } else {
      // Removed nodes don't come back, so some must stay.
      var node = someNode();
      var others =
          state().nodes().values().stream()
              .filter(each -> !each.getId().equals(node.getId()) && !each.getSpec().getEphemeral())
              .count();
      update(
          node.toBuilder()
              .setSpec(
                  node.getSpec().toBuilder()
                      .setEphemeral(others > 2)
                      .setEphemeralAfter(Times.proto(chance.millis(2_000, 20_000))))
              .build());
    }
  }

  private void scale(Service service) {
    if (service.getSpec().getMode().hasReplicatedJob()) {
      var spec = service.getSpec().toBuilder();
      spec.getModeBuilder()
          .getReplicatedJobBuilder()
          .setTotalCompletions(chance.between(JobRuns.isScheduled(service) ? 0 : 1, 8));
      respecify(service, spec.build());
    } else if (Defaults.isReplicated(service.getSpec()) && !service.getSpec().hasAutoscale()) {
      var scaled = service.toBuilder();
      scaled
          .getSpecBuilder()
          .getModeBuilder()
          .getReplicatedBuilder()
          .setReplicas(chance.between(0, 8));
      propose(ChangeSets.update(scaled.build()));
    }
  }

  private void update(Service service) {
    var args =
        switch (chance.below(8)) {
          case 0, 1 -> SimulatedWorker.FAILING;
          case 2 -> SimulatedProcess.SICK;
          default -> "args-" + count++;
        };
    var spec = withArgs(service, args, chance.in(2));
    SimulatedNetworks.choose(spec.getTaskTemplateBuilder(), state(), chance);
    update(service, cluster.hasRoutes() && chance.in(2) ? rerouted(service, spec) : spec.build());
  }

  private void reroute(Service service) {
    var spec = rerouted(service, service.getSpec().toBuilder());
    propose(
        ChangeSets.update(
            TaskChangeRules.isNewRevision(service.getSpec(), spec)
                ? revised(service, spec).clearUpdateStatus().build()
                : service.toBuilder().setSpec(spec).build()));
  }

  /// Services compete for a few routes, and only the state's claims keep them apart.
  private ServiceSpec rerouted(Service service, ServiceSpec.Builder spec) {
    spec.clearRoutes();
    if (!JobRuns.isJob(service) && !chance.in(3)) {
      spec.addRoutesBuilder()
          .setHost(chance.of(List.of("a.test", "b.test")))
          .setTargetPort(chance.between(80, 81));
    }
    return RoutePorts.assigned(service.getSpec(), spec.build());
  }

  private void update(Service service, ServiceSpec spec) {
    if (!spec.getTaskTemplate().equals(service.getSpec().getTaskTemplate())) {
      propose(ChangeSets.update(revised(service, spec).clearUpdateStatus().build()));
    }
  }

  /// @param forced whether to run a scheduled job at once
  private ServiceSpec.Builder withArgs(Service service, String args, boolean forced) {
    var spec = service.getSpec().toBuilder();
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.clearArgs().addArgs(args);
    if (JobRuns.isJob(service)) {
      container.addArgs(SimulatedWorker.COMPLETING);
    }
    if (forced && JobRuns.isScheduled(service)) {
      var template = spec.getTaskTemplateBuilder();
      template.setForceUpdate(template.getForceUpdate() + 1);
    }
    return spec;
  }

  private Service.Builder revised(Service service, ServiceSpec spec) {
    var revised =
        service.toBuilder()
            .setSpec(spec)
            .setPreviousSpec(service.getSpec())
            .setPreviousSpecVersion(service.getSpecVersion())
            .addRevisions(SpecRevisions.retired(service))
            .setSpecVersion(service.getSpecVersion() + 1);
    if (JobRuns.isJob(service)) {
      JobRuns.respecify(service, revised, cluster.now());
    }
    return revised;
  }

  /// Changes a job's spec, but not what its tasks run.
  private void respecify(Service job, ServiceSpec spec) {
    var changed = job.toBuilder().setSpec(spec);
    JobRuns.respecify(job, changed, cluster.now());
    propose(ChangeSets.update(changed.build()));
  }

  /// Changes or removes a job's schedule.
  private void reschedule(Service service) {
    if (JobRuns.isJob(service)) {
      var spec = service.getSpec().toBuilder();
      respecify(
          service,
          chance.in(4)
              ? spec.clearSchedule().build()
              : spec.setSchedule(SimulatedSchedules.some(chance)).build());
    }
  }

  private void promote(Service service) {
    if (service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_CANARY) {
      var promoted = service.toBuilder().setPromotedVersion(service.getSpecVersion());
      promoted.getUpdateStatusBuilder().setState(UpdateState.UPDATE_STATE_UPDATING);
      propose(ChangeSets.update(promoted.build()));
    }
  }

  /// Begins another iteration of a job, like a schedule would.
  private void runAgain(Service service) {
    if (JobRuns.isJob(service) && !JobRuns.isScheduled(service)) {
      var again = service.toBuilder();
      JobRuns.beginNext(again, cluster.now());
      propose(ChangeSets.update(again.build()));
    }
  }

  private void roll(Service service) {
    if (service.hasPreviousSpec() && !JobRuns.isJob(service)) {
      var status =
          UpdateStatus.newBuilder()
              .setState(UpdateState.UPDATE_STATE_ROLLBACK_STARTED)
              .setStartedAt(Times.timestamp(cluster.now()))
              .setMessage("manually requested rollback");
      propose(
          ChangeSets.update(
              revised(service, service.getPreviousSpec()).setUpdateStatus(status).build()));
    }
  }

  private void resume(Service service) {
    propose(ChangeSets.update(service.toBuilder().clearUpdateStatus().build()));
  }

  private void remove(Service service) {
    propose(ChangeSets.update(service.toBuilder().setPendingDelete(true).build()));
  }

  // ---- Nodes

  private Node someNode() {
    return chance.of(List.copyOf(state().nodes().values()));
  }

  private void update(Node node) {
    propose(ChangeSets.update(node));
  }

  void setAvailability() {
    setAvailability(
        someNode(),
        chance.in(2)
            ? NodeAvailability.NODE_AVAILABILITY_DRAIN
            : NodeAvailability.NODE_AVAILABILITY_PAUSE);
  }

  void restoreSomeNode() {
    setAvailability(someNode(), NodeAvailability.NODE_AVAILABILITY_ACTIVE);
  }

  private void setAvailability(Node node, NodeAvailability availability) {
    var changed = node.toBuilder();
    changed.getSpecBuilder().setAvailability(availability).clearDrainDeadline();
    if (availability != NodeAvailability.NODE_AVAILABILITY_DRAIN) {
      changed.clearDrainStartedAt();
    } else if (!node.hasDrainStartedAt()) {
      changed.setDrainStartedAt(Times.timestamp(cluster.now()));
    }
    changed
        .getSpecBuilder()
        .setMoveVolumes(
            cluster.hasVolumes()
                && availability == NodeAvailability.NODE_AVAILABILITY_DRAIN
                && !chance.in(3));
    if (chance.in(3)) {
      changed.getSpecBuilder().setDrainDeadline(Times.proto(chance.millis(0, 30_000)));
    }
    update(changed.build());
  }

  void label() {
    var node = someNode();
    var zone = chance.in(2) ? "east" : "west";
    update(node.toBuilder().setSpec(node.getSpec().toBuilder().putLabels(ZONE, zone)).build());
  }

  private void changeMembership() {
    var down =
        state().nodes().values().stream()
            .filter(node -> node.getStatus().getState() == NodeState.NODE_STATE_DOWN)
            .findFirst();
    if (down.isPresent() && state().nodes().size() > 3) {
      var node = down.get();
      propose(ChangeSets.remove(Kinds.NODE, node.getId(), node.getVersion()));
    } else if (state().nodes().size() < 7) {
      cluster.join();
    }
  }

  private void propose(Change change) {
    cluster.propose(change);
  }
}
