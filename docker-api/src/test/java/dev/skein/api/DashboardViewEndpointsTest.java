package dev.skein.api;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.NodeAvailability;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The queries of the views, and the changes of single settings, before the real leader.
class DashboardViewEndpointsTest {
  private static final String SERVICE = "/skein/v1/services/shop_web/change";
  private static final String NODE = "/skein/v1/nodes/m1/change";
  private static final String DEPLOYER =
      """
      "Role": "deployer", "Stacks": ["shop"], "Shares": [{"Kind": "network", "Name": "proxy"}]
      """;

  @TempDir private Path directory;

  @Test
  void changesKeepTheRestOfTheSpecAndQueriesAreChecked() throws Exception {
    try (var cluster = new TwoStacks(directory)) {
      changeService(cluster, cluster.user("ci", DEPLOYER));
      var admin = cluster.user("ada", "\"Role\": \"admin\"");
      changeNode(cluster, admin);
      query(cluster, admin);
    }
  }

  @Test
  void aChangeForAnOutdatedVersionIsRefused() throws Exception {
    try (var cluster = new TwoStacks(directory)) {
      var admin = cluster.user("ada", "\"Role\": \"admin\"");
      var first = SERVICE + shownVersion(cluster, "services/shop_web");
      cluster.ok("POST", first, "{\"Restart\": true}");
      var spec = cluster.service("shop").getSpec();
      for (var change : List.of("{\"RollBack\": true}", "{\"Replicas\": 7}")) {
        var refused = cluster.call(admin, "POST", first, change);
        assertThat(refused.status()).as(change).isEqualTo(409);
        assertThat(refused.body()).contains("have changed since they were shown");
      }
      assertThat(cluster.service("shop").getSpec()).isEqualTo(spec);
      var second = SERVICE + shownVersion(cluster, "services/shop_web");
      cluster.ok("POST", second, "{\"RollBack\": true}");

      var node = NODE + shownVersion(cluster, "nodes/m1");
      cluster.ok("POST", node, "{\"AddLabels\": {\"disk\": \"ssd\"}}");
      assertThat(cluster.call(admin, "POST", node, "{\"Availability\": \"drain\"}").status())
          .isEqualTo(409);
    }
  }

  private static String shownVersion(TwoStacks cluster, String view) throws IOException {
    var body = cluster.ok("GET", "/skein/v1/views/" + view, "").body();
    return "?version=" + JsonParser.parseString(body).getAsJsonObject().get("SpecIndex");
  }

  private static void changeService(TwoStacks cluster, String deployer) throws IOException {
    var before = cluster.service("shop").getSpec().getTaskTemplate();
    var change = "{\"Replicas\": 0, \"Image\": \"shop-web:1\", \"Restart\": true}";
    assertThat(cluster.call(deployer, "POST", SERVICE, change).body())
        .as("the leader's warnings")
        .contains("these log options have no effect");
    var after = cluster.service("shop").getSpec();
    var container = after.getTaskTemplate().getContainerSpec();
    assertThat(Defaults.replicas(after)).isZero();
    assertThat(after.getTaskTemplate().getForceUpdate()).isOne();
    assertThat(container.getImage()).startsWith("shop-web:1@sha256:");
    assertThat(container.toBuilder().clearImage().build())
        .isEqualTo(before.getContainerSpec().toBuilder().clearImage().build());

    var foreign = "{\"Image\": \"treasury-web:1\"}";
    assertThat(cluster.call(deployer, "POST", SERVICE, foreign).status()).isEqualTo(404);
    for (var bad : List.of("{}", "{\"Image\": \"\"}", "{\"RollBack\": true, \"Replicas\": 1}")) {
      assertThat(cluster.call(deployer, "POST", SERVICE, bad).status()).as(bad).isEqualTo(400);
    }
    var back = cluster.call(deployer, "POST", SERVICE, "{\"RollBack\": true}");
    assertThat(back.status()).as(back.body()).isEqualTo(200);
    assertThat(cluster.service("shop").getSpec().getTaskTemplate()).isEqualTo(before);
  }

  private static void changeNode(TwoStacks cluster, String admin) throws IOException {
    cluster.ok("POST", NODE, "{\"AddLabels\": {\"a\": \"1\", \"b\": \"2\"}}");
    cluster.ok("POST", NODE, "{\"Availability\": \"pause\", \"RemoveLabels\": [\"a\"]}");
    var spec = requireNonNull(cluster.store.state().node(FakeNode.ID)).getSpec();
    assertThat(spec.getLabelsMap()).isEqualTo(Map.of("b", "2"));
    assertThat(spec.getAvailability()).isEqualTo(NodeAvailability.NODE_AVAILABILITY_PAUSE);
    assertThat(cluster.call(admin, "POST", NODE, "{\"RemoveLabels\": [\"a\"]}").body())
        .contains("key a doesn't exist");
    assertThat(cluster.call(admin, "POST", NODE, "{\"Role\": \"worker\"}").body())
        .contains("last manager");
  }

  private static void query(TwoStacks cluster, String admin) throws IOException {
    var views = "/skein/v1/views/";
    assertThat(cluster.ok("GET", views + "services?sort=-name&limit=1&offset=1", "").body())
        .contains("shop_web", "\"Total\":2")
        .doesNotContain("treasury_web");
    for (var bad :
        List.of(
            "services?limit=201",
            "services?offset=-1",
            "tasks?sort=x",
            "nodes?condition=idle,",
            "resources/x",
            "stacks/shop/revisions/0")) {
      var answer = cluster.call(admin, "GET", views + bad, "");
      assertThat(answer.status()).as(bad).isEqualTo(400);
      assertThat(answer.body()).as(bad).contains("expected");
    }
  }
}
