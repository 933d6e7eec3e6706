package dev.skein.cli.command.doctor;

import dev.skein.cli.format.Listing;
import dev.skein.proto.v1.Diagnosis.Finding;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/// The findings of `skein doctor` and `skein network doctor`, for printing.
final class FindingsPrinter {
  static final String FAILED = "FAILED";
  static final String WARNING = "WARNING";
  static final String SKIPPED = "skipped";
  static final String OK = "ok";

  private record Row(String node, String check, String result, String detail) {}

  private final List<Row> all = new ArrayList<>();
  private int advisories;

  /// Adds the findings of a daemon. An unknown severity counts as a failure.
  void add(List<Finding> findings) {
    for (Finding each : findings) {
      add(each.getNode(), each.getCheck(), result(each), each.getDetail());
      advisories += each.getAdvisory() ? 1 : 0;
    }
  }

  static String result(Finding finding) {
    return switch (finding.getSeverity()) {
      case SEVERITY_WARNING -> WARNING;
      case SEVERITY_SKIPPED -> SKIPPED;
      case SEVERITY_UNSPECIFIED, UNRECOGNIZED -> finding.getPassed() ? OK : FAILED;
    };
  }

  /// Whether a warning fails a strict run.
  boolean warns() {
    return count(WARNING) > advisories;
  }

  void add(String node, String check, String result, String detail) {
    all.add(new Row(node, check, result, detail));
  }

  long count(String result) {
    return all.stream().filter(each -> each.result().equals(result)).count();
  }

  /// One row for each finding.
  ///
  /// @param columns the template of the default table
  String render(String columns, @Nullable String format) {
    return new Listing<Row>(columns, "Check")
        .field("Node", Row::node)
        .field("Check", Row::check)
        .field("Result", Row::result)
        .field("Detail", Row::detail)
        .addAll(all)
        .render(format, false);
  }

  /// The [#problems] and the totals.
  String summary() {
    return problems()
        + "%d ok, %d failed, %d with a warning, %d skipped\n"
            .formatted(count(OK), count(FAILED), count(WARNING), count(SKIPPED));
  }

  /// What did not pass, the worst first. Nodes with the same finding share it.
  String problems() {
    StringBuilder text = new StringBuilder();
    for (String result : List.of(FAILED, WARNING, SKIPPED)) {
      Map<Row, StringJoiner> nodes = new LinkedHashMap<>();
      for (Row each : all) {
        if (each.result().equals(result)) {
          nodes
              .computeIfAbsent(
                  new Row("", each.check(), result, each.detail()), _ -> new StringJoiner(", "))
              .add(each.node());
        }
      }
      nodes.forEach((each, names) ->
          text.append("%-8s %s: %s\n".formatted(result, names, each.check()))
              .append(each.detail().indent(9)));
    }
    return text.toString();
  }
}
