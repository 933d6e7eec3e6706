package dev.skein.system.story;

import static java.util.Objects.requireNonNull;

import dev.skein.system.docs.Checkout;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/// Runs the scripts of `examples/ci/gitlab.yml` as a runner does. The caller chooses the jobs.
final class GitLabRun {
  /// The variables of all jobs.
  final Map<String, String> environment = new HashMap<>();

  private final Map<?, ?> pipeline;
  private final Path checkout;

  GitLabRun(String branch, Path checkout) throws IOException {
    var text = Files.readString(Checkout.root().resolve("examples/ci/gitlab.yml"));
    this.pipeline = (Map<?, ?>) new Load(LoadSettings.builder().build()).loadFromString(text);
    this.checkout = checkout;
    section("variables").forEach((name, value) -> environment.put((String) name, (String) value));
    environment.put("CI_COMMIT_BRANCH", branch);
    environment.put("CI_COMMIT_REF_SLUG", slug(branch));
  }

  /// As GitLab's list of predefined variables defines it.
  private static String slug(String branch) {
    var slug = branch.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]", "-");
    return slug.substring(0, Math.min(63, slug.length())).replaceAll("^-+|-+$", "");
  }

  /// Runs a job's `before_script` and `script` in one shell.
  Outcome run(String job) throws IOException, InterruptedException {
    var script = new StringBuilder();
    for (var lines : List.of(lines("default", "before_script"), lines(job, "script"))) {
      lines.forEach(line -> script.append((String) line).append('\n'));
    }
    return Command.run(
        List.of("env", "-C", checkout.toString(), "bash", "-eo", "pipefail", "-c", script + ""),
        environment);
  }

  private List<?> lines(String section, String key) {
    return (List<?>) requireNonNull(section(section).get(key), key);
  }

  private Map<?, ?> section(String name) {
    return (Map<?, ?>) requireNonNull(pipeline.get(name), name);
  }
}
