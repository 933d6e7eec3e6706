package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.state.Kinds;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StackRoutesTest extends StackWorld {
  private void route(String name, String text, boolean byLabel) {
    var spec = spec(name).clearRoutes().clearLabels();
    if (byLabel) {
      spec.putLabels("skein.route", text);
    } else {
      spec.addRoutes(RouteText.parse(text));
    }
  }

  private List<String> routes(String name) {
    return service(name).getSpec().getRoutesList().stream().map(RouteText::format).toList();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void onlyANewTargetPortReplacesTasks(boolean byLabel) throws Rejection {
    route("web", "a.test:81", byLabel);
    publish("web", 8000);
    depend("client", "web", DependencyCondition.DEPENDENCY_CONDITION_STARTED).setRestart(true);
    deployed();
    var first = task("web").getId();
    assertThat(deploy().getChangesList()).isEmpty();
    assertThat(status().getRevision()).isOne();

    route("web", "a.test:81,h2c", byLabel);
    var changed = deployed();
    assertThat(lines(changed)).containsExactly("UPDATE web");
    assertThat(changed.getWarningsList()).isEmpty();
    assertThat(changed.getChanges(0).getReplacedCount()).isZero();
    assertThat(changed.getChanges(0).getFieldsList())
        .map(FieldChange::getPath)
        .containsExactly(byLabel ? "Labels[skein.route]" : "Routes[a.test].H2C");

    spec("web").clearRoutes().clearLabels();
    assertThat(deployed().getChanges(0).getReplacedCount()).isZero();
    assertThat(routes("web")).isEmpty();
    assertThat(deploy().getChangesList()).isEmpty();
    rollBack(0);
    finish();
    assertThat(routes("web")).containsExactly("a.test:81,h2c");
    assertThat(task("web").getId()).isEqualTo(first);

    route("web", "a.test:82", byLabel);
    assertThat(lines(deployed())).containsExactly("UPDATE web", "UPDATE client");
    assertThat(task("web").getId()).isNotEqualTo(first);
  }

  @Test
  void maintenanceIsADifferenceAndARequestHeadersValueIsHidden() throws Rejection {
    route("web", "a.test:80", false);
    deployed();
    route("web", "a.test:80,maintenance,hsts=0s,request-header=X-Who:hunter2", false);

    assertThat(deployed().getChanges(0).getFieldsList())
        .map(each -> each.getPath() + " " + each.getAfter())
        .containsExactly(
            "Routes[a.test].HSTS 0s",
            "Routes[a.test].Maintenance.On true",
            "Routes[a.test].RequestHeaders[X-Who].Name X-Who",
            "Routes[a.test].RequestHeaders[X-Who].Value (hidden)");

    route("web", "a.test:80,maintenance", true);
    assertThat(deployed().getWarningsList()).noneMatch(each -> each.contains("this ends"));
    route("web", "a.test:80", false);
    assertThat(deployed().getWarningsList())
        .containsExactly("service web: this ends the maintenance of a.test");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void routesMoveBetweenServicesInAnyOrder(boolean byLabel) throws Rejection {
    route("one", "a.test:80", byLabel);
    route("two", "a.test/api:80", byLabel);
    deployed();
    route("one", "a.test/api:80", byLabel);
    route("two", "a.test:80", byLabel);
    deployed();
    route("one", "a.test/api:80,tls=off", byLabel);
    route("two", "a.test:80,tls=off", byLabel);
    deployed();
    assertThat(routes("one")).containsExactly("a.test/api:80,tls=off");
    assertThat(routes("two")).containsExactly("a.test:80,tls=off");

    container("two").addEnv("A=1");
    route("one", "a.test:80,tls=off", byLabel);
    assertThatThrownBy(this::dryRun).hasMessageContaining("route a.test is already in use");

    drop("one");
    route("renamed", "a.test/api:80,tls=off", byLabel);
    assertThatThrownBy(this::dryRun).hasMessageContaining("already in use by service 'one'");
    file.setPrune(true);
    assertThat(deployed().getWarningsList()).isEmpty();
    assertThat(routes("renamed")).containsExactly("a.test/api:80,tls=off");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void anAutomaticRollbackLeavesATakenRouteAndTheStacksRollbackRestoresIt(boolean byLabel)
      throws Rejection {
    route("old", "a.test:80", byLabel);
    spec("old").getUpdateConfigBuilder().setFailureAction(FailureAction.FAILURE_ACTION_ROLLBACK);
    entry("new");
    deployed();
    spec("old").clearRoutes().clearLabels();
    container("old").addEnv("BROKEN=1");
    route("new", "a.test:80", byLabel);
    deploy();
    world.settle().passWorking(ofSeconds(1));
    world.fail(task("old")).passWorking(ofSeconds(1));
    assertThat(service("old").getSpec().getTaskTemplate().getContainerSpec().getEnvList())
        .doesNotContain("BROKEN=1");
    assertThat(service("old").getUpdateStatus().getMessage()).contains("in use by service 'new'");
    assertThat(routes("old")).isEmpty();
    assertThat(routes("new")).hasSize(1);

    world.passWorking(ofSeconds(30));
    rollBack(1);
    finish();
    assertThat(routes("old")).containsExactly("a.test:80");
    assertThat(routes("new")).isEmpty();
  }

  @Test
  void routesTakeOverFromTheStacksOwnProxyAndBack() throws Rejection {
    entry("web");
    publish("proxy", 443);
    deployed();
    drop("proxy");
    route("web", "a.test:80", false);
    file.setPrune(true);
    deployed();
    assertThat(routes("web")).hasSize(1);
    rollBack(0);
    finish();
    assertThat(routes("web")).isEmpty();
    assertThat(service("proxy").getEndpoint().getPorts(0).getPublishedPort()).isEqualTo(443);
  }

  @Test
  void aRoutesSecretComesWithItsServiceAloneAndStaysWhileItIsUsed() throws Rejection {
    secret("ada:$apr1$SdVyHbCx$PWChGFAHSQ.d0FJpcU8FY0");
    route("web", "a.test:80,basic-auth=key", false);
    file.addOnly("web");
    deployed();
    file.clearOnly().setPrune(true).getContentBuilder().clearSecrets();
    assertThat(deployed().getWarningsList()).anyMatch(each -> each.contains("so it stays"));
    assertThat(world.state().byName(Kinds.SECRET, "key")).isNotNull();
  }

  @Test
  void dockersClientKeepsTheRoutesThatItCannotSee() throws Rejection {
    route("web", "a.test:80", false);
    deployed();
    var before = service("web");
    var seen = before.getSpec().toBuilder().clearRoutes().clearEndpointSpec();
    var update = UpdateServiceRequest.newBuilder().setRef("web").setKeepBeyondDocker(true);
    seen.putLabels("skein.route", "b.test:80");
    admit(new Mutation.UpdateService(update.setSpec(seen).build(), world.now()));
    assertThat(routes("web")).containsExactly("a.test:80", "b.test:80");
    admit(
        new Mutation.UpdateService(
            update.setSpec(seen.removeLabels("skein.route")).build(), world.now()));
    assertThat(routes("web")).containsExactly("a.test:80");
    assertThat(service("web").getSpecVersion()).isEqualTo(before.getSpecVersion());
  }
}
