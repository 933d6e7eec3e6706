package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.system.client.Tasks;
import dev.skein.system.released.Answers;
import dev.skein.system.released.RecordedAddresses;
import dev.skein.system.released.RecordedManagers;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Three daemons of this build start on the data of each release's three managers with autolock, as
/// after a power failure.
final class ReleasedManagersStoryTest {
  @RegisterExtension
  static final RecordedAddresses ADDRESSES = new RecordedAddresses(RecordedManagers.NETWORK);

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.outsiders(0);

  /// The fields that a restart or the passing of time may change. `ReleasedManagersTest` compares
  /// them.
  private static final Pattern VOLATILE =
      Pattern.compile(
          """
          (cluster/\\w+|node/\\w+|task/\\w+/\\w+) \\. (Version|UpdatedAt)
          | cluster/\\w+ \\. FeatureLevel
          | node/\\w+ \\. (Description|Status|CertificateExpiresAt)
          | node/\\w+ \\. ManagerStatus \\. (Leader|Reachability)
          | service/(everywhere|pending) \\. (Version|UpdatedAt|UpdateStatus) # Updates continue.
          | task/everywhere/\\w+ \\. (Status|DesiredState)
          | task/pending/\\w+ \\. Status\\.(Timestamp|Err)
          """,
          Pattern.COMMENTS);

  private final List<TestNode> managers = new ArrayList<>();

  @AfterEach
  void removeTheManagers() throws Exception {
    for (var manager : managers) {
      CLUSTER.remove(manager);
    }
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.RecordedManagers#all")
  void threeLockedManagersContinueFromTheirStateDirectories(RecordedManagers recording)
      throws Exception {
    startAll(recording);
    for (var manager : managers) {
      assertThat(manager.cli().fails("node", "ls")).contains("needs to be unlocked");
    }

    // The lagging manager comes first, so that it can stand in the first election.
    for (var manager : managers.reversed()) {
      try (var client = manager.client()) {
        RecordedManagers.unlock(client, recording.unlockKey());
      }
    }

    var lagging = managers.getLast();
    awaitMembers(lagging, "Ready Leader", "Ready Reachable", "Ready Reachable");
    for (var manager : managers) {
      requireObjects(recording, manager);
    }
    awaitNewTasks(recording, lagging);
    var level = words("info --format {{.Swarm.Cluster.FeatureLevel}}");
    Await.soon(
        "the level has risen",
        () -> assertThat(lagging.cli().ok(level).strip()).asInt().isEqualTo(FeatureLevels.PROGRAM));
    lagging.cli().ok(words("service create -d --name today --replicas 0 --process -- true"));
    awaitSameState();

    // Now a write needs the manager that lagged.
    managers.getFirst().killAll();
    Await.soon(
        "a write succeeds without m1",
        () -> lagging.cli().run(words("service update -d --label-add without=m1 today")).ok());
  }

  private void startAll(RecordedManagers recording) throws Exception {
    for (var name : RecordedManagers.NAMES) {
      var manager = CLUSTER.addStranger(recording + "-" + name);
      managers.add(manager);
      manager.useOptions("--hostname", name);
      recording.unpack(name, manager.directory());
    }
    for (var manager : managers) {
      manager.launch();
    }
    for (var manager : managers) {
      manager.awaitAnswer();
    }
  }

  private static void awaitMembers(TestNode manager, String... statuses) throws Exception {
    Await.soon(
        "the managers have a leader",
        () -> {
          var listed =
              manager.cli().run("node", "ls", "--format", "{{.Status}} {{.ManagerStatus}}").ok();
          assertThat(listed.lines()).containsExactlyInAnyOrder(statuses);
        });
  }

  private static void requireObjects(RecordedManagers recording, TestNode manager)
      throws Exception {
    var stable =
        recording.answered().stream()
            .filter(entry -> !VOLATILE.matcher(entry).lookingAt())
            .toList();
    try (var client = manager.client()) {
      var today = new Answers(client).objects();
      recording.release().requireKept("the objects at " + manager.name(), stable, today);
      assertThat(today).doesNotContain("service/removed is an object");
    }
  }

  /// The recorded tasks count as running until their nodes have reported.
  private static void awaitNewTasks(RecordedManagers recording, TestNode manager) throws Exception {
    var recorded = recording.answered();
    Await.soon(
        "each manager runs a new task",
        () ->
            assertThat(Tasks.ids(Tasks.running(manager, "everywhere")))
                .hasSameSizeAs(RecordedManagers.NAMES)
                .noneMatch(id -> recorded.contains("task/everywhere/" + id + " is an object")));
  }

  private void awaitSameState() throws Exception {
    Await.soon(
        "all managers have the same index and digest",
        () -> {
          var states = new HashSet<JsonObject>();
          for (var manager : managers) {
            states.add(manager.get("/skein/v1/state"));
          }
          assertThat(states).hasSize(1);
        });
  }
}
