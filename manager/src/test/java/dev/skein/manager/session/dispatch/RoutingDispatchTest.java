package dev.skein.manager.session.dispatch;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.PasswordFile;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.RoutingApplied;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.ServedCertificate;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class RoutingDispatchTest {

  private static final RoutingUpdate NOTHING = RoutingUpdate.newBuilder().setComplete(true).build();

  private final DispatchWorld world = new DispatchWorld();

  @BeforeEach
  void begin() {
    world.change(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build())
            .toBuilder());
    world.node("n1", NodeState.NODE_STATE_READY);
    world.node("n2", NodeState.NODE_STATE_READY);
    world.service("web", DispatchWorld.ingress(8080));
  }

  private long open(String node) {
    var description = NodeDescription.newBuilder().setFeatureLevel(FeatureLevels.PROGRAM);
    return world.open(
        node,
        AgentHello.newBuilder().setAddr(DispatchWorld.addressOf(node)).setDescription(description));
  }

  private static Route.Builder route(String host) {
    return Route.newBuilder().setHost(host).setTargetPort(80);
  }

  /// Also renames the service, so that the mesh's table certainly changes.
  private void routes(Route.Builder... routes) {
    var service = requireNonNull(world.store.state().service("web")).toBuilder();
    service.getSpecBuilder().setName("web" + world.store.state().index()).clearRoutes();
    List.of(routes).forEach(service.getSpecBuilder()::addRoutes);
    world.change(ChangeSets.update(service.build()).toBuilder());
  }

  private void certificate(String name, String chain) {
    var present = world.store.state().byName(Kinds.CERTIFICATE, name);
    var certificate = present == null ? Certificate.newBuilder().setId(name) : present.toBuilder();
    certificate.getSpecBuilder().setName(name).setSource(RouteTls.ROUTE_TLS_ACME);
    certificate.getIssuedBuilder().setChain(chain).setKey("key");
    certificate.getOrderBuilder().setKey("order's key").setToken("t").setKeyAuthorization("t.a");
    world.change(
        (present == null
                ? ChangeSets.create(Kinds.CERTIFICATE, certificate.build())
                : ChangeSets.update(Kinds.CERTIFICATE, certificate.build()))
            .toBuilder());
  }

  private void secret(String name, String data) {
    var secret = Config.newBuilder().setId(name);
    secret.getSpecBuilder().setName(name).setData(ByteString.copyFromUtf8(data));
    world.change(ChangeSets.create(Kinds.SECRET, secret.build()).toBuilder());
  }

  private void configure(Consumer<RoutingConfig.Builder> edit) {
    var cluster = requireNonNull(world.store.state().cluster()).toBuilder();
    edit.accept(cluster.getSpecBuilder().getRoutingBuilder());
    world.change(ChangeSets.update(cluster.build()).toBuilder());
  }

  private void label(String node, String key) {
    var labelled = world.nodeOf(node).toBuilder();
    labelled.getSpecBuilder().clearLabels().putLabels(key, "");
    world.change(ChangeSets.update(labelled.build()).toBuilder());
  }

  private List<RoutingUpdate> updates(long session) {
    return world.sentTo(session).stream()
        .filter(DispatcherMessage::hasRouting)
        .map(DispatcherMessage::getRouting)
        .toList();
  }

  private List<ServedCertificate> certificates(long session) {
    return updates(session).stream().flatMap(each -> each.getCertificatesList().stream()).toList();
  }

  private void confirm(long session, long index) {
    world.receive(
        session,
        AgentMessage.newBuilder().setRoutingApplied(RoutingApplied.newBuilder().setIndex(index)));
  }

  @Test
  void aNodeGetsOnlyWhatRoutesUseAndNothingOfOrdersOrTheAccount() {
    configure(config -> config.getAcmeBuilder().setEmail("ops@example.com"));
    certificate("a.example.com", "chain");
    certificate("unused.example.com", "chain");
    secret("users", "ann:x");
    secret("other", "x");
    routes(route("a.example.com").setBasicAuthSecret("users"));

    var first = updates(open("n1")).getFirst();

    assertThat(first.getComplete()).isTrue();
    assertThat(first.getConfig())
        .isEqualTo(RoutingConfig.newBuilder().setHttpPort(80).setHttpsPort(443).build());
    assertThat(first.getCertificatesList())
        .containsExactly(
            ServedCertificate.newBuilder()
                .setName("a.example.com")
                .setChain("chain")
                .setKey("key")
                .setToken("t")
                .setKeyAuthorization("t.a")
                .build());
    assertThat(first.getPasswordFilesList())
        .extracting(PasswordFile::getName)
        .containsExactly("users");
  }

  @Test
  void nodesAnswerTheChallengeForTheApiButNeverGetItsKey() {
    certificate("skein.example.com", "chain");
    var session = open("n1");
    var cluster = requireNonNull(world.store.state().cluster()).toBuilder();
    cluster.getSpecBuilder().getApiBuilder().setPort(7443).setRoute("skein.example.com");
    world.change(ChangeSets.update(cluster.build()).toBuilder());

    var challenge = ServedCertificate.newBuilder().setName("skein.example.com").setToken("t");
    assertThat(certificates(session)).containsExactly(challenge.setKeyAuthorization("t.a").build());
    assertThat(certificates(open("n2"))).isEqualTo(certificates(session));
  }

  @Test
  void keysComeBeforeTheTableAndRemovalsAndTheIndexAfterIt() {
    certificate("a.example.com", "a");
    certificate("b.example.com", "b");
    routes(route("a.example.com"));
    var session = open("n1");
    world.forgetSent();

    routes(route("b.example.com"));

    var sent = world.sentTo(session);
    assertThat(sent).hasSize(4);
    assertThat(sent.get(0).getRouting().getCertificates(0).getChain()).isEqualTo("b");
    assertThat(sent.get(1).hasMesh()).isTrue();
    assertThat(sent.get(2).getRouting().getRemovedCertificatesList())
        .containsExactly("a.example.com");
    assertThat(sent.get(3).getRouting().getIndex()).isEqualTo(world.store.state().index());
  }

  @Test
  void aHostKeepsACertificateWhileItsSourceChanges() {
    var random = new SecureRandom();
    var own =
        new InternalRouteCa(InternalRouteCa.create("c", world.now, random), random)
            .issue("a.example.com", world.now)
            .issued(RouteTls.ROUTE_TLS_SECRET, "");
    secret("own", own.getKey() + own.getChain());
    certificate("a.example.com", "a");
    routes(route("a.example.com"));
    var session = open("n1");
    world.forgetSent();

    routes(route("a.example.com").setTls(RouteTls.ROUTE_TLS_SECRET).setCertificateSecret("own"));
    world.remove(Kinds.CERTIFICATE, "a.example.com");
    routes(route("a.example.com"));
    certificate("a.example.com", "new");

    assertThat(certificates(session))
        .extracting(each -> each.getName() + " " + each.getChain())
        .containsExactly(
            "secret:own " + own.getChain(), "a.example.com " + own.getChain(), "a.example.com new");
  }

  @Test
  void onlyNodesWithTheLabelHoldKeys() {
    configure(config -> config.setNodeLabel("edge"));
    certificate("a.example.com", "a");
    routes(route("a.example.com"));
    var session = open("n1");
    certificate("a.example.com", "b");
    assertThat(updates(session)).containsExactly(NOTHING);

    label("n1", "edge");
    assertThat(certificates(session)).extracting(ServedCertificate::getChain).containsExactly("b");

    world.forgetSent();
    label("n1", "other");
    certificate("a.example.com", "c");
    assertThat(updates(session)).containsExactly(NOTHING);
    assertThat(world.core().unconfirmedRouting(world.store.state().index())).isEmpty();
  }

  @Test
  void aConfirmationCountsOnlyForWhatWasSent() {
    routes(route("a.example.com"));
    var first = open("n1");
    var second = open("n2");
    confirm(second, Long.MAX_VALUE);
    confirm(second, -1);
    certificate("a.example.com", "a");
    var index = world.store.state().index();
    assertThat(world.core().unconfirmedRouting(index)).containsExactly("n1", "n2");

    confirm(first, index);
    confirm(first, 1);
    assertThat(world.core().unconfirmedRouting(index)).containsExactly("n2");

    world.closed(second, false);
    assertThat(world.core().unconfirmedRouting(index)).isEmpty();
    assertThat(world.core().unconfirmedRouting(world.store.state().index() + 1))
        .containsExactly("n1");
    secret("unrelated", "x");
    assertThat(world.core().unconfirmedRouting(world.store.state().index())).isEmpty();
  }

  @Test
  void manyCertificatesComeInPartsAndAChangeCostsOne() {
    var hosts = IntStream.range(0, 5_000).mapToObj(i -> "h" + i + ".example.com").toList();
    hosts.forEach(host -> certificate(host, "c".repeat(4_000)));
    routes(hosts.stream().map(RoutingDispatchTest::route).toArray(Route.Builder[]::new));

    var session = open("n1");

    var parts = updates(session).subList(0, updates(session).size() - 1);
    assertThat(certificates(session)).hasSize(5_000);
    assertThat(parts)
        .allMatch(part -> part.getSerializedSize() < ManagerChannels.MESSAGE_BYTES_MAX);
    assertThat(parts).filteredOn(RoutingUpdate::getComplete).containsExactly(parts.getFirst());
    assertThat(parts).filteredOn(part -> !part.getMore()).containsExactly(parts.getLast());
    assertThat(world.sentTo(session))
        .filteredOn(DispatcherMessage::hasRouting)
        .allMatch(part -> part.hasTableVersion() != part.getRouting().getMore());

    world.forgetSent();
    certificate(hosts.getFirst(), "new");
    assertThat(certificates(session)).hasSize(1);
  }
}
