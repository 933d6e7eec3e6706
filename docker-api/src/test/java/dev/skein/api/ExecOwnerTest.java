package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class ExecOwnerTest {

  private static final String DEPLOYER = "\"Role\": \"deployer\", \"Stacks\": [\"shop\"]";

  @Test
  void anExecIsForItsCreatorAndAdminsAndNotForAColleague(@TempDir Path directory) throws Exception {
    try (var cluster = new TwoStacks(directory)) {
      var creator = cluster.user("ada", DEPLOYER);
      var colleague = cluster.user("grace", DEPLOYER);
      var made =
          cluster.call(creator, "POST", "/skein/v1/services/shop_web/exec", "{\"Cmd\": [\"sh\"]}");
      var exec = "/exec/" + made.json().getAsJsonObject().get("Id").getAsString();

      for (var answer :
          List.of(
              cluster.call(colleague, "GET", exec + "/json", ""),
              cluster.call(colleague, "POST", "/v1.47" + exec + "/start", "{}"),
              cluster.call(colleague, "POST", exec + "/resize?h=1&w=1", ""))) {
        assertThat(answer.message()).startsWith("No such exec instance");
      }
      assertThat(cluster.call(creator, "GET", exec + "/json", "").status()).isEqualTo(200);
      cluster.ok("GET", exec + "/json", "");

      var second = cluster.ok("POST", "/skein/v1/tokens", "{\"User\": \"ada\"}");
      var token = second.json().getAsJsonObject().get("Token").getAsString();
      assertThat(cluster.call(token, "GET", exec + "/json", "").status()).isEqualTo(200);
      cluster.ok("DELETE", "/skein/v1/users/ada", "");
      var namesake = cluster.user("ada", DEPLOYER);
      assertThat(cluster.call(namesake, "GET", exec + "/json", "").status()).isEqualTo(404);
    }
  }
}
