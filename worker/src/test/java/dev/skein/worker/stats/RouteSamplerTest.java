package dev.skein.worker.stats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.skein.proto.v1.GatewayFailure;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.RouteTraffic;
import java.util.List;
import org.junit.jupiter.api.Test;

class RouteSamplerTest {
  private final RouteSampler sampler = new RouteSampler();

  private static HttpCounters.Builder route(String host, long good, long errors) {
    return HttpCounters.newBuilder()
        .setServiceId("web")
        .setHost(host)
        .addAllAnswers(List.of(0L, good, 0L, 0L, errors));
  }

  private List<RouteTraffic> sample(HttpCounters.Builder... counters) {
    var stats = ProxyStats.newBuilder();
    List.of(counters).forEach(stats::addCounters);
    return sampler.sample(stats.build());
  }

  @Test
  void onlyRoutesWithNewAnswersOrRecentFailuresAreReported() {
    var refused = GatewayFailure.newBuilder().setCause("refused").build();
    sample(route("busy", 10, 1), route("quiet", 5, 5), route("failed", 0, 1), route("anew", 9, 9));

    assertThat(
            sample(
                route("busy", 17, 4),
                route("quiet", 5, 5),
                route("failed", 0, 1).addFailures(refused),
                route("anew", 1, 0),
                route("", 3, 3).setPort(8080)))
        .extracting(
            RouteTraffic::getHost,
            RouteTraffic::getAnswers,
            RouteTraffic::getErrors,
            RouteTraffic::getFailuresList)
        .containsExactly(
            tuple("busy", 10L, 3L, List.of()), tuple("failed", 0L, 0L, List.of(refused)));
  }

  @Test
  void aRouteWithAnEjectedReplicaIsReportedFirstEvenWithoutNewResponses() {
    var routes = sample(route("busy", 9, 1), route("quiet", 0, 0).addEjectedTaskIds("t1"));

    assertThat(routes)
        .extracting(RouteTraffic::getHost, each -> List.copyOf(each.getEjectedTaskIdsList()))
        .containsExactly(tuple("quiet", List.of("t1")), tuple("busy", List.of()));
  }

  @Test
  void theRoutesWithErrorsSurviveTheLimit() {
    var stats = ProxyStats.newBuilder();
    for (int i = 0; i < RouteSampler.ROUTES_MAX; i++) {
      stats.addCounters(route("host" + i, 100, 0));
    }

    var routes = sampler.sample(stats.addCounters(route("failing", 0, 1)).build());
    assertThat(routes).hasSize(RouteSampler.ROUTES_MAX);
    assertThat(routes.getFirst().getHost()).isEqualTo("failing");
  }
}
