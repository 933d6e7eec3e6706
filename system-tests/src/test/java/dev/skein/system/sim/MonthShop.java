package dev.skein.system.sim;

import dev.skein.chaos.month.Check;
import dev.skein.chaos.month.Placement;
import dev.skein.chaos.month.Placement.Replica;
import dev.skein.common.time.Times;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.node.NodeStates;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateConfig;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.VolumeJob;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.List;

/// The stack that a simulated month runs, in the shape of the live month's.
final class MonthShop {
  static final String REPOSITORY = "backups";
  static final String VOLUME = "data";
  static final String JOB = "report";
  static final int WEB_REPLICAS = 3;

  private static final String NETWORK = "shop_default";
  private static final Duration STANDBY_EVERY = Duration.ofSeconds(5);

  private MonthShop() {}

  /// The name of one of [Check#SERVICES].
  static String name(Check service) {
    return service == Check.DATABASE ? SimulatedStandbys.DATABASE + "main" : service.label();
  }

  /// Where the services and the data are, as the managers say.
  static Placement placement(SimulatedCluster cluster) {
    var state = cluster.state();
    var ready =
        state.nodes().values().stream()
            .filter(node -> NodeStates.isReady(node) && NodeStates.isActive(node))
            .map(Node::getId)
            .toList();
    var replicas = new ArrayList<Replica>();
    var desired = new EnumMap<Check, Long>(Check.class);
    var owner = "";
    for (var check : Check.SERVICES) {
      var service = state.serviceByName(name(check));
      desired.put(check, service == null ? 1 : Defaults.replicas(service.getSpec()));
      for (var task : service == null ? List.<Task>of() : state.tasksOfService(service.getId())) {
        if (TaskStates.wantsToRun(task) && TaskStates.isRunning(task)) {
          replicas.add(new Replica(check, task.getSlot(), task.getNodeId(), task.getId()));
          owner = check == Check.DATABASE ? task.getNodeId() : owner;
        }
      }
    }
    replicas.sort(Comparator.comparing(Replica::node));
    var oldest = cluster.now().minus(STANDBY_EVERY.multipliedBy(3));
    var standby =
        VolumeStandbys.of(state, owner, VOLUME).stream()
            .filter(job -> Times.instant(job.getRound().getInstant()).isAfter(oldest))
            .map(VolumeJob::getTargetNodeId)
            .filter(ready::contains)
            .findFirst();
    return new Placement(ready, state.managers().size(), replicas, desired, owner, standby);
  }

  /// Whether the standby has missed no round.
  static boolean hasLatestRound(SimulatedCluster cluster) {
    var oldest = cluster.now().minus(STANDBY_EVERY).minusSeconds(1);
    return VolumeStandbys.all(cluster.state()).stream()
        .anyMatch(job -> Times.instant(job.getRound().getInstant()).isAfter(oldest));
  }

  /// The stack's file with a version of the web service.
  static DeployStackRequest file(int version) {
    var file = DeployStackRequest.newBuilder().setName(SimulatedStacks.NAME);
    var content = file.getContentBuilder();
    content.addNetworksBuilder().setName(NETWORK);
    for (var spec : List.of(web(version), slow(), database(), job())) {
      content.addServicesBuilder().setSpec(spec);
    }
    return file.build();
  }

  private static ServiceSpec.Builder web(int version) {
    var spec = server(Check.WEB, WEB_REPLICAS, 8_080, "version-" + version);
    // As many nodes as replicas, so that the loss of a node costs the spread.
    spec.getTaskTemplateBuilder()
        .getPlacementBuilder()
        .addConstraints("node.hostname!=m1")
        .addConstraints("node.hostname!=m2");
    return spec.setUpdateConfig(startFirst());
  }

  private static ServiceSpec.Builder slow() {
    return server(Check.SLOW, 1, 8_081, SimulatedProcess.SLOW).setUpdateConfig(startFirst());
  }

  private static UpdateConfig.Builder startFirst() {
    return UpdateConfig.newBuilder()
        .setParallelism(1)
        .setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST)
        .setMonitor(Times.proto(Duration.ofSeconds(1)));
  }

  private static ServiceSpec.Builder database() {
    var spec = server(Check.DATABASE, 1, 5_432, "database");
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource(VOLUME)
        .setTarget("/data");
    spec.getStandbyBuilder().setEvery(Times.proto(STANDBY_EVERY)).setFailover(true);
    spec.getVolumeBackupBuilder().setRepository(REPOSITORY).setSchedule("* * * * *");
    return spec;
  }

  private static ServiceSpec.Builder job() {
    var spec = service(JOB, SimulatedWorker.COMPLETING);
    spec.getModeBuilder().getReplicatedJobBuilder();
    spec.getScheduleBuilder().setExpression("*/30 * * * * *");
    return spec;
  }

  /// The published port puts the service into every node's table, where [MonthWatch] reads it.
  private static ServiceSpec.Builder server(Check check, int replicas, int port, String arg) {
    var spec = service(name(check), arg);
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
    spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(port).setPublishedPort(port);
    spec.getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .getHealthcheckBuilder()
        .addAllTest(List.of("TCP", Integer.toString(port)))
        .setInterval(Times.proto(Duration.ofSeconds(2)))
        .setRetries(5)
        .setStartInterval(Times.proto(Duration.ofMillis(500)))
        .setStartPeriod(Times.proto(Duration.ofMinutes(1)));
    return spec;
  }

  private static ServiceSpec.Builder service(String name, String arg) {
    var spec = ServiceSpec.newBuilder().setName(name);
    var task = spec.getTaskTemplateBuilder().setRuntime("container");
    task.addNetworksBuilder().setTarget(NETWORK);
    task.getContainerSpecBuilder().setImage("app").addArgs(arg);
    return spec;
  }
}
