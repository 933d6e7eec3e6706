package dev.skein.cli.command.doctor;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.cli.format.Listing;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/// The findings of `skein doctor` and `skein network doctor`, for printing.
final class Findings {
  static final String FAILED = "FAILED";
  static final String WARNING = "WARNING";
  static final String SKIPPED = "skipped";
  static final String OK = "ok";

  private record Finding(String node, String check, String result, String detail) {}

  private final List<Finding> all = new ArrayList<>();

  /// Adds the findings of a daemon. An unknown severity counts as a failure.
  void add(JsonArray findings) {
    for (JsonElement each : findings) {
      String result =
          switch (Json.text(each, "Severity")) {
            case "warning" -> WARNING;
            case "skipped" -> SKIPPED;
            default -> Json.flag(each, "Passed") ? OK : FAILED;
          };
      add(Json.text(each, "Node"), Json.text(each, "Check"), result, Json.text(each, "Detail"));
    }
  }

  void add(String node, String check, String result, String detail) {
    all.add(new Finding(node, check, result, detail));
  }

  long count(String result) {
    return all.stream().filter(each -> each.result().equals(result)).count();
  }

  /// One row for each finding.
  ///
  /// @param columns the template of the default table
  String render(String columns, @Nullable String format) {
    Listing listing = new Listing(columns, "Check").fields("Node", "Check", "Result", "Detail");
    for (Finding each : all) {
      JsonObject row = new JsonObject();
      row.addProperty("Node", each.node());
      row.addProperty("Check", each.check());
      row.addProperty("Result", each.result());
      row.addProperty("Detail", each.detail());
      listing.add(row);
    }
    return listing.render(format, false);
  }

  /// What did not pass, the worst first, and the totals. Nodes with the same finding share it.
  String summary() {
    StringBuilder text = new StringBuilder();
    for (String result : List.of(FAILED, WARNING, SKIPPED)) {
      Map<Finding, StringJoiner> nodes = new LinkedHashMap<>();
      for (Finding each : all) {
        if (each.result().equals(result)) {
          nodes
              .computeIfAbsent(
                  new Finding("", each.check(), result, each.detail()), _ -> new StringJoiner(", "))
              .add(each.node());
        }
      }
      nodes.forEach(
          (each, names) ->
              text.append("%-8s %s: %s\n".formatted(result, names, each.check()))
                  .append(each.detail().indent(9)));
    }
    return text
        + "%d ok, %d failed, %d with a warning, %d skipped\n"
            .formatted(count(OK), count(FAILED), count(WARNING), count(SKIPPED));
  }
}
