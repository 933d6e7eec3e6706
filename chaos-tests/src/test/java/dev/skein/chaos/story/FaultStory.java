package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.testcluster.Await;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Faults that take more than a signal or a packet filter rule, in a lab of real daemons: they have
/// the promised effect, and the cluster survives them.
public abstract class FaultStory extends LabStory {

  private static final String TOOK_OVER = "took over the leader's snapshot";

  /// Entries that a manager keeps behind its snapshot.
  private static final int KEPT_ENTRIES = 500;

  private static List<JsonObject> tasks(String service) throws IOException {
    var tasks = new ArrayList<JsonObject>();
    var filters = "{\"service\":[\"" + service + "\"]}";
    for (var task :
        lab.list("/tasks?filters=" + URLEncoder.encode(filters, StandardCharsets.UTF_8))) {
      tasks.add(task.getAsJsonObject());
    }
    return tasks;
  }

  @Test
  @ReleaseOnly(cheaper = "DelayLineTest", gateRows = "the leader is far away")
  void withAFarLeaderTheClusterWorksAndAllIsNearAgainAtTheEnd() throws Exception {
    var leader = lab.leader(SOON);
    awaitNear(leader);
    var delay = inject("delay", leader, Map.of("ms", "100", "jitter", "10"));
    try {
      assertThat(connecting(leader)).isGreaterThanOrEqualTo(FAR);
      create("far", "sleep 1000", "{}");
      lab.await(ClusterCondition.converged("far"), SOON);
      lab.await(ClusterCondition.ready(), SOON);
    } finally {
      delay.end();
    }
    awaitNear(leader);
    remove("far");
  }

  @Test
  @ReleaseOnly(cheaper = "HungDiskDetectorTest", gateRows = "the leader can't fsync")
  void aLeaderThatCanNotFsyncEndsAndNothingThatWasAcknowledgedIsLost() throws Exception {
    var leader = lab.leader(SOON);
    var acknowledged = new ArrayList<String>();
    var fault = inject("disk.sync-fail", leader, Map.of());
    try {
      Await.soon(
          "the daemon has ended",
          () -> {
            write("asked-" + acknowledged.size(), acknowledged);
            assertThat(leader.isRunning()).isFalse();
          });
      assertThat(leader.logFrom(0)).contains("could not be stored", "check the disk");
      lab.await(new ClusterCondition("a write is taken", lab -> writes(acknowledged)), SOON);
    } finally {
      fault.end();
    }
    lab.await(ClusterCondition.ready(), SOON);
    requireKept(acknowledged);
  }

  private static void requireKept(List<String> acknowledged) throws IOException {
    var kept = new ArrayList<String>();
    for (var service : lab.list("/services")) {
      kept.add(service.getAsJsonObject().getAsJsonObject("Spec").get("Name").getAsString());
    }
    assertThat(kept).containsAll(acknowledged);
    assertThat(acknowledged).isNotEmpty();
  }

  @Test
  void aManagerWhoseDiskIsFullStopsAndComesBackInTheSameDaemon() throws Exception {
    var leader = lab.leader(SOON);
    var daemon = leader.processes().getFirst();
    var acknowledged = new ArrayList<String>();
    write("before-it-was-full", acknowledged);
    var fault = inject("disk.full", leader, Map.of());
    try {
      Await.soon(
          "the manager has stopped",
          () -> {
            write("full-" + acknowledged.size(), acknowledged);
            assertThat(leader.logFrom(0)).contains("takes writes again");
          });
      assertThat(acknowledged)
          .as("not when the megabytes that its log had allocated ahead are used up")
          .hasSizeLessThan(1_000);
      assertThat(leader.logFrom(0)).contains("could not be stored", "No space left on device");
      lab.await(new ClusterCondition("a write is taken", lab -> writes(acknowledged)), SOON);
    } finally {
      fault.end();
    }
    lab.await(ClusterCondition.ready(), SOON);
    requireKept(acknowledged);
    assertThat(leader.processes()).first().isEqualTo(daemon);
  }

