package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.manager.migration.Migration;
import dev.skein.manager.migration.MigrationRoutine;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStateMachine;
import dev.skein.state.ClusterStore;
import dev.skein.state.SnapshotCodec;
import dev.skein.state.Watch;
import dev.skein.state.ratis.RaftConfig;
import dev.skein.state.ratis.RaftListener;
import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.RaftTiming;
import dev.skein.state.ratis.node.RaftNode;
import dev.skein.state.ratis.node.RaftStore;
import dev.skein.state.ratis.server.RatisLogging;
import dev.skein.state.ratis.storage.GroupBootstrap;
import dev.skein.state.seal.Keyring;
import dev.skein.state.seal.Sealer;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Migrates the recorded state of every release.
final class ReleasedMigrationTest {
  /// All that a migration may change; it only adds to the rest.
  private static final Pattern CHANGED =
      Pattern.compile("[^ ]+\\.(version\\.index|updated_at\\.\\w+|feature_level|spec_index) = .*");

  private final List<Manager> managers = new ArrayList<>();

  @AfterEach
  void stopTheManagers() {
    managers.parallelStream().forEach(manager -> manager.raft.close());
  }

  @ParameterizedTest
  @MethodSource("dev.skein.system.released.Release#all")
  void aMigrationKeepsEveryStoredField(Release release, @TempDir Path node) throws Exception {
    var old = read(release, node);

    var migrated = Migration.toCurrentLevel(old, Instant.now());

    assertThat(migrated.cluster().getFeatureLevel()).isEqualTo(FeatureLevels.PROGRAM);
    assertThat(Migration.nextChanges(migrated, FeatureLevels.PROGRAM, Instant.now())).isEmpty();
    assertThat(withoutVersions(migrated)).containsAll(withoutVersions(old));
    assertThat(migrated.services().values())
        .extracting(Service::getFromFirstRelease)
        .containsOnly(release.toString().equals("f688669"));
    assertThat(FirewallExceptions.areRecorded(migrated.cluster())).isTrue();
    var container = migrated.serviceByName("container");
    if (container != null) {
      assertThat(container.getUnconfirmedExceptionsList().contains(FirewallExceptions.METADATA))
          .isEqualTo(!old.cluster().getSpec().hasTaskFirewall());
    }
  }

  /// Three real Raft members with the state of d2821465 start at once. The first leader stops after
  /// its first change set.
  @Test
  @Tag("slow")
  void anotherLeaderCompletesAMigration(@TempDir Path root) throws Exception {
    RatisLogging.quiet();
    var release =
        Release.all().stream().filter(it -> it.toString().equals("d2821465")).findFirst().get();
    var old = read(release, root);
    var group = new Group(root, Keyring.generate(new SecureRandom()));
    var members = List.of(member("a"), member("b"), member("c"));
    form(group, members, old);

    members.forEach(member -> managers.add(new Manager(group, member)));
    managers.parallelStream().forEach(Manager::start);
    group.changeSets.release();
    Await.soon(
        "the first change set",
        () -> assertThat(managers).allMatch(it -> it.level() == FeatureLevels.OLDEST_PEER));
    var first = leader();
    assertThat(first.migration.isPending()).isTrue();
    assertThat(group.served).isEmpty();
    first.raft.close();
    managers.remove(first);
    group.changeSets.release(100);

    Await.soon("a leader serves", () -> assertThat(group.served).isNotEmpty());
    var served = group.served.getFirst();
    assertThat(served.cluster().getOwnersPending()).isFalse();
    assertThat(served.cluster().hasFormerDefaultsUntil()).isTrue();
    assertThat(withoutVersions(served)).containsAll(withoutVersions(old));
    Await.soon(
        "both managers have that state",
        () ->
            assertThat(managers)
                .allMatch(it -> withoutVersions(it.state()).equals(withoutVersions(served))));
  }

