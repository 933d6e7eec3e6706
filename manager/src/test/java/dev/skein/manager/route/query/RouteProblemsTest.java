package dev.skein.manager.route.query;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.query.ClusterMetrics;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.metrics.LatencyHistogram;
import dev.skein.metrics.Metrics;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteList;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RouteProblemsTest {
  private static final Instant NOW = Instant.parse("2027-01-01T00:00:00Z");
  private static final String HOST = "shop.example.com";

  private final InMemoryStore store = new InMemoryStore();

  @BeforeEach
  void aClusterOfOneNode() {
    var node = Node.newBuilder().setId("n");
    node.getDescriptionBuilder().setHostname("alpha").setFeatureLevel(FeatureLevels.PROGRAM);
    node.getStatusBuilder().setState(NodeState.NODE_STATE_READY);
    commit(ChangeSets.create(node.build()));
    commit(
        ChangeSets.create(
            Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM).build()));
    configure(config -> config.getAcmeBuilder().setAgreeTerms(true));
  }

  private void commit(Change change) {
    store.commit(ChangeSets.of(NOW, change));
  }

  private void configure(Consumer<RoutingConfig.Builder> edit) {
    var cluster = requireNonNull(store.state().cluster()).toBuilder();
    edit.accept(cluster.getSpecBuilder().getRoutingBuilder());
    commit(ChangeSets.update(cluster.build()));
  }

  private void service(String name, List<Route> routes) {
    var service = Service.newBuilder().setId(name).setSpecVersion(1);
    service.getSpecBuilder().setName(name).addAllRoutes(routes);
    commit(ChangeSets.create(service.build()));
  }

  private void route(RouteTls tls) {
    var route = Route.newBuilder().setHost(HOST).setTls(tls).setCertificateSecret("own");
    service("shop", List.of(route.build(), route.setPath("/api").build()));
  }

  private static Certificate.Builder issued(RouteTls wanted, RouteTls source, int days, int left) {
    var certificate = Certificate.newBuilder().setId("cert");
    certificate
        .getSpecBuilder()
        .setName(wanted == RouteTls.ROUTE_TLS_SECRET ? "secret:own" : HOST)
        .setSource(wanted);
    var end = NOW.plus(Duration.ofDays(left));
    certificate
        .getIssuedBuilder()
        .setSource(source)
        .setNotBefore(Times.timestamp(end.minus(Duration.ofDays(days))))
        .setRenewAt(Times.timestamp(end.minus(Duration.ofDays(days / 3))))
        .setNotAfter(Times.timestamp(end));
    return certificate;
  }

  private static Certificate.Builder interim() {
    return issued(RouteTls.ROUTE_TLS_ACME, RouteTls.ROUTE_TLS_INTERNAL, 90, 89);
  }

  private static Certificate.Builder failed(Certificate.Builder certificate, String problem) {
    certificate
        .getOrderBuilder()
        .setFailures(1)
        .setProblem(problem)
        .setNextAttemptAt(Times.timestamp(NOW.plusMillis(60_500)));
    return certificate;
  }

  private void store(Certificate.Builder certificate) {
    commit(ChangeSets.create(Kinds.CERTIFICATE, certificate.build()));
  }

  private List<Problem> problems() {
    return RouteProblems.of(new Observation(store.state(), Map.of(), List.of(), NOW));
  }

  private List<RouteList> pages() {
    return new RouteListing(ReadScope.all(store.state()), Map.of(), problems(), NOW).pages();
  }

  private String column() {
    return pages().getFirst().getRoutes(0).getCertificate();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          INTERNAL    |  90 | 84 | false | internal, until 2027-03-26               |
          ACME        |  90 | 84 | true  | acme, until 2027-03-26                   |
          ACME        |  90 | 29 | false | acme, until 2027-01-30                   |
          ACME        |  90 | 29 | true  | acme, until 2027-01-30, renewal overdue  | CONDITION_DEGRADED
          ACME        |  90 | 22 | false | acme, until 2027-01-23, ends soon        | CONDITION_DEGRADED
          ACME        |   6 |  3 | false | acme, until 2027-01-04                   |
          ACME        |  90 | -1 | true  | acme, expired 2026-12-31                 | CONDITION_FAILING
          SECRET      | 365 | 40 | false | secret own, until 2027-02-10             |
          SECRET      | 365 | 29 | false | secret own, until 2027-01-30, ends soon  | CONDITION_DEGRADED
          SECRET      | 365 | -1 | false | secret own, expired 2026-12-31           | CONDITION_FAILING
          PASSTHROUGH |  90 | -1 | true  | passthrough                              |
          OFF         |  90 | -1 | true  | off                                      |
          """)
  void aCertificateIsJudgedByItsLifetime(
      String source, int days, int left, boolean fails, String column, @Nullable Condition health) {
    var tls = RouteTls.valueOf("ROUTE_TLS_" + source);
    route(tls);
    var certificate = issued(tls, tls, days, left);
    store(fails ? failed(certificate, "the CA refused") : certificate);

    assertThat(column()).isEqualTo(column);
    assertThat(problems())
        .map(Problem::getCondition)
        .isEqualTo(health == null ? List.of() : List.of(health));
  }

  @Test
  void anInterimCertificateHidesNothing() {
    route(RouteTls.ROUTE_TLS_UNSPECIFIED);
    store(interim());
    assertThat(column()).isEqualTo("waits for the CA");
    assertThat(problems()).as("while the order is new").isEmpty();
    var later = new Observation(store.state(), Map.of(), List.of(), NOW.plusSeconds(300));
    assertThat(RouteProblems.of(later))
        .map(Problem::getCondition)
        .containsExactly(Condition.CONDITION_DEGRADED);
    assertThat(expiries()).containsExactly("certificate shop.example.com source acme 0");

    configure(RoutingConfig.Builder::clearAcme);
    assertThat(column()).isEqualTo("waits for --acme-agree-terms");
    assertThat(problems()).map(Problem::getCondition).containsExactly(Condition.CONDITION_FAILING);
    assertThat(problems().getFirst().getText()).contains("skein swarm update --acme-agree-terms");
  }

  @Test
  void onlyUsedCertificatesHaveSeries() {
    var certificate = issued(RouteTls.ROUTE_TLS_ACME, RouteTls.ROUTE_TLS_ACME, 90, 0);
    store(certificate);
    certificate.setId("unused").setUnusedSince(Times.timestamp(NOW));
    certificate.getSpecBuilder().setName("gone.example.com");
    store(certificate);
    assertThat(expiries())
        .containsExactly("certificate shop.example.com source acme " + NOW.getEpochSecond());
  }

  @Test
  void aFailedOrderIsToldAsTextWithItsNextTry() {
    route(RouteTls.ROUTE_TLS_ACME);
    store(failed(interim(), "100%s\nwrong"));
    assertThat(problems())
        .map(Problem::getCause)
        .containsExactly(
            "Host shop.example.com has no certificate from the CA: 100%s\\nwrong; the next try"
                + " is at 2027-01-01T00:01:00Z.");
  }

  @Test
  void nodesThatDoNotServeAreTheFirstProblem() {
    var node = requireNonNull(store.state().node("n")).toBuilder();
    for (var port : List.of("80/tcp", "443/udp", "8080/tcp")) {
      node.getDescriptionBuilder()
          .addCapabilities(
              Capability.newBuilder().setName("published port " + port).setReason("in use"));
    }
    commit(ChangeSets.update(node.build()));
    assertThat(problems()).as("without routes").isEmpty();
    route(RouteTls.ROUTE_TLS_ACME);
    assertThat(problems())
        .map(Problem::getCause)
        .containsExactly("Node alpha can't listen on port 80: in use.");
    assertThat(pages().getFirst().getRoutes(0).getProblemsList()).isEqualTo(problems());

    configure(config -> config.setNodeLabel("edge=yes"));
    assertThat(problems().getFirst().getText()).contains("skein node update --label-add edge=yes");
    assertThat(column()).isEqualTo("waits for a serving node");
  }

  @Test
  void tenThousandRoutesFitIntoMessagesAndShareTheirCause() {
    for (var service = 0; service < 100; service++) {
      var routes = new ArrayList<Route>();
      for (var i = service == 0 ? 2 : 0; i < 100; i++) {
        var host = "h%d-%d.example.com".formatted(service, i);
        routes.add(Route.newBuilder().setHost(host).setPath("/" + "p".repeat(1_000)).build());
      }
      service("s" + service, routes);
    }
    route(RouteTls.ROUTE_TLS_ACME);
    configure(RoutingConfig.Builder::clearAcme);

    var pages = pages();
    assertThat(pages.stream().mapToInt(RouteList::getRoutesCount).sum()).isEqualTo(10_000);
    assertThat(pages)
        .allMatch(page -> page.getSerializedSize() < ManagerChannels.MESSAGE_BYTES_MAX);
    assertThat(problems()).hasSize(101);
    assertThat(problems().get(99).getCausedBy()).isEqualTo(problems().getFirst().getId());
    assertThat(problems().getLast().getText()).startsWith("9899 more routes");
  }

  private List<String> expiries() {
    var series = new ArrayList<String>();
    ClusterMetrics.report(
        new Metrics() {
          @Override
          public void gauge(String name, String help, double value, String... labels) {
            if (name.equals("skein_route_certificate_expiry_timestamp_seconds")) {
              series.add(String.join(" ", labels) + " " + (long) value);
            }
          }

          @Override
          public void counter(String name, String help, double value, String... labels) {}

          @Override
          public void histogram(
              String name, String help, LatencyHistogram value, String... labels) {}
        },
        store.state(),
        Instant.EPOCH);
    return series;
  }

  @Test
  void aReservedPortIsAProblemOnlyIfNoNodeServesRoutes() {
    route(RouteTls.ROUTE_TLS_ACME);
    var node = requireNonNull(store.state().node("n"));
    var reserving = node.toBuilder();
    reserving.getDescriptionBuilder().getHostBuilder().addAllReservedPorts(NodePorts.parse("443"));
    commit(ChangeSets.update(reserving.build()));
    assertThat(problems().getFirst().getCause())
        .startsWith("Node alpha serves no routes on port 443, which is reserved");
    assertThat(problems().getFirst().getCausedBy()).isEmpty();

    var other = node.toBuilder().setId("o").clearVersion();
    other.getDescriptionBuilder().setHostname("beta");
    commit(ChangeSets.create(other.build()));

    assertThat(problems())
        .map(Problem::getType)
        .doesNotContain(ProblemType.PROBLEM_TYPE_PROXY_DOWN);
  }
}
