package dev.skein.manager.capacity.report;

import dev.skein.manager.capacity.usage.UsageSummary;
import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceCapacity;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.math.BigDecimal;
import java.math.MathContext;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.ToLongFunction;

/// The services' part of a report: their bottlenecks, and the reservations that they should have.
/// Pure; lives for one report.
final class ReservationAdvice {
  private static final long NANO_CPUS_MIN = 10_000_000;
  private static final long MEMORY_MIN = 16 << 20;
  private static final MathContext ROUNDED_UP = new MathContext(2, RoundingMode.CEILING);

  /// A reservation that is off by less than this share is not worth replacing tasks.
  private static final double DIFFERENCE_MIN = 0.1;

  private final CapacityReportBuilder report;
  private final ClusterState state;
  private final FreeResources room;

  ReservationAdvice(CapacityReportBuilder report) {
    this.report = report;
    this.state = report.state();
    this.room = new FreeResources(state);
  }

  /// Returns a service's advice, and reserves room for it so that a report's changes fit together.
  ServiceCapacity of(Service service) {
    var replicas =
        state.tasksOfService(service.getId()).stream().filter(TaskStates::isPlaced).toList();
    var resources = service.getSpec().getTaskTemplate().getResources();
    var row =
        ServiceCapacity.newBuilder()
            .setId(service.getId())
            .setName(service.getSpec().getName())
            .setStack(Stacks.owner(Kinds.SERVICE, service))
            .setReplicas(replicas.size())
            .setReserved(
                Vms.reservations(service.getSpec().getTaskTemplate()).toBuilder()
                    .clearGenericResources());
    var profile = report.measured().demand().replicas().get(service.getId());
    var figures = report.measured().figures().get(service.getId());
    if (profile == null || figures == null) {
      return row.setRemark(report.lack(null)).build();
    }
    row.setDays(CapacityReportBuilder.days(profile))
        .setTypical(figures.typical())
        .setPeak(figures.peak());
    var limits =
        Resources.newBuilder()
            .setNanoCpus(resources.getLimits().getNanoCpus())
            .setMemoryBytes(resources.getLimits().getMemoryBytes())
            .build();
    var homes =
        replicas.stream().map(task -> state.node(task.getNodeId())).filter(Objects::nonNull);
    for (var node : replicas.isEmpty() ? state.nodes().values() : homes.distinct().toList()) {
      weigh(row, limits, node);
    }
    if (!report.lack(profile).isEmpty()) {
      return row.setRemark(report.lack(profile)).build();
    }
    recommend(row, figures, limits, leastMemory(service.getSpec().getTaskTemplate()));
    if (differs(row, Resources::getNanoCpus) || differs(row, Resources::getMemoryBytes)) {
      var obstacle = obstacle(service);
      row.setObstacle(
          obstacle.isEmpty() ? room.take(service, replicas, row.getRecommended()) : obstacle);
      row.setChange(row.getObstacle().isEmpty());
    }
    return row.build();
  }

  /// The bottleneck is the resource of which a replica typically uses the largest share.
  private static void weigh(ServiceCapacity.Builder row, Resources limits, Node node) {
    var size = node.getDescription().getResources();
    var used = row.getTypical();
    weigh(row, "cpu", used.getCpus() * 1e9, least(limits.getNanoCpus(), size.getNanoCpus()));
    weigh(
        row,
        "memory",
        used.getMemoryBytes(),
        least(limits.getMemoryBytes(), size.getMemoryBytes()));
    weigh(row, "disk", used.getDiskBytes(), IoLimit.DISK.of(node));
    weigh(row, "network", used.getNetworkBytes(), IoLimit.NETWORK.of(node));
  }

  private static void weigh(ServiceCapacity.Builder row, String name, double used, long available) {
    if (available > 0 && used / (double) available > row.getBottleneckShare()) {
      row.setBottleneck(name)
          .setBottleneckShare(CapacityReportBuilder.rounded(used / (double) available));
    }
  }

  private static long least(long limit, long size) {
    return limit > 0 ? Math.min(limit, size) : size;
  }

  /// A guest may take all of its memory at any time, however little it has touched so far.
  private static long leastMemory(TaskSpec spec) {
    return Vms.isVm(spec) ? Vms.hardware(spec).getMemoryBytes() : MEMORY_MIN;
  }

  private void recommend(
      ServiceCapacity.Builder row,
      UsageSummary.Figures figures,
      Resources limits,
      long leastMemory) {
    var cpus = Math.max(NANO_CPUS_MIN, withMargin(figures.usualCpus() * 1e9));
    var mebibytes = withMargin(figures.peak().getMemoryBytes() / (1 << 20));
    var memory = Math.max(leastMemory, mebibytes << 20);
    var remarks = new ArrayList<String>();
    row.getRecommendedBuilder()
        .setNanoCpus(capped(cpus, limits, Resources::getNanoCpus, "CPU", remarks))
        .setMemoryBytes(capped(memory, limits, Resources::getMemoryBytes, "memory", remarks));
    row.setRemark(String.join("; ", remarks));
  }

  private static long withMargin(double amount) {
    return BigDecimal.valueOf(Math.ceil(amount * MeasuredDemand.MARGIN))
        .round(ROUNDED_UP)
        .longValue();
  }

  private long capped(
      long wanted,
      Resources limits,
      ToLongFunction<Resources> amount,
      String name,
      List<String> remarks) {
    var limit = amount.applyAsLong(limits);
    var sizes = state.nodes().values().stream().map(node -> node.getDescription().getResources());
    var largest = sizes.mapToLong(amount).max().orElse(0);
    var most = least(limit, largest);
    if (most == 0 || wanted <= most) {
      return wanted;
    }
    var bound = most == limit ? "its limit allows" : "the largest node has";
    remarks.add("it should reserve more %s than %s".formatted(name, bound));
    return most;
  }

  private static boolean differs(ServiceCapacity.Builder row, ToLongFunction<Resources> amount) {
    var present = (double) amount.applyAsLong(row.getReserved());
    var recommended = (double) amount.applyAsLong(row.getRecommended());
    return Math.abs(recommended - present) > DIFFERENCE_MIN * present;
  }

  private static String obstacle(Service service) {
    var mode = service.getSpec().getMode();
    if (mode.hasReplicatedJob() || mode.hasGlobalJob()) {
      return "it is a job, which an update may run again";
    }
    if (service.getSpec().getAutoscale().getTargetCpu() > 0) {
      return "it autoscales by a share of its CPU reservation";
    }
    return UpdateStates.isRolling(service) ? "it is being updated" : "";
  }
}
