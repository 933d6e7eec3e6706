package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ServiceAdmission;
import dev.skein.manager.session.feed.AssignmentBuilder;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.StackSummary;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// A stored service keeps the defaults of the release that created it, and a stack has none.
class OldDefaultsTest extends StackWorld {
  @ParameterizedTest
  @ValueSource(ints = {0, 6, 7, 99})
  void theLevelInARequestIsIgnored(int level) throws Rejection {
    entry("web");
    file.setDefaultsLevel(level);
    deployed();
    assertThat(StackViews.stack(world.state(), "shop").getDefaultsLevel()).isZero();
  }

  @Test
  void everyStackIsListedWithTheCurrentDefaults() throws Rejection {
    entry("web");
    deployed();
    createByHand(spec("blog_web").putLabels(Stacks.LABEL, "blog"));
    var stack = StackViews.stack(world.state(), "shop").toBuilder().setDefaultsLevel(6);
    world.change(ChangeSets.update(Kinds.STACK, stack.build()));
    var cluster = world.state().clusterOrEmpty().toBuilder();
    cluster.setFormerDefaultsUntil(Times.timestamp(world.now()));
    world.change(ChangeSets.update(cluster.build()));

    var list = StackViews.list(ReadScope.all(world.state()));

    assertThat(list.getDefaultsLevel()).isEqualTo(7);
    assertThat(list.getStacksList()).map(StackSummary::getDefaultsLevel).containsExactly(7, 7);
  }

  @ParameterizedTest
  @EnumSource(names = {"RESTART_CONDITION_UNSPECIFIED", "RESTART_CONDITION_ANY"})
  void aPreviewShowsThatAServiceStopsRestarting(RestartCondition stored) throws Rejection {
    var policy = spec("web").getTaskTemplateBuilder().getRestartPolicyBuilder();
    policy.setCondition(stored);
    deployed();
    policy.setCondition(RestartCondition.RESTART_CONDITION_NONE);

    assertThat(preview()).containsExactly("TaskTemplate.RestartPolicy.Condition: any -> none");
  }

  @Test
  void aDeploymentKeepsWhatTheMigrationHasRecorded() throws Rejection {
    entry("db");
    deployed();
    var stored = service("db").toBuilder().setFromFirstRelease(true).setLongBackupPause(true);
    world.change(ChangeSets.update(stored.build()));

    spec("db").putLabels("tier", "data");
    deployed();

    assertThat(service("db").getSpec().getLabelsMap()).containsKey("tier");
    assertThat(service("db").getFromFirstRelease()).isTrue();
    assertThat(service("db").getLongBackupPause()).isTrue();
  }

  private List<String> preview() throws Rejection {
    return dryRun().answer().getChangesList().stream()
        .flatMap(change -> change.getFieldsList().stream())
        .map(OldDefaultsTest::text)
        .toList();
  }

  private static String text(FieldChange field) {
    return "%s: %s -> %s".formatted(field.getPath(), field.getBefore(), field.getAfter());
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void onlyAServiceOfTheFirstReleaseKeepsItsPortsAtTheAdvertisedAddress(boolean isFirst)
      throws Rejection {
    createByHand(spec("web"));
    setFromFirstRelease(isFirst);
    world.work();
    var request =
        UpdateServiceRequest.newBuilder()
            .setRef("web")
            .setVersion(service("web").getVersion())
            .setSpec(service("web").getSpec());
    request.getSpecBuilder().getEndpointSpecBuilder().addPortsBuilder().setTargetPort(80);

    assertThat(AssignmentBuilder.full(world.state(), task("web")).getAdvertisedOnly())
        .isEqualTo(isFirst);
    assertThat(
            ServiceAdmission.update(world.state(), request.build(), Set.of(), world.now())
                .warnings())
        .hasSize(isFirst ? 1 : 0);
  }

  /// No task runs for the whole window of a minute, and the policy allows two attempts.
  @ParameterizedTest
  @CsvSource({"true, 40, true", "true, 10, false", "false, 40, false"})
  void aServiceOfTheFirstReleaseCountsItsRestartsAnewInEachWindow(
      boolean isFirst, int secondsBetweenFailures, boolean goesOn) throws Rejection {
    var spec = spec("web");
    spec.getTaskTemplateBuilder()
        .getRestartPolicyBuilder()
        .setMaxAttempts(2)
        .setDelay(Times.proto(Duration.ZERO))
        .setWindow(Times.proto(Duration.ofMinutes(1)));
    createByHand(spec);
    setFromFirstRelease(isFirst);
    for (var failure = 0; failure < 8; failure++) {
      world.work().pass(Duration.ofSeconds(secondsBetweenFailures));
      world.live(service("web").getId()).forEach(world::fail);
    }
    assertThat(world.work().live(service("web").getId())).hasSize(goesOn ? 1 : 0);
  }

  private void setFromFirstRelease(boolean isFirst) {
    var stored = service("web").toBuilder().setFromFirstRelease(isFirst);
    world.change(ChangeSets.update(stored.build()));
  }
}
