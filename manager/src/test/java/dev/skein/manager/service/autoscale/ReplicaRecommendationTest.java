package dev.skein.manager.service.autoscale;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.Autoscale;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ReplicaRecommendationTest {
  private static final Autoscale CONNECTIONS =
      Autoscale.newBuilder().setMin(2).setMax(20).setTargetConnections(10).build();
  private static final Autoscale CPU =
      Autoscale.newBuilder().setMin(1).setMax(20).setTargetCpu(50).build();
  private static final Autoscale TO_ZERO = CONNECTIONS.toBuilder().setMin(0).build();

  private static ScalingMetrics connections(double count) {
    return new ScalingMetrics(3, 3, 0, count, 0, false, true);
  }

  private static ScalingMetrics cpu(int running, int measured, double cpu) {
    return new ScalingMetrics(running, measured, cpu, 0, 0, false, true);
  }

  private static long recommended(Autoscale spec, long present, ScalingMetrics demand) {
    var recommendation = ReplicaRecommendation.of(spec, present, demand);
    assertThat(recommendation).isNotNull();
    return recommendation == null ? -1 : recommendation.replicas();
  }

  @Test
  void theLoadDividedByTheTargetIsTheNumberOfReplicas() {
    assertThat(recommended(CONNECTIONS, 4, connections(75))).isEqualTo(8);
    assertThat(recommended(CONNECTIONS, 10, connections(51))).isEqualTo(6);
    assertThat(recommended(CPU, 3, cpu(3, 3, 201))).isEqualTo(5);
  }

  @Test
  void whatIsNearItsTargetStays() {
    assertThat(recommended(CONNECTIONS, 10, connections(109))).isEqualTo(10);
    assertThat(recommended(CONNECTIONS, 10, connections(91))).isEqualTo(10);
  }

  @Test
  void theBoundsHold() {
    assertThat(recommended(CONNECTIONS, 15, connections(1_000_000))).isEqualTo(20);
    assertThat(recommended(CONNECTIONS, 15, connections(0))).isEqualTo(2);
  }

  @Test
  void atOnceAServiceAtMostDoublesOrGetsFourMore() {
    assertThat(recommended(CONNECTIONS, 2, connections(1_000))).isEqualTo(6);
    assertThat(recommended(CONNECTIONS, 8, connections(1_000))).isEqualTo(16);
  }

  @Test
  void replicasThatWereNotMeasuredCountForNeitherMoreNorFewer() {
    // Two of four are measured at 60 %: with the others at nothing that is enough, with the others
    // at their target it is not too much.
    assertThat(recommended(CPU, 4, cpu(4, 2, 120))).isEqualTo(4);
    assertThat(recommended(CPU, 4, cpu(4, 2, 20))).isEqualTo(3);
    assertThat(ReplicaRecommendation.of(CPU, 4, cpu(4, 0, 0))).isNull();
  }

  @Test
  void whileNodesDoNotReportThereAreNoFewer() {
    var partly = new ScalingMetrics(4, 4, 0, 5, 0, false, false);
    assertThat(recommended(CONNECTIONS, 4, partly)).isEqualTo(4);
    assertThat(recommended(TO_ZERO, 4, new ScalingMetrics(4, 4, 0, 0, 0, false, false)))
        .isEqualTo(4);
  }

  @Test
  void whatNobodyUsesGoesToZeroOnlyWhereTheMinimumIsZero() {
    assertThat(recommended(TO_ZERO, 3, connections(0))).isZero();
    assertThat(recommended(CONNECTIONS, 3, connections(0))).isEqualTo(2);
    assertThat(recommended(TO_ZERO, 3, connections(1))).isEqualTo(1);
  }

  @Test
  void aClientThatWaitsBringsAServiceBackFromZero() {
    var nobody = new ScalingMetrics(0, 0, 0, 0, 0, false, true);
    var waiting = new ScalingMetrics(0, 0, 0, 0, 0, true, false);
    assertThat(recommended(TO_ZERO, 0, nobody)).isZero();
    assertThat(recommended(TO_ZERO, 0, waiting)).isEqualTo(1);
  }

  @Test
  void theReasonNamesLoadAndTarget() {
    var recommendation = ReplicaRecommendation.of(CONNECTIONS, 2, connections(45));
    assertThat(recommendation).isNotNull();
    assertThat(recommendation == null ? "" : recommendation.why())
        .isEqualTo("45 connections open, 10 wanted for each replica");
  }

  @Test
  void requestsReplaceTheirConnectionsAndOtherConnectionsCount() {
    var tcp = NodeStats.newBuilder();
    tcp.addServicesBuilder().setServiceId("web").setConnectionsPerSecond(7);
    var http = NodeStats.newBuilder();
    var web = http.addServicesBuilder().setServiceId("web").setConnectionsPerSecond(5);
    web.setHttpConnectionsPerSecond(2).setRequestsPerSecond(300);
    var reports = Map.of("n1", tcp.build(), "n2", http.build());
    var service = Service.newBuilder().setId("web").build();

    var demand = ScalingMetrics.of(ClusterState.empty(), service, reports, false);

    assertThat(demand.perSecond()).isEqualTo(7 + 3 + 300);
    var spec = Autoscale.newBuilder().setMin(0).setMax(9).setTargetRps(100).build();
    assertThat(recommended(spec, 2, demand)).isEqualTo(4);
  }
}
