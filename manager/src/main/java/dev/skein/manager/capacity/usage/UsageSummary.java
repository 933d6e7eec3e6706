package dev.skein.manager.capacity.usage;

import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.proto.v1.Amounts;
import java.util.Map;

/// A summary of a range of the usage history for the current services and nodes.
///
/// @param figures by id, for one replica of a service and for a whole node
public record UsageSummary(MeasuredDemand demand, Map<String, Figures> figures) {
  /// The typical and peak usage. A rate that was never measured is -1.
  ///
  /// @param typical the average
  /// @param peak the highest average of 10 seconds
  /// @param usualCpus of a replica: the 90th percentile of the steps' averages
  public record Figures(Amounts typical, Amounts peak, double usualCpus) {}
}
