package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The parts of the workflows in `examples/ci` that need no cluster.
final class WorkflowRecipesTest {
  @TempDir Path checkout;
  @TempDir Path scratch;

  private WorkflowRun on(String file, String ref) throws Exception {
    var archive = Files.writeString(scratch.resolve("client"), "another file");
    var expressions =
        Map.of(
            "github.event.ref",
            ref,
            "secrets.SKEIN_PRODUCTION_TOKEN",
            "",
            "secrets.SKEIN_CLIENT_URL",
            archive.toUri().toString(),
            "vars.SKEIN_CLIENT_SHA256",
            "0".repeat(64));
    return new WorkflowRun(file, expressions, checkout, scratch);
  }

  private String stackOf(String ref) throws Exception {
    var run = on("github.yml", ref);
    run.run("Name the preview").ok();
    return run.environment.get("PREVIEW_STACK");
  }

  @Test
  void bothWorkflowsHaveTheSameStepsAndNoScriptHasAnExpression() throws Exception {
    var steps = on("github.yml", "").steps();
    assertThat(on("forgejo.yml", "").steps()).isEqualTo(steps).hasSize(6);
    assertThat(steps).noneMatch(step -> String.valueOf(step.get("run")).contains("${{"));
  }

  @Test
  void everyBranchGetsAValidNameOfItsOwn() throws Exception {
    var names = new HashSet<String>();
    for (var branch :
        List.of(
            "fix/cart",
            "fix-cart",
            "Fix_Cart",
            "-n",
            "___",
            "größe",
            "%s",
            "$(touch${IFS}ran)",
            "a\";touch${IFS}ran;\"`touch${IFS}ran`",
            "x".repeat(250) + "1",
            "x".repeat(250) + "2")) {
      var name = stackOf("refs/heads/" + branch);
      assertThat(name).matches("pr(-[a-z0-9]+)+").hasSizeLessThanOrEqualTo(32).isNotIn(names);
      assertThat(stackOf(branch)).as("as a deletion names the branch").isEqualTo(name);
      names.add(name);
    }
    assertThat(checkout).isEmptyDirectory();
  }

  @Test
  void aBranchThatIsMainInAnotherCaseIsNotDeployedToProduction() throws Exception {
    assertThat(on("github.yml", "refs/heads/MAIN").run("Deploy to production").failed().err())
        .contains("Only main");
  }

  @Test
  @Tag("programs")
  void aClientWithAnotherDigestIsNotInstalled() throws Exception {
    assertThat(on("github.yml", "").run("Install the client").failed().out()).contains("FAILED");
  }
}