  /// Ratis does not fsync a snapshot that it receives.
  @ParameterizedTest
  @ValueSource(strings = {"demote", "kill"})
  @ReleaseOnly(cheaper = "DurabilityTest")
  void powerThatFailsAfterAManagerTookOverTheLeadersSnapshotTakesNothingOfIt(String absence)
      throws Exception {
    var followers = lab.followers(SOON);
    var manager = followers.getFirst();
    var other = followers.getLast();
    var away = absence.equals("kill") ? inject("kill", manager, Map.of()) : null;
    // Only whole segments of the log are dropped, and a new leader's term starts a new segment.
    inject("lead", other, Map.of()).end();
    makeEntries(KEPT_ENTRIES + 2 * SNAPSHOT_INTERVAL);
    if (away == null) {
      away = inject("demote", manager, Map.of());
    }
    var before = Files.size(manager.log());
    away.end();
    Await.soon(
        "it was sent a snapshot",
        () -> assertThat(manager.logFrom(before)).as(manager.name()).contains(TOOK_OVER));
    // The leader sends later entries only once it knows that the manager has the snapshot.
    makeEntries(2);
    awaitSameState(manager);

    var cut = inject("power.cut", manager, Map.of());
    var off = Files.size(manager.log());
    cut.end();

    lab.await(ClusterCondition.ready(), SOON);
    awaitSameState(manager);
    assertThat(manager.logFrom(off)).as("it has it, and needs no other").doesNotContain(TOOK_OVER);
  }

  private static Optional<String> writes(List<String> acknowledged) {
    var before = acknowledged.size();
    write("written-" + before, acknowledged);
    return acknowledged.size() > before ? Optional.empty() : Optional.of("not yet");
  }

  private static void write(String name, List<String> acknowledged) {
    try {
      create(name, 0, "true", "{}");
      acknowledged.add(name);
    } catch (IOException e) {
      // Refused or in doubt: don't count it.
    }
  }

  /// Timers don't wait for an hour, neither while the clock is wrong nor when it is right again.
  @ParameterizedTest
  @CsvSource({"leader, +1h", "leader, -1h", "worker, +1h", "worker, -1h"})
  @ReleaseOnly(gateRows = "the leader's clock is wrong")
  void aClockThatJumpsGivesNobodyUpAndMakesNobodyWait(String who, String by) throws Exception {
    var node = who.equals("leader") ? lab.leader(SOON) : lab.workers().getFirst();
    create("steady", "sleep 1000", "{}");
    create("restless", "sleep 1", "{\"Delay\": 1000000000}");
    lab.await(ClusterCondition.converged("steady"), SOON);
    var steady = ids("steady");
    var jump = inject("clock.offset", node, Map.of("by", by));
    try {
      moreOf("restless");
      lab.await(ClusterCondition.ready(), SOON);
    } finally {
      jump.end();
    }
    moreOf("restless");
    lab.await(ClusterCondition.ready(), SOON);
    // If a node had been considered dead, its task would have been replaced.
    assertThat(ids("steady")).isEqualTo(steady);
    remove("steady");
    remove("restless");
  }

  private static List<String> ids(String service) throws IOException {
    return tasks(service).stream().map(task -> task.get("ID").getAsString()).sorted().toList();
  }

  /// Waits until tasks were restarted repeatedly, after their delay.
  private static void moreOf(String service) throws Exception {
    var seen = new HashSet<>(ids(service));
    var before = seen.size();
    Await.soon(
        service + " restarts",
        () -> {
          seen.addAll(ids(service));
          assertThat(seen.size()).isGreaterThan(before + 5);
        });
  }

  @Test
  @ReleaseOnly(gateRows = "the leader's clock is wrong")
  void aClockThatJumpsAgainAndAgainIsRightAtTheEnd() throws Exception {
    var leader = lab.leader(SOON);
    create("jumped", "sleep 1000", "{}");
    var clock = leader.beside("clock");
    var jumps = inject("clock.jump", leader, Map.of("by", "1h"));
    try {
      for (var shown : List.of("+1h", "-1h", "+0s", "+1h")) {
        Await.soon(shown, () -> assertThat(clock).hasContent(shown));
      }
      lab.await(ClusterCondition.converged("jumped"), SOON);
    } finally {
      jumps.end();
    }
    assertThat(clock).hasContent("+0s");
    lab.await(ClusterCondition.ready(), SOON);
    remove("jumped");
  }
}
