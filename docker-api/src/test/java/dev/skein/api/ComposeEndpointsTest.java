package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.state.Kinds;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ComposeEndpointsTest {
  private static final String PATH = "/skein/v1/stacks/shop/compose";

  @Test
  void aFileIsDeployedOnlyWithTheDifferenceThatWasShown(@TempDir Path directory) throws Exception {
    try (var cluster = new TwoStacks(directory)) {
      var admin = cluster.user("ada", "\"Role\": \"admin\"");
      var index = cluster.store.state().index();
      var stale = confirmation(cluster, "third", "");
      var fresh = confirmation(cluster, "fourth", "");
      assertThat(cluster.store.state().index()).isEqualTo(index);

      assertThat(cluster.ok("POST", PATH, fresh).body()).contains("\"Revision\":3");
      index = cluster.store.state().index();
      var refusal = cluster.call(admin, "POST", PATH, stale);
      assertThat(refusal.status()).isEqualTo(409);
      assertThat(refusal.body()).contains("look at the difference again");
      assertThat(cluster.store.state().index()).isEqualTo(index);

      var tooLong =
          "{\"File\": \"%1$s\", \"Variables\": \"%1$sx\"}".formatted("x".repeat(50 << 10));
      assertThat(cluster.call(admin, "POST", PATH, tooLong).body()).contains("more than 100 KiB");
    }
  }

  @Test
  void theHistoryHasThePastedFilesMessage(@TempDir Path directory) throws Exception {
    try (var cluster = new TwoStacks(directory)) {
      var request = new JsonObject();
      request.addProperty("File", TwoStacks.file("shop", "third"));
      request.addProperty("UserMessage", "A rehearsal");
      var preview = JsonParser.parseString(cluster.ok("POST", PATH, request.toString()).body());
      request.add("Shown", preview.getAsJsonObject().get("Shown"));
      cluster.ok("POST", PATH, request.toString());

      assertThat(cluster.ok("GET", "/skein/v1/stacks/shop/history", "").body())
          .contains("A rehearsal");
    }
  }

  @Test
  void theSavedVariablesReachOnlyTheReader(@TempDir Path directory) throws Exception {
    try (var cluster = new TwoStacks(directory)) {
      for (var variables : List.of(TwoStacks.SECRET, "<kept>")) {
        cluster.ok("POST", PATH, confirmation(cluster, "third", variables));

        var shown = JsonParser.parseString(cluster.ok("GET", PATH, "").body()).getAsJsonObject();
        assertThat(shown.get("Variables").getAsString()).isEqualTo("<kept>");
        var stack = Objects.requireNonNull(cluster.store.state().byName(Kinds.STACK, "shop"));
        assertThat(stack.getPasted().getVariables()).isEqualTo(TwoStacks.SECRET);
      }
    }
  }

  @Test
  void theLeaderRefusesACopyOfAnotherTeamsStackOnBothPaths(@TempDir Path directory)
      throws Exception {
    try (var cluster = new TwoStacks(directory)) {
      var deployer = cluster.user("dan", "\"Role\": \"deployer\", \"Stacks\": [\"shop\"]");
      var request =
          JsonParser.parseString("{\"DataFrom\": {\"Stack\": \"bank\"}}").getAsJsonObject();
      var refresh =
          cluster.call(deployer, "POST", "/skein/v1/stacks/shop/deploy", request.toString());
      request.addProperty("File", TwoStacks.file("shop", "third"));
      var pasted = cluster.call(deployer, "POST", PATH, request.toString());

      assertThat(List.of(refresh, pasted))
          .allMatch(it -> it.status() == 403 && it.body().contains("stack bank"));
    }
  }

  /// Asks for the difference, and returns the request that confirms it.
  private static String confirmation(TwoStacks cluster, String edition, String variables)
      throws Exception {
    var request = new JsonObject();
    request.addProperty("File", TwoStacks.file("shop", edition));
    request.addProperty("Variables", variables);
    var answer = JsonParser.parseString(cluster.ok("POST", PATH, request.toString()).body());
    request.add("Shown", answer.getAsJsonObject().get("Shown"));
    return request.toString();
  }
}
