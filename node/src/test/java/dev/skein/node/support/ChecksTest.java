package dev.skein.node.support;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.node.ClockSkew;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Diagnosis.Severity;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.HostFirewall;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Pong;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChecksTest {
  private static final Instant NOW = Instant.parse("2030-01-01T00:00:00Z");
  private static final ManagerProbe SILENT = new ManagerProbe("s", null, Duration.ZERO, "refused");

  private static ManagerProbe probe(Pong.Builder pong, int secondsAhead) {
    return new ManagerProbe("m", pong.build(), Duration.ofSeconds(secondsAhead), "");
  }

  private static String result(Finding finding) {
    if (finding.getSeverity() == Severity.SEVERITY_SKIPPED) {
      return "skipped";
    }
    return finding.getPassed()
        ? "ok"
        : finding.getSeverity() == Severity.SEVERITY_WARNING ? "warning" : "failure";
  }

  @ParameterizedTest
  @CsvSource({"1,1,warning", "2,2,warning", "3,3,ok", "3,2,failure", "5,4,failure", "3,1,failure"})
  void aQuorumNeedsAllManagersAndOneToSpare(int members, int heard, String expected) {
    var leader = probe(Pong.newBuilder().setMembers(members).setMembersHeard(heard), 0);
    assertThat(result(MemberChecks.quorum(List.of(leader)))).isEqualTo(expected);
  }

  @Test
  void aConnectionsFailureIsToldWithoutJavasNames() {
    assertThat(Findings.reason(new IOException(new NoRouteToHostException())))
        .isEqualTo("no route to host");
    var late =
        new ConnectException("finishConnect(..) failed with error(-110): Connection timed out");
    assertThat(Findings.reason(late)).isEqualTo("no answer in time");
  }

  @Test
  void theSurvivorWithTheLatestLogIsListedFirst() {
    var deposed = probe(Pong.newBuilder().setTerm(2).setIndex(90), 0);
    var latest = probe(Pong.newBuilder().setTerm(3).setIndex(80), 0);
    var older = probe(Pong.newBuilder().setIndex(85), 0);
    assertThat(MemberChecks.quorum(List.of(deposed, latest, SILENT, SILENT, SILENT)).getDetail())
        .contains("(m at index 80 of term 3, m at index 90 of term 2)");
    assertThat(MemberChecks.quorum(List.of(latest, older, SILENT, SILENT, SILENT)).getDetail())
        .contains("(m at index 85, m at index 80 of term 3)");
  }

  @Test
  void onlyAMinorityWithoutALeaderIsToldOfForcingANewCluster() {
    var alone = probe(Pong.newBuilder(), 0);
    var led = probe(Pong.newBuilder().setKnowsLeader(true), 0);
    assertThat(MemberChecks.quorum(List.of(alone, SILENT, SILENT)).getDetail()).contains("--force");
    for (var probes :
        List.of(List.of(alone, alone, SILENT), List.of(led, SILENT, SILENT), List.of(SILENT))) {
      assertThat(MemberChecks.quorum(probes).getDetail()).doesNotContain("--force");
    }
  }

  @ParameterizedTest
  @CsvSource({"0,0,-99,ok", "0,5,5,warning", "0,-99,-99,failure"})
  void aClockIsComparedWithMostManagers(int a, int b, int c, String expected) {
    var probes = Stream.of(a, b, c).map(ahead -> probe(Pong.newBuilder(), ahead)).toList();
    assertThat(result(MemberChecks.clock(probes))).isEqualTo(expected);
  }

  @Test
  void tasksWithTheSameWarningShareOneShortFinding() {
    var warnings = Map.of("output was lost", List.of("g", "f", "e", "d", "c", "b", "a"));
    var finding = DoctorHostChecks.tasks(warnings).getFirst();
    assertThat(result(finding)).isEqualTo("warning");
    assertThat(finding.getDetail()).isEqualTo("a, b, c, d, e and 2 more: output was lost");
    assertThat(DoctorHostChecks.tasks(Map.of())).map(ChecksTest::result).containsExactly("ok");
  }

  @Test
  void aNetworkThatHidesANodesNetworkIsNamed() {
    var node = Node.newBuilder().setId("a");
    node.getDescriptionBuilder().getHostBuilder().addNetworks("10.0.0.0/23");
    var network = Network.newBuilder().setId("n").setVni(5_000);
    network.getSpecBuilder().setName("shop_default");
    network.addSubnetsBuilder().setSubnet("10.0.1.0/24");
    var creation =
        ChangeSets.of(
            NOW,
            ChangeSets.create(Cluster.newBuilder().setId("c").build()),
            ChangeSets.create(node.build()),
            ChangeSets.create(Kinds.NETWORK, network.build()));
    var state = ClusterState.empty().apply(1, List.of(creation)).state();

    assertThat(ClusterChecks.of(state, List.of(), NOW))
        .filteredOn(finding -> finding.getCheck().equals("subnets") && finding.getAdvisory())
        .map(finding -> finding.getDetail())
        .singleElement()
        .asString()
        .contains("shop_default: subnet 10.0.1.0/24 overlaps the network 10.0.0.0/23");
  }

  @Test
  void aPortThatAFirewallClosesIsNamedButIsNoFailure() {
    var node = Node.newBuilder().setId("a");
    var input =
        node.getDescriptionBuilder()
            .setHostname("late")
            .getHostFirewallBuilder()
            .addChainsBuilder();
    input
        .setTool(HostFirewall.Tool.TOOL_UFW)
        .addPortsBuilder()
        .setProtocol("tcp")
        .setFirst(1)
        .setLast(9000)
        .setVerdict(HostFirewall.Verdict.VERDICT_DEFAULT);
    var service = Service.newBuilder().setId("s");
    service
        .getSpecBuilder()
        .setName("web")
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .setImage("web");
    service.getEndpointBuilder().addPortsBuilder().setPublishedPort(8080).setTargetPort(80);
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    var creation =
        ChangeSets.of(
            NOW,
            ChangeSets.create(cluster.build()),
            ChangeSets.create(node.build()),
            ChangeSets.create(service.build()));
    var state = ClusterState.empty().apply(1, List.of(creation)).state();

    assertThat(ClusterChecks.of(state, List.of(), NOW))
        .filteredOn(finding -> finding.getCheck().equals("closed ports"))
        .singleElement()
        .matches(finding -> result(finding).equals("skipped"))
        .matches(
            finding -> finding.getDetail().matches("service web: .* of late .*ufw allow 8080.*"));
  }

  @Test
  void aSlowCallIsNoWrongClock() {
    assertThat(ClockSkew.ahead(NOW, NOW.plusSeconds(1), NOW.plusSeconds(5))).isZero();
  }

  @ParameterizedTest
  @CsvSource({"-1,failure", "80,ok", "91,warning", "101,failure"})
  void aCertificateMustBeRenewedInTime(int age, String expected) {
    assertThat(result(MemberChecks.certificate(NOW, NOW.plusSeconds(100), NOW.plusSeconds(age))))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"1,1,'',ok", "9,1,'',warning", "2,-1,'',failure", "1,1,no space,failure"})
  void backupsMustBeRecentAndGoOn(int daysOld, int daysToNext, String error, String expected) {
    var cluster = Cluster.newBuilder();
    cluster.getSpecBuilder().getBackupBuilder().setSchedule("@daily");
    cluster
        .getBackupStatusBuilder()
        .setError(error)
        .setLastSuccessAt(Times.timestamp(NOW.minus(Duration.ofDays(daysOld))))
        .setNextAt(Times.timestamp(NOW.plus(Duration.ofDays(daysToNext))));
    var creation = ChangeSets.of(NOW, ChangeSets.create(cluster.setId("c").build()));
    var state = ClusterState.empty().apply(1, List.of(creation)).state();
    assertThat(ClusterChecks.of(state, ProblemFinder.ofState(state, NOW), NOW))
        .filteredOn(finding -> finding.getCheck().equals("backup"))
        .map(ChecksTest::result)
        .containsExactly(expected);
  }

  @ParameterizedTest
  @CsvSource({
    "PROBLEM_TYPE_ROUTE_UNANSWERED,web,routes,failure",
    "PROBLEM_TYPE_PROXY_DOWN,'',routes,failure",
    "PROBLEM_TYPE_REPLICAS_FAILING,web,services,failure",
    "PROBLEM_TYPE_REPLICAS_FAILING,worker,services,warning",
    "PROBLEM_TYPE_DEPLOYMENT_FAILED,web,services,skipped",
    "PROBLEM_TYPE_UPDATE_FAILED,web,services,skipped",
    "PROBLEM_TYPE_MEMORY_KILLS,web,services,skipped",
    "PROBLEM_TYPE_TASK_BLOCKED,web,services,skipped",
    "PROBLEM_TYPE_BACKUP_FAILED,worker,volume backups,failure",
    "PROBLEM_TYPE_CHANNEL_FAILING,'',channel failing,failure"
  })
  void aFailingProblemThatVisitorsMeetFailsItsCheck(
      ProblemType type, String service, String check, String expected) {
    var web = Service.newBuilder().setId("web");
    web.getSpecBuilder().setName("web").addRoutesBuilder().setHost("shop.example");
    var creation = ChangeSets.of(NOW, ChangeSets.create(web.build()));
    var state = ClusterState.empty().apply(1, List.of(creation)).state();
    var problem = Problems.failing(type, "", "x", "Cause.", "Repair.").setService(service).build();

    assertThat(ProblemFindings.of(state, List.of(problem)))
        .map(each -> each.getCheck() + " " + result(each) + " " + each.getDetail())
        .containsExactly(check + " " + expected + " Cause. Repair.");
  }

  @Test
  void aHangingCheckIsReportedAndNotStartedAgain() {
    var timed = new TimeLimiter<String>(Duration.ofMillis(50), (_, reason) -> reason);
    var disk = new CompletableFuture<String>();
    try {
      assertThat(timed.run(Map.of("disk", disk::get))).containsExactly("no answer in time");
      assertThat(timed.run(Map.of("disk", () -> "again"))).containsExactly("no answer in time");
    } finally {
      disk.complete("");
    }
  }

  @ParameterizedTest
  @CsvSource({"0,has no copy", "1,'has only one copy, on n1'", "2,each has two copies"})
  void anImageNeedsTwoCopiesOnNodesThatAreUp(int up, String expected) {
    var changes = new ArrayList<Change>();
    var image = Image.newBuilder().setId("sha256:1").addTags("docker.io/library/web:1");
    for (var n = 1; n <= 2; n++) {
      var node = Node.newBuilder().setId("n" + n);
      node.getDescriptionBuilder().setHostname("n" + n);
      node.getStatusBuilder()
          .setState(n <= up ? NodeState.NODE_STATE_READY : NodeState.NODE_STATE_DOWN);
      changes.add(ChangeSets.create(node.build()));
      image.addHoldersBuilder().setNodeId("n" + n).setState(HolderState.HOLDER_STATE_COMPLETE);
    }
    changes.add(ChangeSets.create(Kinds.IMAGE, image.build()));
    var state = ClusterState.empty().apply(1, List.of(ChangeSets.of(NOW, changes))).state();
    var finding = ClusterChecks.images(state);
    assertThat(finding.getDetail()).contains(expected);
    assertThat(result(finding)).isEqualTo(up == 2 ? "ok" : "warning");
  }
}
