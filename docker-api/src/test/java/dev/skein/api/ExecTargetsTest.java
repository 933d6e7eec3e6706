package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.state.ChangeSets;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Which images a deployer may run beside a task, and which tasks it finds by a host name.
@Timeout(120)
class ExecTargetsTest {
  /// No node is connected, so this is how an exec ends that the leader has accepted.
  private static final String ACCEPTED = "the task's node is not connected";

  private static final String EXEC = "/skein/v1/services/shop_web/exec";

  private static final String DEPLOYER =
      """
      "Role": "deployer", "Stacks": ["shop"], "Shares": [{"Kind": "network", "Name": "proxy"}]
      """;

  private TwoStacks cluster;
  private String deployer;

  @BeforeEach
  void start(@TempDir Path directory) throws Exception {
    cluster = new TwoStacks(directory);
    deployer = cluster.user("ada", DEPLOYER);
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private void commit(Change change) {
    cluster.store.commit(ChangeSets.of(Instant.EPOCH, change));
  }

  /// Returns the error of an exec, whether it fails when it is created or started.
  private String exec(String path, String image) throws IOException {
    var body = "{\"Cmd\": [\"sh\"], \"Image\": \"%s\"}".formatted(image);
    var made = cluster.call(deployer, "POST", path, body);
    if (made.status() != 201) {
      return made.message();
    }
    var id = made.json().getAsJsonObject().get("Id").getAsString();
    return cluster.call(deployer, "POST", "/exec/" + id + "/start", "{\"Detach\": true}").message();
  }

  @Test
  void aDeployerRunsOnlyImagesThatItCouldDeploy() throws Exception {
    assertThat(exec(EXEC, "busybox")).contains(ACCEPTED);
    assertThat(exec(EXEC, "shop-web:1")).contains(ACCEPTED);
    assertThat(exec(EXEC, "treasury-web:1")).contains("--share-add image:treasury-web");
    assertThat(exec(EXEC, "127.0.0.1:5000/tool")).contains("registry of the node itself");
    assertThat(exec(EXEC, "No Image")).contains("No Image");
    assertThat(exec("/skein/v1/services/treasury_web/exec", "busybox")).contains("not found");
    assertThat(exec("/containers/shop_web/exec", "busybox")).contains("Image works only with");

    var foreign = cluster.service("treasury").toBuilder();
    foreign
        .getSpecBuilder()
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .setImage("ghcr.io/acme/pay");
    foreign.putRegistryAuths("ghcr.io", RegistryAuth.newBuilder().setUsername("ci").build());
    commit(ChangeSets.update(foreign.build()));
    assertThat(exec(EXEC, "ghcr.io/acme/pay")).contains("login of others");
  }

  private void keepHostname(String stack, String hostname) {
    var service = cluster.service(stack).toBuilder().clearIdentities();
    service.addIdentitiesBuilder().setSlot(1).setHostname(hostname);
    commit(ChangeSets.update(service.build()));
  }

  @Test
  void aDeployerFindsOnlyItsOwnCurrentTaskByItsHostName() throws Exception {
    var tasks = cluster.tasks("shop");
    var running = tasks.stream().filter(TaskStates::isRunning).findAny().orElseThrow();
    var first = tasks.stream().filter(TaskStates::hasFailed).findAny().orElseThrow();
    for (var hostname : List.of("gone12345678", first.getId().substring(0, 12))) {
      keepHostname("shop", hostname);
      var found = cluster.call(deployer, "GET", "/containers/" + hostname + "/json", "");
      assertThat(found.json().getAsJsonObject().get("Id").getAsString()).isEqualTo(running.getId());
      assertThat(exec("/containers/" + hostname + "/exec", "")).contains(ACCEPTED);
    }
    var byId = cluster.call(deployer, "GET", "/containers/" + first.getId() + "/json", "");
    assertThat(byId.json().getAsJsonObject().get("Id").getAsString()).isEqualTo(first.getId());
    keepHostname("treasury", "other1234567");
    assertThat(cluster.call(deployer, "GET", "/containers/other1234567/json", "").message())
        .isEqualTo("task other1234567 not found");
  }
}
