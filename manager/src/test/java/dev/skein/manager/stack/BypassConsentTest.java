package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.review.Losses;
import dev.skein.manager.route.query.OpenAddresses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.network.Networks;
import dev.skein.model.review.Consent;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// A way around a route's access control needs consent once.
class BypassConsentTest extends ReviewedStack {
  private static final String PROTECTED = "a.test:80,basic-auth=users";

  private static List<String> bypasses(List<Loss> losses) {
    return losses.stream()
        .filter(loss -> loss.getType() == LossType.LOSS_TYPE_BYPASS && loss.getNeedsConsent())
        .map(Loss::getText)
        .toList();
  }

  private List<String> ofDeployment() throws Rejection {
    return bypasses(dryRun().answer().getLossesList());
  }

  private void useContainer() {
    spec("web").getTaskTemplateBuilder().setRuntime("container");
    container("web").setImage("app");
  }

  private List<PortConfig> ports() {
    return service("web").getSpec().getEndpointSpec().getPortsList();
  }

  @ParameterizedTest
  @CsvSource({
    "basic-auth=users, password",
    "forward-auth=b.test, login",
    "allow=10.0.0.0/8, allow-list"
  })
  void aNewServiceNeedsConsentOnce(String option, String protection) throws Rejection {
    useContainer();
    routes("web", "a.test:80," + option);
    publish("web", 8080);

    assertThat(ofDeployment())
        .singleElement()
        .asString()
        .contains("port 8080:80", "the " + protection + " of a.test", "127.0.0.1", "allow=CIDR");
    deployed();
    container("web").setImage("app:2");
    assertThat(ofDeployment()).isEmpty();
    assertThat(OpenAddresses.pages(ReadScope.all(world.state())).toString())
        .contains("bypasses the guard of a.test");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void theOrderOfPortAndRouteDoesNotMatter(boolean isPortFirst) throws Rejection {
    useContainer();
    if (isPortFirst) {
      publish("web", 8080);
    } else {
      routes("web", PROTECTED);
    }
    deployed();
    publish("web", 8080);
    routes("web", PROTECTED);
    var endpoint = spec("web").getEndpointSpec();
    Consumer<ServiceSpec.Builder> both = spec -> routes(spec.setEndpointSpec(endpoint), PROTECTED);

    assertThat(ofDeployment()).hasSize(1);
    assertThat(bypasses(review(updating("web", both)).losses())).hasSize(1);
    var labelled = both.andThen(spec -> spec.putLabels("skein.accept-losses", "bypass"));
    assertThat(bypasses(review(updating("web", labelled)).losses())).isEmpty();
  }

  @Test
  void consentCoversNoFurtherPortOrRoute() throws Rejection {
    useContainer();
    routes("web", PROTECTED);
    publish("web", 8080);
    deployed();

    routes("web", PROTECTED, "b.test:80,basic-auth=users");
    assertThat(ofDeployment()).hasSize(1);
    routes("web", PROTECTED);
    publish("web", 8081);
    assertThat(ofDeployment()).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          host_addr: '127.0.0.1'           | 0
          options { allow: '10.0.0.0/8' }  | 0
          options { allow: '0.0.0.0/0' }   | 1
          protocol: PROTOCOL_UDP           | 0
          target_port: 81                  | 0
          published_port: 0                | 1
          publish_mode: PUBLISH_MODE_HOST  | 1
          """)
  void onlyAPublicPortWithTheSameTargetCounts(String fields, int count) throws Exception {
    useContainer();
    routes("web", PROTECTED);
    publish("web", 8080);
    TextFormat.merge(fields, spec("web").getEndpointSpecBuilder().getPortsBuilder(0));

    assertThat(ofDeployment()).hasSize(count);
  }

  @Test
  void theHostNetworkNeedsConsentUnlessItsPortsAreClosed() throws Rejection {
    routes("web", PROTECTED);
    assertThat(ofDeployment()).as("a process in a local cluster").isEmpty();

    setNodeAddresses("10.0.0.");
    assertThat(ofDeployment()).singleElement().asString().contains("host network", "--encrypt");

    var cluster = world.state().cluster().toBuilder().setTunnelPhase(TunnelPhase.TUNNEL_PHASE_ON);
    cluster.getSpecBuilder().getTunnelBuilder().setEnabled(true);
    world.change(ChangeSets.update(cluster.build()));
    for (var name : List.of("a", "b")) {
      assertThat(ofDeployment()).as("node %s can't encrypt", name).hasSize(1);
      world.node(
          name,
          node -> {
            node.getDescriptionBuilder()
                .addCapabilitiesBuilder()
                .setName(Tunnels.CAPABILITY)
                .setAvailable(true);
            return node;
          });
    }
    assertThat(ofDeployment()).isEmpty();

    deployed();
    var update = UpdateClusterRequest.newBuilder().setSpec(cluster.getSpec());
    assertThat(review(new Mutation.UpdateCluster(update.build(), world.now())).losses()).isEmpty();
    update.getSpecBuilder().getTunnelBuilder().setEnabled(false);
    assertThat(bypasses(review(new Mutation.UpdateCluster(update.build(), world.now())).losses()))
        .singleElement()
        .asString()
        .contains("without encryption", "access control of web");
  }

  @Test
  void aPortsAllowListOnTheHostNetworkNeedsConsent() throws Rejection {
    setNodeAddresses("10.0.0.");
    publish("web", 8080);
    spec("web")
        .getEndpointSpecBuilder()
        .getPortsBuilder(0)
        .getOptionsBuilder()
        .addAllow("10.0.0.0/8");

    assertThat(ofDeployment()).singleElement().asString().contains("allow-list of port 8080:80");
  }

  @Test
  void aRollbackThatKeepsAPasswordKeepsThePortClosed() throws Rejection {
    useContainer();
    routes("web", "a.test:80");
    publish("web", 8080);
    deployed();
    routes("web", PROTECTED);
    spec("web").clearEndpointSpec();
    deployed();

    assertThat(carryOut(rollingBack("web")).warnings())
        .anyMatch(it -> it.contains("port 8080:80 closed"));
    assertThat(ports()).isEmpty();
    rollBack(1);
    finish();
    assertThat(ports()).isEmpty();

    var request = RollbackStackRequest.newBuilder().setName("shop").setRevision(1).build();
    commit(admission().rollback(world.state(), request, Set.of(LossType.LOSS_TYPE_BYPASS)));
    finish();
    assertThat(ports()).hasSize(1);
  }

  @Test
  void aStacksRollbackToTheHostNetworkNeedsConsent() throws Rejection {
    setNodeAddresses("10.0.0.");
    routes("web", "a.test:80");
    deployed();
    useContainer();
    routes("web", PROTECTED);
    deployed();

    var request = RollbackStackRequest.newBuilder().setName("shop").setRevision(1).build();
    var losses = admission().rollback(world.state(), request).answer().getLossesList();

    assertThat(bypasses(losses)).singleElement().asString().contains("host network", "password");
    assertThat(losses).filteredOn(Loss::getNeedsConsent).hasSize(1);
    assertThat(Losses.texts(losses)).doesNotHaveDuplicates();
    // A rollback can't add a label.
    assertThatThrownBy(() -> Losses.requireAccepted(null, losses))
        .hasMessageEndingWith("add --accept-losses bypass to the skein command");
    Losses.requireAccepted(Consent.parse("advisory,bypass"), losses);
  }

  private void rollBackWithConsent() throws Rejection {
    var request = RollbackStackRequest.newBuilder().setName("shop").build();
    assertThat(bypasses(admission().rollback(world.state(), request).answer().getLossesList()))
        .singleElement()
        .asString()
        .contains("host network");
    var dropped = Set.of(LossType.LOSS_TYPE_BYPASS);
    commit(PreviewedRollback.decide(admission(), world.state(), request, dropped));
    finish();
  }

  @Test
  void consentToTheHostNetworkPublishesNoPortThatTheRefusalLeftOut() throws Rejection {
    setNodeAddresses("10.0.0.");
    useContainer();
    routes("web", "a.test:80");
    publish("web", 8080);
    routes("tool", "b.test:80");
    deployed();
    routes("web", PROTECTED);
    spec("web").clearEndpointSpec();
    spec("tool").getTaskTemplateBuilder().setRuntime("container");
    container("tool").setImage("tool");
    routes("tool", "b.test:80,basic-auth=users");
    deployed();

    rollBackWithConsent();

    assertThat(Networks.isOnHost(service("tool").getSpec().getTaskTemplate())).isTrue();
    assertThat(ports()).isEmpty();
    var again = RollbackStackRequest.newBuilder().setName("shop").setRevision(1).build();
    var dropped = Set.of(LossType.LOSS_TYPE_BYPASS);
    commit(PreviewedRollback.decide(admission(), world.state(), again, dropped));
    finish();
    assertThat(ports()).hasSize(1);
  }

  @Test
  void consentToTheHostNetworkAppliesToTheRevisionThatWasRefused() throws Rejection {
    setNodeAddresses("10.0.0.");
    useContainer();
    routes("web", PROTECTED);
    deployed();
    spec("web").getTaskTemplateBuilder().addNetworksBuilder().setTarget(Networks.HOST);
    deployed();
    rollBack(1);
    finish();

    rollBackWithConsent();

    assertThat(Networks.isOnHost(service("web").getSpec().getTaskTemplate())).isTrue();
  }

  @Test
  void aServicesRollbackToTheHostNetworkNeedsConsentOnceTheUpdateIsComplete() throws Rejection {
    setNodeAddresses("10.0.0.");
    useContainer();
    spec("web").getTaskTemplateBuilder().addNetworksBuilder().setTarget(Networks.HOST);
    routes("web", "a.test:80");
    deployed();
    carryOut(
        updating(
            "web",
            spec -> {
              spec.getTaskTemplateBuilder().clearNetworks();
              routes(spec, PROTECTED);
            }));
    world.passWorking(Duration.ofSeconds(1));
    var during = review(rollingBack("web"));
    assertThat(during.warnings()).anyMatch(it -> it.contains("the host network lets clients"));
    assertThat(bypasses(during.losses())).isEmpty();

    world.passWorking(Duration.ofMinutes(2));
    assertThat(bypasses(review(rollingBack("web")).losses())).hasSize(1);
  }

  @Test
  void aRollbackRestoresTheNumberOfAnAcceptedPort() throws Rejection {
    useContainer();
    routes("web", PROTECTED);
    publish("web", 8080);
    deployed();
    publish("web", 8081);
    deployed();

    carryOut(rollingBack("web"));

    assertThat(ports()).extracting(PortConfig::getPublishedPort).containsExactly(8080);
  }
}
