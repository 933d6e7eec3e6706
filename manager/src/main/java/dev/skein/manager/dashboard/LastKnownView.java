package dev.skein.manager.dashboard;

import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.LastKnown;
import dev.skein.proto.v1.NodeRow;
import dev.skein.proto.v1.ViewQuery;
import java.util.Comparator;

/// Builds the one view that needs no leader.
final class LastKnownView {
  private static final int ROWS_MAX = 200;

  private LastKnownView() {}

  static LastKnown of(ViewContext context) throws Rejection {
    var nodes =
        context.state.nodes().values().stream()
            .map(new NodeViews(context)::row)
            .sorted(
                Comparator.comparing((NodeRow row) -> row.getRole().equals("worker"))
                    .thenComparing(NodeRow::getName, ViewText::compare));
    var worst = ViewQuery.newBuilder().setSort("condition").setLimit(ROWS_MAX).build();
    var services = new ServiceViews(context).list(worst);
    return LastKnown.newBuilder()
        .addAllProblems(context.problems().stream().limit(ROWS_MAX).toList())
        .addAllNodes(nodes.limit(ROWS_MAX).toList())
        .setNodeCount(context.state.nodes().size())
        .addAllServices(services.getRowsList())
        .setServiceCount(services.getTotal())
        .build();
  }
}
