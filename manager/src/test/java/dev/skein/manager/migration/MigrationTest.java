package dev.skein.manager.migration;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.migration.state.OldDefaults;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.NodeCode;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.TaskCode;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateCode;
import dev.skein.state.ChangeSets;
import dev.skein.state.Fixtures;
import dev.skein.state.InMemoryStore;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MigrationTest {
  private final InMemoryStore store = new InMemoryStore();
  private Instant now = Instant.parse("2027-01-01T00:00:00Z");

  @ParameterizedTest
  @CsvSource({"0, true", "1, true", "5, false", "8, false", "13, false"})
  void onlyAServiceOfTheFirstReleaseKeepsItsPortsClosedAfterEveryChangeSet(
      int level, boolean isClosed) {
    foundAt(level);
    commit(ChangeSets.create(Fixtures.service("old", "old")));
    // A clock that was set back must not make the service look new.
    now = now.minus(Duration.ofDays(1));

    for (var target : new int[] {FeatureLevels.OLDEST_PEER, FeatureLevels.PROGRAM}) {
      while (step(target)) {
        assertThat(isFromFirstRelease("old")).isEqualTo(isClosed);
      }
      now = now.plus(Duration.ofDays(2));
      commit(ChangeSets.create(Fixtures.service("new" + target, "new" + target)));
    }

    assertThat(store.state().services().values())
        .filteredOn(Service::getFromFirstRelease)
        .extracting(Service::getId)
        .containsExactly(isClosed ? new String[] {"old"} : new String[0]);
    assertThat(store.state().cluster().hasFormerDefaultsUntil()).isFalse();
  }

  @Test
  void thePreviousReleaseCanReadAllThatIsMigratedToItsLevel() {
    foundAt(1);
    commit(ChangeSets.create(Fixtures.service("old", "old")));

    migrate(FeatureLevels.OLDEST_PEER);

    assertThat(FeatureLevels.beyond(FeatureLevels.OLDEST_PEER, service("old"))).isNull();
    assertThat(store.state().cluster().getFormerLevelWasFirst()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({"1, true", "6, true", "7, false"})
  void anOldServiceKeepsItsLongPauseLimitAndItsSpec(int level, boolean isLong) {
    foundAt(level);
    var db = Fixtures.service("db", "db");
    commit(ChangeSets.create(db));

    migrate(FeatureLevels.PROGRAM);

    var cluster = store.state().cluster();
    assertThat(cluster.hasFormerDefaultsUntil()).isFalse();
    assertThat(OldDefaults.hasLongPauseLimit(cluster, service("db"))).isEqualTo(isLong);
    assertThat(service("db").getSpec().toBuilder().clearTaskFirewallAllow().build())
        .isEqualTo(db.getSpec());
    assertThat(service("db").getSpecVersion()).isEqualTo(db.getSpecVersion());
  }

  @Test
  void messagesWithoutACodeGetTheCodeOfTheirWords() {
    foundAt(7);
    var node = Fixtures.node("n").toBuilder();
    node.getStatusBuilder().setMessage("the machine was shut down");
    var web = Fixtures.service("web", "web").toBuilder();
    web.getUpdateStatusBuilder().setMessage("update rolled back due to failure");
    var killed = Fixtures.task("killed", "web", 1).toBuilder();
    killed.getStatusBuilder().setErr("task: non-zero exit (137), out of memory");
    var other = Fixtures.task("other", "web", 2).toBuilder();
    other
        .getStatusBuilder()
        .setState(TaskState.TASK_STATE_FAILED)
        .setErr(killed.getStatus().getErr());
    commit(
        ChangeSets.create(node.build()),
        ChangeSets.create(web.build()),
        ChangeSets.create(killed.build()),
        ChangeSets.create(other.build()));
    var untouched = store.state().task("other");

    migrate(FeatureLevels.OLDEST_PEER);

    var state = store.state();
    assertThat(state.node("n").getStatus().getMessageCode())
        .isEqualTo(NodeCode.NODE_CODE_SHUT_DOWN);
    assertThat(service("web").getUpdateStatus().getMessageCode())
        .isEqualTo(UpdateCode.UPDATE_CODE_AUTOMATIC_ROLLBACK);
    assertThat(state.task("killed").getStatus().getErrCode())
        .isEqualTo(TaskCode.TASK_CODE_MEMORY_KILL);
    assertThat(state.task("other")).as("a task that has ended").isEqualTo(untouched);
  }

  @ParameterizedTest
  @ValueSource(ints = {8, 13})
  void onlyTheVolumeListOfAnOlderNodeIsMarkedAsIncomplete(int nodeLevel) {
    foundAt(13);
    var node = Fixtures.node("n").toBuilder();
    node.getDescriptionBuilder().setFeatureLevel(nodeLevel).getVolumesBuilder().addWithData("db");
    commit(ChangeSets.create(node.build()));

    migrate(FeatureLevels.OLDEST_PEER);

    var volumes = store.state().node("n").getDescription().getVolumes();
    assertThat(volumes.getIncomplete()).isEqualTo(nodeLevel == 8);
    assertThat(volumes.getWithDataList()).containsExactly("db");
  }

  @Test
  void aLargeStateIsMigratedInChangeSetsWithinTheLimit() {
    foundAt(1);
    for (var i = 0; i < 30; i++) {
      var large = Fixtures.service("s" + i, "s" + i).toBuilder();
      large.getSpecBuilder().putLabels("note", "x".repeat(100_000));
      commit(ChangeSets.create(large.build()));
    }

    migrate(FeatureLevels.PROGRAM);

    assertThat(store.state().services().values())
        .hasSize(30)
        .allMatch(Service::getFromFirstRelease);
  }

  private void foundAt(int level) {
    commit(ChangeSets.create(Fixtures.cluster("c").toBuilder().setFeatureLevel(level).build()));
  }

  private void migrate(int level) {
    for (var sets = 0; step(level); sets++) {
      assertThat(sets).as("change sets").isLessThan(20);
    }
  }

  private boolean step(int level) {
    var changes = Migration.nextChanges(store.state(), level, now);
    if (!changes.isEmpty()) {
      commit(changes.toArray(Change[]::new));
    }
    return !changes.isEmpty();
  }

  private void commit(Change... changes) {
    var set = ChangeSets.of(now, changes);
    ChangeSets.requireWithinLimits(set);
    store.commit(set);
  }

  private Service service(String id) {
    return store.state().service(id);
  }

  private boolean isFromFirstRelease(String id) {
    return OldDefaults.isFromFirstRelease(store.state().cluster(), service(id));
  }
}