  /// Leaves three stopped members with the old state.
  private void form(Group group, List<RaftMember> members, ClusterState old) throws Exception {
    GroupBootstrap.create(
        group.config(members.getFirst()),
        new Sealer(group.keys, new SecureRandom()),
        old.index(),
        out -> SnapshotCodec.write(old, out));
    members.forEach(member -> managers.add(new Manager(group, member)));
    managers.forEach(Manager::start);
    for (var member : members) {
      Await.soon("adding " + member, () -> leader().raft.addPeer(member).get());
    }
    Await.soon(
        "all have the members",
        () -> assertThat(managers).allMatch(it -> it.raft.members().size() == members.size()));
    stopTheManagers();
    managers.clear();
  }

  private Manager leader() throws Exception {
    return Await.value(
        "a leader", Await.SOON, () -> managers.stream().filter(it -> it.raft.isLeader()).findAny());
  }

  private static RaftMember member(String id) throws IOException {
    var host = "127.98.2." + (id.charAt(0) - 'a' + 1);
    try (var free = new ServerSocket(0, 1, InetAddress.getByName(host))) {
      return new RaftMember(id, host, free.getLocalPort());
    }
  }

  private static ClusterState read(Release release, Path node) throws Exception {
    release.unpack("m1", node);
    return StoredObjects.ofManager(node.resolve("data"));
  }

  private static List<String> withoutVersions(ClusterState state) {
    return StoredObjects.entries(state).stream()
        .filter(CHANGED.asMatchPredicate().negate())
        .toList();
  }

  private static final class Group {
    final Path root;
    final Keyring keys;

    /// A leader needs a permit for each change set.
    final Semaphore changeSets = new Semaphore(0);

    /// The states on which leaders have begun their other routines.
    final List<ClusterState> served = new CopyOnWriteArrayList<>();

    Group(Path root, Keyring keys) {
      this.root = root;
      this.keys = keys;
    }

    RaftConfig config(RaftMember member) {
      return new RaftConfig(
          root.getFileName().toString(),
          member,
          member.host(),
          root.resolve(member.id()),
          List.of(),
          RaftTiming.DEFAULT,
          null,
          RaftConfig.SNAPSHOT_ENTRIES);
    }
  }

  private static final class Manager implements ClusterStore, RaftListener, LeaderRoutine {
    final RaftNode raft;
    final MigrationRoutine migration;
    private final Group group;
    private final RaftStore store;

    Manager(Group group, RaftMember member) {
      this.group = group;
      var machine = new ClusterStateMachine();
      raft =
          new RaftNode(
              group.config(member),
              machine,
              group.keys,
              this,
              new SecureRandom(),
              System::nanoTime);
      store = new RaftStore(raft, machine);
      migration =
          new MigrationRoutine(
              "",
              this,
              InstantSource.system(),
              Duration.ZERO,
              List.of(this),
              Throwable::printStackTrace);
    }

    void start() {
      try {
        raft.start();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    int level() {
      return state().clusterOrEmpty().getFeatureLevel();
    }

    @Override
    public void becameLeader(long term) {
      migration.begin();
    }

    @Override
    public void lostLeadership(long term) {
      migration.end();
    }

    @Override
    public void begin() {
      group.served.add(state());
    }

    @Override
    public void end() {}

    @Override
    public ClusterState state() {
      return store.state();
    }

    @Override
    public CompletableFuture<Long> propose(ChangeSet set) {
      return group.changeSets.tryAcquire()
          ? store.propose(set).whenComplete(this::returnUnusedPermit)
          : CompletableFuture.failedFuture(new IOException("the test holds this change set back"));
    }

    private void returnUnusedPermit(Long index, Throwable failure) {
      if (failure != null) {
        group.changeSets.release();
      }
    }

    @Override
    public CompletableFuture<ClusterState> read() {
      return store.read();
    }

    @Override
    public Watch watch(Runnable available) {
      return store.watch(available);
    }
  }
}
