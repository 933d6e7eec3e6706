package dev.skein.cli.compose.export;

import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.option.ContainerOptionTypes;

/// Writes the parts of a container's spec that have no Compose key in [ServiceOptions].
final class ContainerFields {

  private ContainerFields() {}

  /// A step of `pre_start`: how its job differs from the service.
  static YamlMapping step(UnreadFields job, UnreadFields service) {
    var container = job.at("TaskTemplate").at("ContainerSpec");
    var usual = service.copy().at("TaskTemplate").at("ContainerSpec");
    var variables = container.texts("Env");
    usual.texts("Env").forEach(variables::remove);
    if (container.peek("Image").equals(usual.text("Image"))) {
      container.without("User", usual.text("User")).take("Image");
    }
    return new YamlMapping()
        .put("image", container.take("Image"))
        .put("command", container.take("Args"))
        .put("environment", ContainerOptionTypes.environment(variables))
        .put("user", container.take("User"))
        .put("working_dir", container.without("Dir", usual.text("Dir")).take("Dir"))
        .put("privileged", container.take("Privileged"))
        .put("per_replica", job.at("Mode").has("GlobalJob"));
  }

  /// The test of a health check.
  ///
  /// @param own the service's `x-skein`, which gets a test that Docker lacks
  static YamlMapping healthTest(UnreadFields check, YamlMapping own) {
    var block = new YamlMapping();
    var test = check.texts("Test");
    switch (test.isEmpty() ? "" : test.getFirst()) {
      case "NONE" -> block.put("disable", true);
      case "HTTP" ->
          own.put("health_http", String.join("", test.subList(1, test.size()).reversed()));
      case "TCP" -> own.put("health_tcp", test.getLast());
      default -> block.put("test", test);
    }
    return block;
  }
}
