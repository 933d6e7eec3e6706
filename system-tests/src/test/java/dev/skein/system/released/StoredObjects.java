package dev.skein.system.released;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.MapEntry;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.skein.node.identity.IdentityStore;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStateMachine;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.ratis.storage.OfflineRaftState;
import dev.skein.state.ratis.storage.RaftDirectory;
import dev.skein.state.ratis.storage.SnapshotFiles;
import dev.skein.state.seal.DataKeyFile;
import dev.skein.state.seal.Passphrase;
import dev.skein.state.seal.UnlockKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;

/// Reads a manager's state without a daemon, and lists all fields, also those that the API hides.
final class StoredObjects {
  private StoredObjects() {}

  /// The snapshot in a data root, with the log entries after it.
  static ClusterState ofManager(Path data) throws IOException {
    return read(data, new IdentityStore(data.resolve("identity.pem")));
  }

  /// Like [#ofManager], for a manager with autolock.
  static ClusterState ofLockedManager(Path data, UnlockKey key) throws IOException {
    var identity = new IdentityStore(data.resolve("identity.pem"));
    identity.unlock(key);
    return read(data, identity);
  }

  private static ClusterState read(Path data, IdentityStore identity) throws IOException {
    var wrapping = identity.wrappingKey();
    var keys = DataKeyFile.load(data.resolve("data-keys"), wrapping, new SecureRandom());
    var machine = new ClusterStateMachine();
    OfflineRaftState.readStored(data.resolve("raft"), machine, keys);
    return machine.state();
  }

  /// The index of the last snapshot in a data root; negative if it has none.
  static long snapshotIndex(Path data) throws IOException {
    return SnapshotFiles.latest(RaftDirectory.read(data.resolve("raft")).snapshots()).getIndex();
  }

  static ClusterState ofBackup(Path file) throws IOException {
    try (var in = Files.newInputStream(file)) {
      return ClusterBackup.read(in, new Passphrase(Release.PASSPHRASE.getBytes(UTF_8))).state();
    }
  }

  /// Fails unless the state has every recorded entry, and no further object.
  static void requireKept(Release release, List<String> recorded, ClusterState state) {
    var today = entries(state);
    release.requireKept("the stored objects", recorded, today);
    assertThat(today.stream().filter(entry -> entry.matches("\\w+/\\w+ is set")))
        .as("no removed object is back")
        .isSubsetOf(recorded);
  }

  /// Entries like `service/ID.spec.name = web`.
  static List<String> entries(ClusterState state) {
    var entries = new ArrayList<String>();
    Kinds.ALL.forEach(kind -> add(state, kind, entries));
    return entries;
  }

  private static <M extends Message> void add(
      ClusterState state, Kind<M> kind, List<String> entries) {
    for (var object : state.objects(kind).values()) {
      add(kind + "/" + kind.id(object), object, entries);
    }
  }

  private static void add(String path, Object value, List<String> entries) {
    switch (value) {
      case MapEntry<?, ?> pair -> add(path + "[" + pair.getKey() + "]", pair.getValue(), entries);
      case Message message -> {
        entries.add(path + " is set");
        message
            .getAllFields()
            .forEach((field, each) -> add(path + "." + field.getName(), each, entries));
      }
      case List<?> list -> {
        for (var i = 0; i < list.size(); i++) {
          add(list.get(i) instanceof MapEntry ? path : path + "[" + i + "]", list.get(i), entries);
        }
      }
      case ByteString bytes -> entries.add(path + " = " + TextFormat.escapeBytes(bytes));
      default -> add(path, ByteString.copyFromUtf8(value.toString()), entries);
    }
  }
}
