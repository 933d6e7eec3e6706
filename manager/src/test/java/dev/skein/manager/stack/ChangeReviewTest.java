package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.review.LossNotices;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.review.Consent;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.EditSecretRequest;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChangeReviewTest extends ReviewedStack {
  private List<String> lossesOf(String service, Consumer<ServiceSpec.Builder> change)
      throws Rejection {
    var admitted = review(updating(service, change));
    assertThat(admitted.warnings()).containsAll(Losses.texts(admitted.losses()));
    return Losses.texts(admitted.losses());
  }

  private List<String> lossesOfDeployment() throws Rejection {
    return Losses.texts(dryRun().answer().getLossesList());
  }

  private static void newVariable(ServiceSpec.Builder spec) {
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("NEW=1");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.test:80,basic-auth=users | a.test:80,hsts | a.test loses its password
          a.test:80,forward-auth=b.test | a.test:80 | a.test loses its login
          a.test:80,allow=10.0.0.0/8 | a.test:80 | a.test loses its address list
          a.test:80,allow=10.0.0.0/16 | a.test:80,allow=10.0.0.0/8 | a.test admits further addresses
          a.test:80,allow=10.0.0.0/8 | a.test:80,allow=10.1.0.0/16 |
          a.test:80 | a.test:80,allow-http | a.test is served over plain HTTP
          a.test:80 a.test/x:80,basic-auth=users | a.test:80 | a.test/x loses its password, because its requests go to the route a.test
          a.test:80,basic-auth=users | a.test:80,basic-auth=users a.test/x:80 | a.test/x loses its password
          a.test:80,basic-auth=users | b.test:80 | b.test leads to service web without the password that has guarded it
          a.test:80,basic-auth=users | a.test,redirect=b.test |
          a.test:80 | a.test:80,basic-auth=users b.test:80 |
          """)
  void anUpdateAndADeploymentNameWhatARouteLoses(String was, String is, String loss)
      throws Rejection {
    routes("web", was.split(" "));
    deployed();
    var expected = loss == null ? List.<String>of() : List.of(loss);

    routes("web", is.split(" "));

    assertThat(lossesOf("web", spec -> routes(spec, is.split(" ")))).isEqualTo(expected);
    assertThat(lossesOfDeployment()).isEqualTo(expected);
  }

  @Test
  void aDeploymentNamesTheEditsThatItUndoesAndKeepsARotation() throws Rejection {
    routes("web", "a.test:80");
    mount("web", "data");
    deployed();
    edit(
        EditServiceRequest.newBuilder()
            .setRef("web")
            .addAddRoutes("a.test:80,basic-auth=users,compress"));
    finish();
    var rotated = ByteString.copyFromUtf8("bob:$apr1$salt$" + "b".repeat(22));
    commit(page().edit(EditSecretRequest.newBuilder().setRef("users").setData(rotated).build()));
    finish();
    carryOut(updating("web", spec -> spec.getStandbyBuilder()));

    assertThat(lossesOfDeployment())
        .containsExactly(
            "service web: this undoes edits that the file lacks: Routes[a.test].Compress");
  }

  @Test
  void aPortThatOpensIsALoss() throws Rejection {
    mount("db", "data");
    publish("db", 5432);
    spec("db").getEndpointSpecBuilder().getPortsBuilder(0).getOptionsBuilder().addAllow("10.0.0.1");
    assertThat(deployed().getLossesList()).isEmpty();

    assertThat(lossesOf("db", it -> it.getEndpointSpecBuilder().getPortsBuilder(0).clearOptions()))
        .containsExactly("port 5432:80/tcp of service db becomes public");
    assertThat(
            lossesOf(
                "db",
                it ->
                    it.getEndpointSpecBuilder()
                        .addPortsBuilder()
                        .setTargetPort(9)
                        .setHostAddr("127.0.0.1")))
        .isEmpty();
  }

  @Test
  void anUpdateNamesAReplicaWhoseSuccessorHasNoNode() throws Rejection {
    spec("db").getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.hostname==a");
    deployed();
    assertThat(lossesOf("db", ChangeReviewTest::newVariable)).isEmpty();

    world.availability("a", NodeAvailability.NODE_AVAILABILITY_PAUSE);

    assertThat(lossesOf("db", ChangeReviewTest::newVariable))
        .singleElement()
        .asString()
        .contains("replace db.1", "node a is paused");
  }

  @Test
  void aNodeThatIsDownTakesNoSuccessor() throws Rejection {
    world.nodes("spare");
    entry("db");
    deployed();
    var home = task("db").getNodeId();
    world.availability(home, NodeAvailability.NODE_AVAILABILITY_PAUSE);
    assertThat(lossesOf("db", ChangeReviewTest::newVariable)).isEmpty();

    world.state().nodes().values().stream()
        .filter(node -> !node.getId().equals(home))
        .forEach(node -> world.nodeState(node.getId(), NodeState.NODE_STATE_DOWN));

    assertThat(lossesOf("db", ChangeReviewTest::newVariable))
        .singleElement()
        .asString()
        .contains("replace db.1");
  }

  @Test
  void aConsentCoversOnlyTheLossesThatItNames() throws Rejection {
    routes("web", "a.test:80,basic-auth=users,allow=10.0.0.1");
    deployed();
    var losses = review(updating("web", spec -> routes(spec, "a.test:80"))).losses();
    var lossIds = losses.stream().map(Loss::getId).toList();

    assertThatThrownBy(() -> Losses.requireAccepted(null, losses)).isInstanceOf(Rejection.class);
    Losses.requireAccepted(Consent.parse(String.join(",", lossIds)), losses);
    assertThatThrownBy(() -> Losses.requireAccepted(Consent.parse(lossIds.getFirst()), losses))
        .hasMessageStartingWith("nothing was changed");
  }

  @Test
  void theChannelsAreToldOfALostGuardForAnHour() throws Rejection {
    routes("web", "a.test:80,basic-auth=users");
    deployed();
    var losses = review(updating("web", spec -> routes(spec, "a.test:80"))).losses();
    assertThat(LossNotices.recording(world.state(), losses, "ada", world.now())).isEmpty();
    var channel = AlertChannel.newBuilder().setId("channel");
    channel.getSpecBuilder().setName("chat");
    world.change(ChangeSets.create(Kinds.ALERT_CHANNEL, channel.build()));

    LossNotices.recording(world.state(), losses, "ada", world.now()).forEach(world::change);

    assertThat(LossNotices.due(world.state(), world.now()))
        .map(Problem::getCause)
        .singleElement()
        .asString()
        .contains("ada", "a.test loses its password");
    LossNotices.recording(world.state(), losses, "bob", world.now()).forEach(world::change);
    assertThat(LossNotices.due(world.state(), world.now()))
        .map(Problem::getId)
        .hasSize(2)
        .doesNotHaveDuplicates();
    assertThat(LossNotices.due(world.state(), world.now().plus(Duration.ofHours(1)))).isEmpty();
  }

  @Test
  void aGuardedPathIsClosedWhileItsNewServiceWaits() throws Rejection {
    routes("web", "a.test:80", "a.test/admin:80,allow=10.0.0.1");
    deployed();
    routes("web", "a.test:80");
    routes("admin", "a.test/admin:80,allow=10.0.0.1");
    job("migrate");
    depend("admin", "migrate", DEPENDENCY_CONDITION_COMPLETED);

    assertThat(deploy().getLossesList()).isEmpty();
    world.passWorking(ofSeconds(8));

    assertThat(service("web").getSpec().getRoutesList()).hasSize(1);
    assertThat(held()).containsExactly("a.test/admin");
    finish();
    assertThat(held()).isEmpty();
  }

  private List<String> held() throws Rejection {
    return StackViews.stack(world.state(), "shop").getHeldRoutesList().stream()
        .map(Routes::address)
        .toList();
  }

  @Test
  void aRollbackUndoesTheReleaseAndKeepsTheMaintenance() throws Rejection {
    routes("web", "a.test:80");
    deployed();
    var good = service("web").getSpec().getTaskTemplate();
    carryOut(updating("web", ChangeReviewTest::newVariable));
    world.passWorking(ofSeconds(30));
    carryOut(updating("web", spec -> routes(spec, "a.test:80,maintenance")));

    carryOut(rollingBack("web"));

    assertThat(service("web").getSpec().getTaskTemplate()).isEqualTo(good);
    assertThat(service("web").getSpec().getRoutes(0).hasMaintenance()).isTrue();
  }

  @Test
  void aRollbackOfAnEditKeepsTheUpdateBeforeIt() throws Rejection {
    entry("web");
    deployed();
    carryOut(updating("web", ChangeReviewTest::newVariable));
    world.passWorking(ofSeconds(30));
    edit(EditServiceRequest.newBuilder().setRef("web").putSetVariables("HI", "Hello {{ name }}"));
    finish();
    assertThat(service("web").getSpec().getTaskTemplate().getContainerSpec().getEnvList())
        .containsExactly("NEW=1", "HI=Hello {{\"{{\"}} name }}");

    rollBack(0);
    finish();

    assertThat(service("web").getSpec().getTaskTemplate().getContainerSpec().getEnvList())
        .containsExactly("NEW=1");
  }
}
