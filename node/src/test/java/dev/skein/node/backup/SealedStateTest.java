package dev.skein.node.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.manager.backup.RepositoryWriter.Kind;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.proto.v1.BackupContents;
import dev.skein.proto.v1.BackupProgress;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RestoreSource;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.state.seal.Passphrase;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.State;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// What the key of a worker opens, with the real restic.
@Tag("programs")
@Tag("slow")
class SealedStateTest {
  private static final String OLD = "the first password";
  private static final String NEW = "the second password";

  @TempDir private Path directory;
  private DaemonFiles files;
  private ResticKeys keys;
  private Instant now = Instant.parse("2026-03-05T12:00:00Z");

  /// A cluster that backs up to the test's repository.
  private final class Swarm {
    private final InMemoryStore store = new InMemoryStore();

    Swarm(String id, int level, String password) {
      var cluster = Cluster.newBuilder().setId(id).setFeatureLevel(level);
      cluster.getSpecBuilder().getBackupBuilder().setRepository("nas").setKeep(1);
      commit(ChangeSets.create(cluster.build()));
      var repository = Repository.newBuilder().setId("r");
      repository.getSpecBuilder().setName("nas").setUrl(url()).setPasswordSecret(secret(password));
      if (level == FeatureLevels.PROGRAM) {
        repository.getKeyringBuilder();
      }
      commit(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    }

    void commit(Change change) {
      store.commit(ChangeSets.of(now, change));
    }

    String secret(String data) {
      var secret = Config.newBuilder().setId("s" + store.state().index());
      secret.getSpecBuilder().setName(secret.getId()).setData(ByteString.copyFromUtf8(data));
      commit(ChangeSets.create(Kinds.SECRET, secret.build()));
      return secret.getId();
    }

    Repository repository() {
      return requireNonNull(store.state().objects(Kinds.REPOSITORY).get("r"));
    }

    /// Returns the password that workers get.
    String addKey() throws Exception {
      commit(
          ChangeSets.update(
              Kinds.REPOSITORY, keys.addWorkerKey(store.state(), repository(), true)));
      return RepositoryCredentials.forNode(store.state(), "nas", "w1").getPassword().toStringUtf8();
    }

    boolean isExposed() {
      return RepositoryPasswords.isExposed(store.state(), repository());
    }

    String backUp() throws Exception {
      now = now.plusSeconds(60);
      // The state has no images.
      var sources = new BackupBlobSources(null, null);
      return new RepositoryBackup(files)
          .write(ClusterBackup.of(store.state(), now), "nas", Kind.SCHEDULED, sources, _ -> {});
    }

    List<State> states() throws Exception {
      try (var snapshots = snapshots()) {
        snapshots.open(RepositoryCredentials.of(store.state(), "nas"), false);
        return snapshots.states();
      }
    }
  }

  @BeforeEach
  void start() {
    files = new DaemonFiles(directory.resolve("node"));
    keys = new ResticKeys(files.resticCache());
  }

  private String url() {
    return directory.resolve("repository").toString();
  }

  private ClusterBackupSnapshots snapshots() {
    return new ClusterBackupSnapshots(files.resticCache(), InstantSource.system(), _ -> {});
  }

  /// Runs plain restic in a shell, and returns a character for each byte of its output.
  private String shell(String password, String script) throws Exception {
    var builder = new ProcessBuilder("sh", "-ec", script).redirectErrorStream(true);
    builder.environment().put("RESTIC_PASSWORD", password);
    builder.environment().put("RESTIC_REPOSITORY", url());
    builder.environment().put("RESTIC_CACHE_DIR", directory.resolve("cache").toString());
    var process = builder.start();
    var output = new String(process.getInputStream().readAllBytes(), ISO_8859_1);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }

  private ClusterBackup restore(String password, String snapshot) throws Exception {
    var source = RestoreSource.newBuilder().setUrl(url()).setSnapshot(snapshot);
    try (var restore = new RepositoryRestore(files, _ -> {})) {
      return restore.read(source.setPassword(ByteString.copyFromUtf8(password)).build(), null);
    }
  }

  @Test
  void theKeyOfAWorkerOpensTheRepositoryButNoState() throws Exception {
    var swarm = new Swarm("c", FeatureLevels.PROGRAM, "\uFEFF " + OLD + "\r\n");
    var worker = swarm.addKey();
    swarm.backUp();

    var dumped = shell(worker, "restic dump latest /state");
    assertThat(dumped).startsWith("SKEINBAK").doesNotContain(OLD);
    var bytes = dumped.getBytes(ISO_8859_1);
    assertThatThrownBy(() -> restore(worker, "")).hasMessageContaining("but not snapshot");
    var asFile = new Passphrase(OLD.getBytes(ISO_8859_1));
    assertThat(ClusterBackup.verify(new ByteArrayInputStream(bytes), asFile).getClusterId())
        .isEqualTo("c");
    assertThat(restore(OLD, "").info().getClusterId()).isEqualTo("c");

    var second = new Swarm("d", FeatureLevels.PROGRAM, OLD);
    assertThat(second.addKey()).isEqualTo(worker);
    assertThat(second.isExposed()).isFalse();
    assertThat(Path.of(url(), "keys").toFile().list()).hasSize(2);
    assertThat(second.repository().getKeyring().getWorkerKeyId()).isNotEmpty();

    // The worker writes a later state of this cluster.
    var forger = new Swarm("c", FeatureLevels.OLDEST_PEER, worker);
    var forged = forger.backUp();
    assertThatThrownBy(() -> restore(OLD, "")).hasMessageContaining("a worker has forged it");
    assertThat(restore(OLD, forged).info().getClusterId()).isEqualTo("c");
  }

