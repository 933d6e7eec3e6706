package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.system.docs.Checkout;
import dev.skein.system.docs.Transcript;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Runs the commands of a guide in a copy of the example of the same name, as a reader does.
final class GuideRun {
  private final String name;
  private final List<String> page;
  private final List<Transcript> steps;
  private final List<Transcript> notRun;
  private final List<String> differences = new ArrayList<>();
  private final Path project;
  private final Path variables;
  private final Namespace network;
  private final Map<String, String> environment;

  /// @param scratch an empty directory
  /// @param network where the commands run
  GuideRun(String name, Path scratch, Namespace network, Map<String, String> environment)
      throws IOException, InterruptedException {
    this.name = name;
    this.network = network;
    this.environment = environment;
    var file = Checkout.root().resolve("docs/guides/" + name + ".md");
    page = Files.readAllLines(file);
    steps = Transcript.read(file);
    notRun = new ArrayList<>(steps);
    project = scratch.resolve(name);
    variables = Files.createFile(scratch.resolve("variables"));
    var example = Checkout.root().resolve("examples").resolve(name);
    Command.run(List.of("cp", "-r", example.toString(), project.toString()), Map.of()).ok();
  }

  /// The commands below a heading.
  List<Transcript> section(String heading) {
    var found = steps.stream().filter(step -> headingOf(step).equals("## " + heading)).toList();
    assertThat(found).as("the commands of %s below \"%s\"", name, heading).isNotEmpty();
    return found;
  }

  private String headingOf(Transcript step) {
    return page.subList(0, step.line()).reversed().stream()
        .filter(line -> line.startsWith("## "))
        .findFirst()
        .orElse("");
  }

  /// Runs the commands below a heading. Each must succeed, and print what the page shows.
  void follow(String heading) throws IOException, InterruptedException {
    for (var step : section(heading)) {
      follow(step);
    }
  }

  void follow(Transcript step) throws IOException, InterruptedException {
    var printed = run(step.command()).ok().out();
    if (!step.shows(printed)) {
      // A run takes minutes, so it continues, and reports all differences at its end.
      var shown = String.join("\n", step.shown());
      differences.add("%s%nshows:%n%s%nbut it printed:%n%s".formatted(step, shown, printed));
    }
    notRun.remove(step);
  }

  /// Runs a shell line in the project directory. Later lines see the variables that it sets.
  Outcome run(String line) throws IOException, InterruptedException {
    var script =
        "set -ao pipefail; . '%1$s'; trap \"export -p >'%1$s'\" EXIT\n%2$s"
            .formatted(variables, line);
    var command = network.command("env", "-C", project.toString(), "bash", "-c", script);
    var ended = Command.run(command, environment);
    var outcome = new Outcome(line, ended.code(), ended.out(), ended.err(), ended.millis());
    System.out.println("$ " + outcome);
    return outcome;
  }

  void assertEveryCommandRanAsShown() {
    assertThat(differences).as("the output of %s", name).isEmpty();
    assertThat(notRun).as("the commands of %s that no test ran", name).isEmpty();
  }
}
