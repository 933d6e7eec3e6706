package dev.skein.cli.compose.export;

import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;

/// Writes the parts of a container's spec that have no Compose key in [ServiceOptions].
final class ContainerFields {

  private ContainerFields() {}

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
