package dev.skein.cli.compose.export;

import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.model.service.Defaults;

/// Writes the parts of a service's `deploy` that have no row in [ServiceOptions], and its platform.
final class DeployFields {

  private DeployFields() {}

  static YamlMapping mode(UnreadFields mode) {
    var deploy = new YamlMapping();
    if (mode.has("ReplicatedJob")) {
      // A file has one number for both.
      var job = mode.at("ReplicatedJob");
      job.without("MaxConcurrent", job.peek("TotalCompletions"))
          .without("TotalCompletions", Defaults.REPLICAS);
      return deploy.put("mode", "replicated-job").optional("replicas", job, "TotalCompletions");
    }
    return deploy
        .put("mode", mode.has("Global") ? "global" : mode.has("GlobalJob") ? "global-job" : "")
        .optional(
            "replicas", mode.at("Replicated").without("Replicas", Defaults.REPLICAS), "Replicas");
  }

  /// Several platforms are those of the image, which a deployment looks up again.
  static String platform(UnreadFields placement) {
    var platforms = placement.each("Platforms");
    placement.take("Platforms");
    if (platforms.size() != 1) {
      return "";
    }
    var only = platforms.getFirst();
    return (only.text("OS") + "/" + only.text("Architecture")).replaceFirst("/$", "");
  }
}
