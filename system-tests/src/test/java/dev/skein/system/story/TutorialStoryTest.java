package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.docs.Checkout;
import dev.skein.system.docs.Transcript;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.ReleaseOnly;
import java.time.Duration;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// A reader follows docs/start/tutorial.md, and sees what the page shows. Needs root.
@NeedsRoot
@ReleaseOnly(cheaper = {"RecoveryStoryTest", "VolumeStoryTest", "BackupStoryTest"})
class TutorialStoryTest {

  /// The only commands on nodes that are not run. `dist/test` installs and purges the package, and
  /// `dist/ssh-test` runs the laptop's commands.
  private static final Set<String> NOT_RUN =
      Set.of("apt update && apt install ./skein_*.deb", "apt purge skein");

  /// The commands that the page tells its reader to repeat. All others must work at once.
  private static final Pattern REPEATED =
      Pattern.compile("(curl|skein \\w+ (ls|ps|logs|explain)|skein volume rm)\\b.*");

  private static final Pattern TOKEN = Pattern.compile("SWMTKN-1-\\S+");
  private static final Duration PATIENCE = Duration.ofMinutes(4);
  private static final int ANSWER_LOST = 124;

  private TutorialMachines machines;
  private String token = "";

  @BeforeEach
  void start() throws Exception {
    machines = new TutorialMachines();
    machines.start();
  }

  @AfterEach
  void stop() {
    if (machines != null) {
      machines.remove();
    }
  }

  @Test
  void everyCommandPrintsWhatThePageShows() throws Exception {
    var steps = Transcript.read(Checkout.root().resolve("docs/start/tutorial.md"));
    assertThat(steps).isNotEmpty();
    for (var step : steps) {
      try {
        follow(step);
      } catch (AssertionError e) {
        System.err.println(machines.logs());
        throw new AssertionError("docs/start/tutorial.md, " + step + "\n" + e.getMessage(), e);
      }
    }
  }

  private void follow(Transcript step) throws Exception {
    if (NOT_RUN.contains(step.command()) || step.machine().equals("laptop")) {
      return;
    }
    if (REPEATED.matcher(step.command()).matches()) {
      Await.until("it prints what the page shows", PATIENCE, () -> compare(step, type(step)));
      return;
    }
    var outcome = type(step);
    if (outcome.code() == ANSWER_LOST && step.command().startsWith("skein node promote")) {
      // On a busy machine a new manager may cause an election. A second try prints other words.
      Await.until("the nodes are promoted", PATIENCE, () -> type(step).ok());
      return;
    }
    compare(step, outcome);
    var printed = TOKEN.matcher(outcome.out());
    if (printed.find()) {
      token = printed.group();
      // By default a node that is starved for three seconds would lose its tasks.
      machines.run(step.machine(), "skein swarm update --dispatcher-heartbeat 20s").ok();
    }
  }

  private Outcome type(Transcript step) throws Exception {
    return machines.run(step.machine(), step.command().replace("SWMTKN-1-…", token));
  }

  private static void compare(Transcript step, Outcome outcome) {
    assertThat(step.shows(outcome.ok().out()))
        .withFailMessage(
            "the page shows:%n%s%nbut it printed:%n%s",
            String.join("\n", step.shown()), outcome.out())
        .isTrue();
  }
}