  @Test
  void aNewPasswordClosesTheOldBackupsToWorkersAndLosesNone() throws Exception {
    var swarm = new Swarm("c", FeatureLevels.OLDEST_PEER, OLD);
    var marker = swarm.secret("the secret of the shop");
    var unsealed = swarm.backUp();
    assertThat(shell(OLD, "restic dump latest /state")).contains("the secret of the shop");
    assertThat(restore(OLD, "").state().byName(Kinds.SECRET, marker)).isNotNull();
    var neighbour = new Swarm("d", FeatureLevels.PROGRAM, OLD);
    neighbour.addKey();
    assertThat(neighbour.isExposed()).as("its workers can read the password").isTrue();
    var foreign = neighbour.backUp();

    var cluster = swarm.store.state().clusterOrEmpty().toBuilder();
    swarm.commit(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build()));
    swarm.addKey();
    swarm.backUp();
    var before = swarm.states();
    assertThat(before).map(State::id).hasSize(3).contains(unsealed);

    var file = Files.writeString(directory.resolve("new"), NEW);
    shell(OLD, "restic key add --new-password-file " + file);
    var changed = swarm.repository().toBuilder();
    changed.setKeyring(RepositoryPasswords.changed(swarm.store.state(), swarm.repository()));
    changed.getSpecBuilder().setPasswordSecret(swarm.secret(NEW));
    swarm.commit(ChangeSets.update(Kinds.REPOSITORY, changed.build()));
    keys.reseal(swarm.store.state(), swarm.repository());
    var worker = swarm.addKey();

    assertThat(swarm.isExposed()).isFalse();
    assertThat(swarm.repository().getKeyring().getExposedSnapshots()).isZero();
    var after = swarm.states();
    assertThat(after).map(State::created).isEqualTo(before.stream().map(State::created).toList());
    assertThat(after).map(State::id).contains(foreign).doesNotContain(unsealed);
    assertThat(after.getLast().seal().isKept()).isTrue();
    var blobs =
        "restic list blobs | while read type id; do [ $type != data ] || restic cat blob $id; done";
    assertThat(shell(worker, blobs.replace("restic", "restic --no-lock")))
        .contains("SKEINBAK")
        .doesNotContain("the secret of the shop");
    assertThatThrownBy(() -> restore(OLD, after.getFirst().id()))
        .hasMessageContaining("but not snapshot");
    assertThat(restore(NEW, after.getLast().id()).state().byName(Kinds.SECRET, marker)).isNotNull();
  }

  @Test
  void sealedBackupsCountAsExposedOnceWorkersSeeTheirPassword() throws Exception {
    var swarm = new Swarm("c", FeatureLevels.PROGRAM, OLD);
    swarm.backUp();
    var seen = swarm.repository().toBuilder();
    seen.getKeyringBuilder().setExposedPassword(ByteString.copyFromUtf8(OLD));
    swarm.commit(ChangeSets.update(Kinds.REPOSITORY, seen.build()));

    swarm.addKey();

    assertThat(swarm.repository().getKeyring().getExposedSnapshots()).isOne();
  }

  private BackupContents contents(@Nullable ClusterState current) throws Exception {
    var source = RestoreSource.newBuilder().setUrl(url()).setPassword(ByteString.copyFromUtf8(OLD));
    var reported = new ArrayList<BackupProgress>();
    try (var restore = new RepositoryRestore(files, reported::add)) {
      restore.read(source.build(), current);
    }
    return reported.getLast().getContents();
  }

  @Test
  void anUnreadableRepositoryIsAProblemUntilTheRestoredClusterHasFixedIt() throws Exception {
    var swarm = new Swarm("c", FeatureLevels.PROGRAM, OLD);
    var other = swarm.repository().toBuilder().setId("other");
    other.getSpecBuilder().setName("other").setUrl(directory.resolve("gone").toString());
    swarm.commit(ChangeSets.create(Kinds.REPOSITORY, other.build()));
    swarm.backUp();

    var first = contents(null);
    assertThat(first.getOnlyRepository()).isEqualTo("nas");
    assertThat(first.getProblemsList()).singleElement().asString().contains("newer backups");

    var restored = swarm.store.state().clusterOrEmpty().toBuilder();
    restored.getRestorationBuilder().setIndex(9).setBackupCreatedAt(Times.timestamp(now));
    swarm.commit(ChangeSets.update(restored.build()));
    swarm.commit(ChangeSets.remove(Kinds.REPOSITORY, "other"));

    var repeated = contents(swarm.store.state());
    assertThat(repeated.getOnlyRepository()).isEmpty();
    assertThat(repeated.getProblemsList()).isEmpty();
  }

  @Test
  void aCopyOnlyReadsTheRepository() throws Exception {
    var swarm = new Swarm("c", FeatureLevels.PROGRAM, OLD);
    var id = swarm.backUp();
    var copy = swarm.store.state().clusterOrEmpty().toBuilder();
    copy.getRestorationBuilder().setCopy(true);
    swarm.commit(ChangeSets.update(copy.build()));

    try (var snapshots = snapshots()) {
      snapshots.open(RepositoryCredentials.of(swarm.store.state(), "nas"), false);
      var state = snapshots.states().getFirst();
      assertThatThrownBy(() -> snapshots.forget(List.of(id), true))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("this cluster is a copy");
      assertThatThrownBy(() -> snapshots.add(state, snapshots.memoryFile()))
          .hasMessageContaining("this cluster is a copy");
    }
  }
}
