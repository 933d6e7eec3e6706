package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.TestLab;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/// Each fault does what `skein chaos explain` says, for containers and tunnels too. `SKEIN_CASES`
/// selects cases by a regular expression, such as `encrypted network: partition`.
@NeedsRoot
@ReleaseOnly(
    cheaper = {"FaultChecksTest", "PacketFilterTest"},
    gateRows = "cut off a worker")
class FaultEffectStoryTest {
  private static final Predicate<String> CASES =
      Pattern.compile(System.getenv().getOrDefault("SKEIN_CASES", "")).asPredicate();

  private @Nullable FaultScene scene;
  private String sceneName = "";

  @TestFactory
  List<DynamicTest> eachFaultHasItsEffect() {
    var cases = new ArrayList<DynamicTest>();
    for (var mode : List.of("plain", "encrypted")) {
      FaultChecks.IN_SCENE.forEach((subject, checks) -> {
        var group = mode + " " + subject;
        for (var check : checks) {
          cases.add(dynamicTest(group + ": " + check.fault(), () -> run(group, check)));
        }
      });
    }
    cases.add(dynamicTest("managers", this::aManagerLeadsOrHasItsLogDamaged));
    cases.removeIf(each -> !CASES.test(each.getDisplayName()));
    assertThat(cases).as("the cases that SKEIN_CASES selects").isNotEmpty();
    return cases;
  }

  private void run(String group, FaultChecks.Check check) throws Exception {
    var current = scene;
    if (current == null || !sceneName.equals(group)) {
      removeScene();
      current = new FaultScene();
      scene = current;
      sceneName = group;
      current.deploy(group.startsWith("encrypted"));
    }
    try {
      current.awaitWhole();
      check.body().run(current);
      current.awaitWhole();
    } catch (Exception | AssertionError e) {
      throw new AssertionError("%s: %s: %s".formatted(group, check.fault(), e.getMessage()), e);
    }
  }

  @AfterEach
  void removeScene() throws IOException {
    var old = scene;
    scene = null;
    if (old != null) {
      old.close();
    }
  }

  private void aManagerLeadsOrHasItsLogDamaged() throws Exception {
    removeScene();
    try (var lab = TestLab.create(Launcher.script(), TestLab.Plan.of(3, 0))) {
      var next = lab.followers(Await.SOON).getFirst();
      FaultScene.during(
          lab, "lead", next, Map.of(), () -> assertThat(lab.leader(Await.SOON)).isEqualTo(next));
      for (var fault : FaultChecks.LOG_DAMAGE) {
        var node = lab.followers(Await.SOON).getFirst();
        FaultScene.during(
            lab,
            fault,
            node,
            Map.of(),
            () -> {
              var log = Path.of(Files.readString(node.beside("kept.path")));
              assertThat(Files.mismatch(log, node.beside("kept"))).as(fault).isNotNegative();
            });
        lab.await(ClusterCondition.ready(), Await.SOON);
      }
    }
  }
}
