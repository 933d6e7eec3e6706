package dev.skein.cli.command.capacity;

import static dev.skein.cli.command.capacity.CapacityCells.NONE;

import dev.skein.cli.format.Csv;
import dev.skein.cli.format.Table;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.Amounts;
import dev.skein.proto.v1.NodeCapacity;
import dev.skein.proto.v1.ServiceCapacity;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/// A report of capacity, for people and for spreadsheets.
final class CapacityTables {
  private CapacityTables() {}

  static String services(List<ServiceCapacity> services) {
    var lines = new ArrayList<String>();
    lines.add(
        "SERVICE\tHISTORY\tCPUS\tMEMORY\tDISK/S\tNETWORK/S\tBOTTLENECK\tRESERVED\tRECOMMENDED");
    var notes = new StringBuilder();
    for (var row : services) {
      Function<Function<Amounts, String>, String> pair =
          cell -> pair(row.hasTypical(), row.getTypical(), row.getPeak(), cell);
      lines.add(
          CapacityCells.line(
              row.getName(),
              CapacityCells.history(row.getDays()),
              pair.apply(used -> CapacityCells.number(used.getCpus())),
              pair.apply(used -> CapacityCells.bytes(used.getMemoryBytes())),
              pair.apply(used -> CapacityCells.bytes(used.getDiskBytes())),
              pair.apply(used -> CapacityCells.bytes(used.getNetworkBytes())),
              row.getBottleneck().isEmpty()
                  ? NONE
                  : row.getBottleneck() + " " + CapacityCells.percent(row.getBottleneckShare()),
              CapacityCells.resources(row.getReserved()),
              CapacityCells.resources(row.getRecommended())));
      note(notes, row.getName(), row.getRemark());
    }
    return Table.align(lines) + notes;
  }

  static String nodes(List<NodeCapacity> nodes) {
    var lines =
        new ArrayList<>(List.of("NODE\tHISTORY\tSIZE\tCPU USED\tMEMORY USED\tDISK/S\tNETWORK/S"));
    var notes = new StringBuilder();
    for (var row : nodes) {
      Function<Function<Amounts, String>, String> pair =
          cell -> pair(row.hasTypical(), row.getTypical(), row.getPeak(), cell);
      lines.add(
          CapacityCells.line(
              row.getName(),
              CapacityCells.history(row.getDays()),
              CapacityCells.resources(row.getSize()),
              pair.apply(used -> CapacityCells.cpuShare(used, row.getSize())),
              pair.apply(used -> CapacityCells.memoryShare(used, row.getSize())),
              pair.apply(used -> CapacityCells.bytes(used.getDiskBytes())),
              pair.apply(used -> CapacityCells.bytes(used.getNetworkBytes()))));
      note(notes, row.getName(), row.hasAsMachine() ? asMachine(row) : row.getRemark());
    }
    return Table.align(lines) + notes;
  }

  private static String asMachine(NodeCapacity row) {
    return "as a virtual machine it needs %s, which fits on %s"
        .formatted(
            CapacityCells.resources(row.getAsMachine()),
            row.getFitsOnCount() == 0 ? "no node" : String.join(", ", row.getFitsOnList()));
  }

  private static String pair(
      boolean isMeasured, Amounts typical, Amounts peak, Function<Amounts, String> cell) {
    return isMeasured && !cell.apply(peak).equals(NONE)
        ? cell.apply(typical) + " / " + cell.apply(peak)
        : NONE;
  }

  private static void note(StringBuilder notes, String name, String text) {
    if (!text.isEmpty()) {
      notes.append(UserText.oneLine(name + ": " + text)).append('\n');
    }
  }

  static String servicesCsv(List<ServiceCapacity> services) {
    var csv =
        new Csv<ServiceCapacity>()
            .text("service", ServiceCapacity::getName)
            .number("replicas", ServiceCapacity::getReplicas)
            .number("days", ServiceCapacity::getDays);
    CapacityCells.amounts(csv, "typical", ServiceCapacity::hasTypical, ServiceCapacity::getTypical);
    CapacityCells.amounts(csv, "peak", ServiceCapacity::hasPeak, ServiceCapacity::getPeak);
    csv.text("bottleneck", ServiceCapacity::getBottleneck)
        .number("bottleneck_share", row -> row.hasTypical() ? row.getBottleneckShare() : -1);
    CapacityCells.resources(csv, "reserved", _ -> true, ServiceCapacity::getReserved);
    CapacityCells.resources(
        csv, "recommended", ServiceCapacity::hasRecommended, ServiceCapacity::getRecommended);
    return csv.text("remark", ServiceCapacity::getRemark).render(services);
  }

  static String nodesCsv(List<NodeCapacity> nodes) {
    var csv =
        new Csv<NodeCapacity>()
            .text("node", NodeCapacity::getName)
            .number("days", NodeCapacity::getDays);
    CapacityCells.resources(csv, "size", _ -> true, NodeCapacity::getSize);
    CapacityCells.amounts(csv, "typical", NodeCapacity::hasTypical, NodeCapacity::getTypical);
    CapacityCells.amounts(csv, "peak", NodeCapacity::hasPeak, NodeCapacity::getPeak);
    CapacityCells.resources(
        csv, "as_machine", NodeCapacity::hasAsMachine, NodeCapacity::getAsMachine);
    return csv.text("fits_on", row -> String.join(" ", row.getFitsOnList()))
        .text("remark", NodeCapacity::getRemark)
        .render(nodes);
  }
}
