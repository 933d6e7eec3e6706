package dev.skein.system.story;

import static java.util.Objects.requireNonNull;

import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/// Runs the scripts of a workflow in `examples/ci` as a runner does. The caller chooses the steps.
final class WorkflowRun {
  /// The variables of all steps.
  final Map<String, String> environment = new HashMap<>();

  private final Map<?, ?> workflow;
  private final Map<String, String> expressions;
  private final Path checkout;
  private final Path temporary;

  /// @param expressions the values of expressions such as `secrets.NAME`
  WorkflowRun(String file, Map<String, String> expressions, Path checkout, Path scratch)
      throws IOException {
    var text = Files.readString(Launcher.script().resolveSibling("examples/ci").resolve(file));
    this.workflow = (Map<?, ?>) new Load(LoadSettings.builder().build()).loadFromString(text);
    this.expressions = expressions;
    this.checkout = checkout;
    temporary = Files.createTempDirectory(scratch, "runner");
    environment.put("PATH", System.getenv("PATH"));
    environment.put("RUNNER_TEMP", temporary.toString());
    environment.putAll(variables(workflow));
  }

  List<? extends Map<?, ?>> steps() {
    var job = (Map<?, ?>) ((Map<?, ?>) workflow.get("jobs")).get("deploy");
    return ((List<?>) job.get("steps")).stream().map(step -> (Map<?, ?>) step).toList();
  }

  private Map<String, String> variables(Map<?, ?> owner) {
    var values = new HashMap<String, String>();
    if (owner.get("env") instanceof Map<?, ?> declared) {
      declared.forEach((name, value) -> values.put((String) name, evaluated((String) value)));
    }
    return values;
  }

  private String evaluated(String value) {
    return value.startsWith("${{ ")
        ? requireNonNull(expressions.get(value.substring(4, value.length() - 3)), value)
        : value;
  }

  Outcome run(String name) throws IOException, InterruptedException {
    var step = steps().stream().filter(it -> name.equals(it.get("name"))).findAny().orElseThrow();
    var script = Files.writeString(temporary.resolve("step.sh"), (String) step.get("run"));
    var paths = Files.writeString(temporary.resolve("paths"), "");
    var exports = Files.writeString(temporary.resolve("exports"), "");
    var all = new HashMap<>(environment);
    all.putAll(variables(step));
    all.put("GITHUB_PATH", paths.toString());
    all.put("GITHUB_ENV", exports.toString());
    var line = List.of("env", "-C", checkout + "", "bash", "-eo", "pipefail", script + "");
    var outcome = Command.run(line, all);
    Files.readAllLines(paths).forEach(it -> environment.merge("PATH", it, (a, b) -> b + ":" + a));
    Files.readAllLines(exports).stream()
        .map(it -> it.split("=", 2))
        .forEach(pair -> environment.put(pair[0], pair[1]));
    return outcome;
  }
}
