package dev.skein.manager.capacity.report;

import dev.skein.common.time.GoDuration;
import dev.skein.manager.capacity.usage.UsageSummary;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.model.capacity.UsageMetric;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.CapacityReport;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeCapacity;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.math.BigDecimal;
import java.math.MathContext;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Builds the report of the resources that services and nodes use and need. Pure.
///
/// @param minHistory what a recommendation needs
record CapacityReportBuilder(ClusterState state, UsageSummary measured, Duration minHistory) {
  private static final MathContext DIGITS = new MathContext(3);
  private static final long NANOS_PER_CPU = 1_000_000_000;

  /// A VM's memory is a multiple of this size.
  private static final long MEMORY_UNIT = 256L << 20;

  CapacityReport of(Collection<Service> services) {
    var report = CapacityReport.newBuilder().addAllWarnings(measured.demand().warnings());
    var advice = new ReservationAdvice(this);
    services.stream()
        .filter(service -> !service.getPendingDelete())
        .sorted(Comparator.comparing(service -> service.getSpec().getName()))
        .forEachOrdered(service -> report.addServices(advice.of(service)));
    for (var node : nodes()) {
      report.addNodes(of(node));
      for (var rate : IoLimit.values()) {
        rate.warning(node).ifPresent(report::addWarnings);
      }
    }
    return report.build();
  }

  private List<Node> nodes() {
    return state.nodes().values().stream().sorted(Comparator.comparing(NodeNames::of)).toList();
  }

  private NodeCapacity.Builder of(Node node) {
    var row =
        NodeCapacity.newBuilder()
            .setId(node.getId())
            .setName(NodeNames.of(node))
            .setSize(node.getDescription().getResources().toBuilder().clearGenericResources());
    var whole = measured.demand().nodes().get(node.getId());
    var figures = measured.figures().get(node.getId());
    if (whole == null || figures == null) {
      return row.setRemark(lack(null));
    }
    row.setDays(days(whole)).setTypical(figures.typical()).setPeak(figures.peak());
    if (!lack(whole).isEmpty() || !isOnlyMeasured(node)) {
      return row.setRemark(lack(whole));
    }
    // The node's former tasks are not part of its own load.
    var own = measured.demand().ownLoads().getOrDefault(node.getId(), whole);
    var work = UsageMetric.sharesMachine(node) ? whole : own;
    row.getAsMachineBuilder()
        .setNanoCpus(NANOS_PER_CPU * units(work::cpus, 1))
        .setMemoryBytes(MEMORY_UNIT * units(work::memoryBytes, MEMORY_UNIT));
    nodes().stream()
        .filter(host -> hasRoom(host, work, row.getAsMachine()))
        .forEach(host -> row.addFitsOn(NodeNames.of(host)));
    return row;
  }

  private boolean isOnlyMeasured(Node node) {
    return node.getSpec().getAvailability() == NodeAvailability.NODE_AVAILABILITY_PAUSE
        && state.tasksOfNode(node.getId()).stream()
            .noneMatch(task -> task.getSlot() > 0 && TaskStates.isPlaced(task));
  }

  private long units(IntToDoubleFunction profile, long unit) {
    return Math.max(1, (long) Math.ceil(busiest(profile) / (double) unit));
  }

  /// Returns the profile's highest value, including the margin.
  private double busiest(IntToDoubleFunction profile) {
    var steps = IntStream.range(0, measured.demand().steps());
    return MeasuredDemand.MARGIN * steps.mapToDouble(profile).max().orElseThrow();
  }

  private boolean hasRoom(Node host, MeasuredDemand.Profile work, Resources machine) {
    var used = measured.demand().nodes().get(host.getId());
    var size = host.getDescription().getResources();
    return used != null
        && lack(used).isEmpty()
        && NodeStates.isReady(host)
        && NodeStates.isActive(host)
        && busiest(step -> used.cpus(step) + work.cpus(step)) * NANOS_PER_CPU
            <= (double) size.getNanoCpus()
        // A guest keeps the memory that it has once used.
        && busiest(used::memoryBytes) + (double) machine.getMemoryBytes()
            <= (double) size.getMemoryBytes();
  }

  /// Returns why the profile is no basis for advice, or an empty string if it is usable.
  String lack(MeasuredDemand.@Nullable Profile profile) {
    if (profile == null) {
      return "too little data: it was not measured in this range";
    }
    return profile.measured().compareTo(minHistory) >= 0
        ? ""
        : "too little data: %s of the %s that advice needs"
            .formatted(
                GoDuration.format(profile.measured().toNanos()),
                GoDuration.format(minHistory.toNanos()));
  }

  static double days(MeasuredDemand.Profile profile) {
    return rounded(
        (double) profile.measured().toSeconds() / (double) Duration.ofDays(1).toSeconds());
  }

  static double rounded(double value) {
    return BigDecimal.valueOf(value).round(DIGITS).doubleValue();
  }
}
