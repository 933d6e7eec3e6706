package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.ExperimentReader;
import dev.skein.chaos.experiment.TimeFormat;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.chaos.probe.CommandProbe;
import dev.skein.chaos.probe.PortProbe;
import dev.skein.chaos.probe.UrlProbe;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.snakeyaml.engine.v2.api.Dump;
import org.snakeyaml.engine.v2.api.DumpSettings;
import org.snakeyaml.engine.v2.common.FlowStyle;

/// Writes a drill's plan as the file of an experiment. Pure.
public final class PlanFile {

  /// An experiment has fixed times, so each step is followed by this time for the recovery.
  private static final Duration RECOVERY = Duration.ofSeconds(20);

  private static final Dump FLOW =
      new Dump(
          DumpSettings.builder().setDefaultFlowStyle(FlowStyle.FLOW).setSplitLines(false).build());

  private PlanFile() {}

  /// The file's text.
  ///
  /// @param probes derived ones, which have neither headers nor bodies
  public static String of(
      String stack, DrillPlan plan, List<AppProbe> probes, Optional<Duration> outageMax) {
    var text = new StringBuilder();
    text.append(
        "# A drill awaits the recovery after each fault, and an experiment has fixed times.\n");
    text.append("apiVersion: chaos/v1\n");
    text.append("title: ").append(FLOW.dumpToString("Drill of " + stack));
    text.append(
        "# Probes send 10 requests a second. For a slow application, set workload.visitors.\n");
    text.append("workload: {clients: 1, rate: 2/s, services: 0}\n");
    text.append("steadyState:\n");
    probes.stream()
        .<AppProbe>flatMap(probe ->
            probe instanceof CommandProbe command ? command.members().stream() : Stream.of(probe))
        .forEach(probe -> text.append("  - ").append(FLOW.dumpToString(fields(probe))));
    text.append("method:\n");
    var at = Duration.ZERO;
    for (var step : plan.steps()) {
      var lasts = step.fault().isHeld() ? DrillFault.HOLD : step.fault().lasts();
      var fields = new LinkedHashMap<String, Object>();
      fields.put("at", TimeFormat.of(at));
      fields.put("fault", step.fault().fault().name());
      fields.put("target", step.node().isEmpty() ? step.target().word() : step.node());
      if (lasts.isPositive()) {
        fields.put("for", TimeFormat.of(lasts));
      }
      if (step.number() == ExperimentReader.STEPS_MAX + 1) {
        text.append("  # An experiment has at most %d steps.\n".formatted(step.number() - 1));
      }
      text.append(step.number() > ExperimentReader.STEPS_MAX ? "  # - " : "  - ");
      text.append(FLOW.dumpToString(fields));
      at = at.plus(lasts).plus(RECOVERY);
    }
    var outage = outageMax.map(limit -> ", outage<" + TimeFormat.of(limit)).orElse("");
    return text.append("verify: [converged").append(outage).append("]\n").toString();
  }

  private static Map<String, Object> fields(AppProbe probe) {
    var fields = new LinkedHashMap<String, Object>();
    switch (probe) {
      case UrlProbe url -> {
        fields.put("probe", "url");
        fields.put("url", url.url());
        fields.put("status", url.status());
        if (!url.verified()) {
          fields.put("insecure", true);
        }
      }
      case PortProbe port -> {
        fields.put("probe", "tcp");
        fields.put("port", port.port());
      }
      case CommandProbe command -> {
        fields.put("probe", "command");
        fields.put("service", command.service());
        fields.put("command", command.command());
      }
    }
    if (!probe.nodes().isEmpty()) {
      fields.put("nodes", probe.nodes());
    }
    return fields;
  }
}
