package dev.skein.manager.route.query;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.ProblemRecords;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Task;
import dev.skein.state.ChangeSets;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RouteErrorsTest {
  private final World world = new World();
  private final RouteAnswerCounter counter = new RouteAnswerCounter(world::now);
  private List<Problem> problems = List.of();

  @BeforeEach
  void aServiceWithARoute() {
    var cluster = Cluster.newBuilder().setId("cluster").setFeatureLevel(FeatureLevels.PROGRAM);
    world.change(ChangeSets.create(cluster.build()));
    for (var name : List.of("a", "b")) {
      world.node(
          name,
          node -> {
            node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
            return node;
          });
    }
    world.create(World.replicated("web", 1).addRoutes(RouteText.parse("shop.test:80,tls=off")));
    world.work();
    counter.begin();
  }

  private NodeStats.Builder report(int answers, int errors) {
    var stats = NodeStats.newBuilder();
    var route = stats.addRoutesBuilder().setServiceId(world.service("web").getId());
    route.setHost("shop.test").setAnswers(answers).setErrors(errors);
    return stats;
  }

  /// Reports the same counts again and again, and stores the list as the leader does.
  private void visit(int times, int pauseSeconds, int answers, int errors) {
    for (var i = 0; i < times; i++) {
      world.pass(ofSeconds(pauseSeconds));
      counter.add(report(answers, errors).build());
      var seen =
          new Observation(
              world.state(), Map.of(), List.of(), counter.current(), Map::of, world.now());
      problems = ProblemFinder.after(problems, seen, List.of());
      var change = ProblemRecords.change(world.state(), problems, world.now());
      if (change != null) {
        world.change(change);
      }
    }
  }

  @Test
  void aQuietSiteThatAlwaysFailsIsNoticedAtItsThirdRequest() {
    visit(2, 20, 1, 1);
    assertThat(problems).isEmpty();
    visit(1, 20, 1, 1);
    assertThat(problems).map(Problem::getId).containsExactly("route-errors/shop.test");
    assertThat(problems.getFirst().getCondition()).isEqualTo(Condition.CONDITION_FAILING);
    assertThat(problems.getFirst().getCause()).contains("3 of its latest 3 requests");
    visit(16, 20, 0, 0);
    assertThat(problems).as("without requests").isEmpty();
  }

  @Test
  void neitherOneBurstNorASmallShareIsAProblem() {
    visit(2, 2, 50, 50);
    visit(10, 10, 0, 0);
    assertThat(problems).isEmpty();
    visit(60, 2, 100, 20);
    assertThat(problems).isEmpty();
  }

  @Test
  void theProblemEndsAtALowerShareThanItBegins() {
    visit(30, 2, 100, 30);
    assertThat(problems).map(Problem::getCondition).containsExactly(Condition.CONDITION_DEGRADED);
    visit(60, 2, 100, 15);
    assertThat(problems).hasSize(1);
    visit(30, 2, 100, 5);
    assertThat(problems).isEmpty();
  }

  @Test
  void aNewLeaderKeepsTheProblemUntilItKnowsBetter() {
    visit(6, 20, 1, 1);
    counter.begin();
    visit(1, 20, 0, 0);
    assertThat(problems).hasSize(1);
    visit(1, 20, 1, 1);
    assertThat(problems).hasSize(1);
    visit(1, 2, 30, 0);
    assertThat(problems).isEmpty();
  }

  @Test
  void aServiceThatWasScaledToZeroHasNoProblem() {
    world.scale("web", 0).work();
    visit(6, 20, 1, 1);
    assertThat(problems).isEmpty();
  }

  /// Returns the route's problems while both nodes eject these tasks.
  private List<Problem> ejecting(String... taskIds) {
    var report = report(0, 0);
    report.getRoutesBuilder(0).addAllEjectedTaskIds(List.of(taskIds));
    var stats = Map.of("a", report.build(), "b", report.build());
    return RouteProblems.of(
        new Observation(world.state(), stats, List.of(), counter.current(), Map::of, world.now()));
  }

  @Test
  void anEjectedReplicaIsAProblemAlthoughFewRequestsFail() {
    world.scale("web", 3).work();
    visit(30, 2, 100, 1);
    var task = world.slot("web", 2);

    var found = ejecting(task.getId());

    assertThat(found).map(Problem::getId).containsExactly("route-errors/shop.test");
    assertThat(found.getFirst().getCondition()).isEqualTo(Condition.CONDITION_DEGRADED);
    assertThat(found.getFirst().getText())
        .containsOnlyOnce("web.2 on node " + task.getNodeId())
        .doesNotContain("canary");
    var scope = ReadScope.all(world.state());
    var explained = ServiceExplanation.shown(scope, world.service("web"), found, world.now());
    assertThat(explained.getSentences(0)).contains("has a problem");
    assertThat(explained.getSentencesList()).contains(found.getFirst().getText());
    assertThat(ejecting()).isEmpty();
  }

  @Test
  void anEjectedReplicaDoesNotHideThatMostRequestsFail() {
    visit(6, 20, 1, 1);

    var problem = ejecting(world.slot("web", 1).getId()).getFirst();

    assertThat(problem.getCondition()).isEqualTo(Condition.CONDITION_FAILING);
    assertThat(problem.getCause()).contains("web.1", "6 of its latest 6 requests");
  }

  @Test
  void onlyRunningReplicasOfTheRoutesServiceAreNamed() {
    world.create(World.replicated("other", 1)).scale("web", 2).work();
    var replaced = world.slot("web", 1);
    world.fail(replaced).passWorking(ofSeconds(10));

    assertThat(ejecting(replaced.getId(), world.slot("other", 1).getId(), "unknown")).isEmpty();
  }

  @Test
  void onlyAnEjectedCanaryWarnsAgainstPromotion() {
    world.scale("web", 2).work();
    world.update(
        "web", spec -> spec.setUpdateConfig(spec.getUpdateConfig().toBuilder().setCanary(1)));
    var old = world.running("web").stream().map(Task::getId).toList();
    world.newArgs("web", "broken").passWorking(ofSeconds(30));

    assertThat(world.running("web"))
        .filteredOn(task -> ejecting(task.getId()).getFirst().getRepair().contains("Don't promote"))
        .singleElement()
        .matches(task -> !old.contains(task.getId()));
  }

  private NodeStats failing(String cause, int ageSeconds) {
    var stats = report(0, 0);
    var failure = stats.getRoutesBuilder(0).addFailuresBuilder().setCause(cause).setStatus(502);
    failure.setCount(2).setDetail("aged " + ageSeconds).setAge(Times.proto(ofSeconds(ageSeconds)));
    return stats.build();
  }

  @Test
  void theNodesCausesAreJoinedAndTheLatestComesFirst() {
    var ofA = failing("closed", 30).toBuilder().mergeFrom(failing("reset", 20)).build();
    var stats = Map.of("a", ofA, "b", failing("closed", 10));
    var listing = new RouteListing(ReadScope.all(world.state()), stats, List.of(), world.now());
    var failures = listing.pages().getFirst().getRoutes(0).getFailuresList();
    assertThat(failures)
        .map(each -> each.getCount() + " " + each.getNode() + " " + each.getDetail())
        .containsExactly("4 b aged 10", "2 a aged 20");
    assertThat(Times.instant(failures.getFirst().getTime()))
        .isEqualTo(world.now().minusSeconds(10));
  }
}
