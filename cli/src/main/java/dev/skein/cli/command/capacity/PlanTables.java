package dev.skein.cli.command.capacity;

import dev.skein.cli.format.Csv;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Table;
import dev.skein.proto.v1.Consolidation;
import dev.skein.proto.v1.PlannedMove;
import dev.skein.proto.v1.PlannedNode;
import java.util.ArrayList;
import java.util.List;

/// A plan of a consolidation, for people and for spreadsheets.
final class PlanTables {
  private PlanTables() {}

  static String all(Consolidation plan) {
    var lines = new ArrayList<>(List.of("NODE\tREPLICAS\tCPU\tMEMORY\tRESULT"));
    for (var node : plan.getNodesList()) {
      var size = node.getSize();
      lines.add(
          CapacityCells.line(
              node.getName(),
              node.getReplicasBefore() + " -> " + node.getReplicasAfter(),
              CapacityCells.cpuShare(node.getBefore(), size)
                  + " -> "
                  + CapacityCells.cpuShare(node.getAfter(), size),
              CapacityCells.memoryShare(node.getBefore(), size)
                  + " -> "
                  + CapacityCells.memoryShare(node.getAfter(), size),
              result(node) + (node.getReason().isEmpty() ? "" : ": " + node.getReason())));
    }
    return "Before and after, at each node's busiest time, from %s of data:\n%s\n%s%s"
        .formatted(
            CapacityCells.history(plan.getDays()),
            Table.align(lines),
            plan.getMovesCount() == 0 ? "" : moves(plan) + "\n",
            summary(plan));
  }

  private static String result(PlannedNode node) {
    return node.getEmptied() ? "emptied" : "stays";
  }

  static String moves(Consolidation plan) {
    var lines = new ArrayList<>(List.of("REPLICA\tFROM\tTO\tDATA\tVOLUMES"));
    for (var move : plan.getMovesList()) {
      boolean hasData = move.getMove().getVolumesCount() > 0;
      String data = move.getVolumeBytes() < 0 ? "unknown" : HumanUnits.bytes(move.getVolumeBytes());
      lines.add(
          CapacityCells.line(
              move.getReplica(),
              move.getFrom(),
              move.getTo(),
              hasData ? data : CapacityCells.NONE,
              hasData ? volumes(move) : CapacityCells.NONE));
    }
    return Table.align(lines);
  }

  private static String volumes(PlannedMove move) {
    return String.join(" ", move.getMove().getVolumesList());
  }

  private static String summary(Consolidation plan) {
    long emptied = plan.getNodesList().stream().filter(PlannedNode::getEmptied).count();
    var lines = new ArrayList<String>();
    lines.add("Nodes to switch off:\t" + emptied + " of " + plan.getNodesCount());
    long live = plan.getMovesList().stream().filter(move -> move.getMove().getLive()).count();
    lines.add(
        "Replicas to move:\t"
            + plan.getMovesCount()
            + (live == 0 ? "" : ", " + live + " of them live"));
    if (plan.getMovesList().stream().anyMatch(move -> move.getMove().getVolumesCount() > 0)) {
      boolean stops =
          plan.getMovesList().stream()
              .map(PlannedMove::getMove)
              .anyMatch(move -> move.getVolumesCount() > 0 && !move.getLive());
      boolean isKnown = plan.getMovesList().stream().allMatch(move -> move.getVolumeBytes() >= 0);
      lines.add(
          "Data to move:\t%s%s%s"
              .formatted(
                  isKnown ? "" : "at least ",
                  HumanUnits.bytes(Math.max(0, plan.getVolumeBytes())),
                  stops ? "; a replica stops for a moment when its volumes move" : ""));
    }
    if (plan.getWattsSaved() > 0) {
      lines.add("Power saved:\t" + Csv.plain(plan.getWattsSaved()) + " W");
    }
    if (plan.getCostSaved() > 0) {
      lines.add("Cost saved:\t" + Csv.plain(plan.getCostSaved()));
    }
    return Table.align(lines);
  }

  static String nodesCsv(Consolidation plan) {
    var csv = new Csv<PlannedNode>().text("node", PlannedNode::getName);
    CapacityCells.resources(csv, "size", _ -> true, PlannedNode::getSize);
    return csv.number("before_replicas", PlannedNode::getReplicasBefore)
        .number("before_cpus", node -> node.getBefore().getCpus())
        .number("before_memory_bytes", node -> Math.rint(node.getBefore().getMemoryBytes()))
        .number("after_replicas", PlannedNode::getReplicasAfter)
        .number("after_cpus", node -> node.getAfter().getCpus())
        .number("after_memory_bytes", node -> Math.rint(node.getAfter().getMemoryBytes()))
        .text("result", PlanTables::result)
        .text("reason", PlannedNode::getReason)
        .render(plan.getNodesList());
  }

  static String movesCsv(Consolidation plan) {
    return new Csv<PlannedMove>()
        .text("replica", PlannedMove::getReplica)
        .text("from", PlannedMove::getFrom)
        .text("to", PlannedMove::getTo)
        .text("volumes", PlanTables::volumes)
        .number("volume_bytes", move -> (double) move.getVolumeBytes())
        .render(plan.getMovesList());
  }
}
