package dev.skein.manager.capacity.report;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.capacity.usage.UsageSummary;
import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.plan.World;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Amounts;
import dev.skein.proto.v1.CapacityReport;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeCapacity;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.ServiceCapacity;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Nodes have 4 CPUs and 8 GiB. The profiles have a day and a night.
class CapacityReportBuilderTest {
  private static final long MIB = 1 << 20;
  private static final Duration DAY = Duration.ofDays(1);

  private final World world = new World().cluster(0);
  private final Map<String, MeasuredDemand.Profile> profiles = new HashMap<>();
  private final Map<String, UsageSummary.Figures> figures = new HashMap<>();

  private static Resources resources(double cpus, long mebibytes) {
    return Resources.newBuilder()
        .setNanoCpus(Math.round(cpus * 1e9))
        .setMemoryBytes(mebibytes * MIB)
        .build();
  }

  private void nodes(String... names) {
    for (var name : names) {
      world
          .nodes(name)
          .node(
              name,
              node -> {
                node.getDescriptionBuilder().setResources(resources(4, 8192));
                return node;
              });
    }
  }

  private void uses(
      String id, Duration measured, double day, double night, long mebibytes, double disk) {
    var memory = (double) (mebibytes * MIB);
    profiles.put(
        id,
        new MeasuredDemand.Profile(
            new double[] {day, night}, new double[] {memory, memory}, measured));
    var used =
        Amounts.newBuilder()
            .setCpus(day)
            .setMemoryBytes(memory)
            .setDiskBytes(disk)
            .setNetworkBytes(-1)
            .build();
    figures.put(id, new UsageSummary.Figures(used, used, day));
  }

  private void service(ServiceSpec.Builder spec, double cpus, long mebibytes) {
    world.create(spec).work();
    uses(spec.getName(), DAY, cpus, cpus, mebibytes, 0);
  }

  private CapacityReport report() {
    var demand =
        new MeasuredDemand(
            List.of("day", "night"), DAY, profiles, profiles, profiles, profiles, List.of());
    return new CapacityReportBuilder(world.state(), new UsageSummary(demand, figures), DAY)
        .of(world.state().services().values());
  }

  private ServiceCapacity row(String name) {
    return report().getServicesList().stream()
        .filter(row -> row.getName().equals(name))
        .findFirst()
        .orElseThrow();
  }

  @Test
  void reservationsHaveAMarginFloorsAndCaps() {
    nodes("a");
    service(World.replicated("web", 2), 0.3, 100);
    service(World.replicated("tiny", 1), 0, 1);
    service(World.replicated("huge", 0), 9, 100);
    var limited = World.replicated("limited", 1);
    limited
        .getTaskTemplateBuilder()
        .getResourcesBuilder()
        .getLimitsBuilder()
        .setMemoryBytes(128 * MIB);
    service(limited, 0.1, 120);

    assertThat(row("web").getRecommended()).isEqualTo(resources(0.35, 120));
    assertThat(row("web").getChange()).isTrue();
    assertThat(row("web").getBottleneck()).isEqualTo("cpu");
    assertThat(row("tiny").getRecommended()).isEqualTo(resources(0.01, 16));
    assertThat(row("huge").getRecommended()).isEqualTo(resources(4, 120));
    assertThat(row("huge").getRemark())
        .isEqualTo("it should reserve more CPU than the largest node has");
    assertThat(row("limited").getRecommended()).isEqualTo(resources(0.12, 128));
    assertThat(row("limited").getRemark()).contains("more memory than its limit allows");
    assertThat(row("limited").getBottleneck()).isEqualTo("memory");
    assertThat(row("limited").getBottleneckShare()).isEqualTo(0.938);
  }

  @Test
  void aMachineReservesAtLeastItsGuestsMemory() {
    world.change(
        ChangeSets.update(
            world.state().cluster().toBuilder().setFeatureLevel(FeatureLevels.PROGRAM).build()));
    nodes("a");
    var idle = World.replicated("idle", 0);
    idle.getTaskTemplateBuilder().setRuntime("vm").getVmBuilder().setMemoryBytes(4096 * MIB);
    service(idle, 0, 300);
    service(idle.setName("full"), 0, 4200);

    assertThat(row("idle").getRecommended()).isEqualTo(resources(0.01, 4096));
    assertThat(row("full").getRecommended()).isEqualTo(resources(0.01, 4900));
  }

  @Test
  void littleDataOrLittleDifferenceChangesNothing() {
    nodes("a");
    var close = World.replicated("close", 1);
    World.reservations(close).mergeFrom(resources(0.33, 128));
    service(close, 0.3, 100);
    world.create(World.replicated("young", 1)).create(World.replicated("unseen", 1));
    uses("young", Duration.ofHours(6), 1, 1, 100, 0);

    assertThat(report().getServicesList()).noneMatch(ServiceCapacity::getChange);
    assertThat(row("young").hasRecommended()).isFalse();
    assertThat(row("young").getDays()).isEqualTo(0.25);
    assertThat(row("young").getRemark()).startsWith("too little data: 6h0m0s of the 24h");
    assertThat(row("unseen").hasTypical()).isFalse();
  }

  @Test
  void aLabelSaysWhatADiskCanDo() {
    nodes("a");
    service(World.replicated("db", 1), 1, 100);
    uses("db", DAY, 1, 1, 100, 20.0 * MIB);
    assertThat(row("db").getBottleneck()).isEqualTo("cpu");
    world.label("a", "disk-rate", "40m").label("a", "network-rate", "fast");
    assertThat(row("db").getBottleneck()).isEqualTo("disk");
    assertThat(report().getWarningsList())
        .singleElement()
        .asString()
        .contains("network-rate of node a");
  }

  @Test
  void changesMustFitTogetherAndATiedReplicaOnItsNode() {
    nodes("a");
    service(World.replicated("app", 1), 2, 100);
    var db = World.replicated("db", 1);
    db.getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    service(db, 2, 100);
    service(World.replicated("web", 1), 2, 100);
    service(World.replicated("worker", 1), 2, 100);
    nodes("b");

    assertThat(report().getServicesList())
        .map(ServiceCapacity::getChange)
        .containsExactly(true, false, true, false);
    assertThat(row("db").getObstacle()).startsWith("a replica is tied to node a");
    assertThat(row("worker").getObstacle()).startsWith("the nodes have no room");
  }

  @Test
  void anAutoscalersBaseIsLeftAlone() {
    nodes("a");
    var web = World.replicated("web", 1);
    web.getAutoscaleBuilder().setMax(3).setTargetCpu(50);
    var cluster = requireNonNull(world.state().cluster()).toBuilder();
    world.change(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build()));
    service(web, 1, 100);
    assertThat(row("web").getObstacle()).contains("autoscales");
  }

  @Test
  void anOldServerFitsWhereTheBusyHoursDoNotCoincide() {
    nodes("by-day", "by-night", "full", "old");
    world.availability("old", NodeAvailability.NODE_AVAILABILITY_PAUSE);
    uses("old", DAY, 2, 0.1, 2000, 0);
    uses("by-day", DAY, 3, 0.1, 1000, 0);
    uses("by-night", DAY, 0.1, 3, 1000, 0);
    uses("full", DAY, 0.1, 0.1, 6000, 0);

    var machines = report().getNodesList().stream().filter(NodeCapacity::hasAsMachine).toList();
    assertThat(machines).map(NodeCapacity::getName).containsExactly("old");
    assertThat(machines.getFirst().getAsMachine()).isEqualTo(resources(3, 2304));
    assertThat(machines.getFirst().getFitsOnList()).containsExactly("by-night");
  }
}
