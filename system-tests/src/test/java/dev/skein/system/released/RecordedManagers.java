package dev.skein.system.released;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.state.seal.UnlockKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// A release's cluster of three managers with autolock, after a power failure. [ManagersRecorder]
/// shows what it holds.
public record RecordedManagers(Release release) {
  /// The managers are at 1, 2 and 3 in this network, which no other test and no local cluster uses.
  public static final String NETWORK = "127.98.1";

  public static final List<String> NAMES = List.of("m1", "m2", "m3");

  /// The managers that have every log entry.
  public static final List<String> UP_TO_DATE = List.of("m1", "m2");

  /// The manager that failed earlier, and lacks the last changes.
  public static final String LAGGING = "m3";

  /// One for each release that has such a recording.
  public static List<RecordedManagers> all() throws IOException {
    return Release.all().stream()
        .map(RecordedManagers::new)
        .filter(managers -> Files.exists(managers.archive().file()))
        .toList();
  }

  /// The address at which a manager listens.
  public static String address(String name) {
    return NETWORK + "." + (NAMES.indexOf(name) + 1);
  }

  /// Unpacks a manager's data root as `data` in a directory.
  public void unpack(String name, Path parent) throws Exception {
    archive().unpack(name, parent);
  }

  public UnlockKey unlockKey() throws Exception {
    return new UnlockKey(archive().lines("unlock-key.txt").getFirst());
  }

  /// Sends a key to a locked manager, as `skein swarm unlock` does.
  public static void unlock(EngineClient manager, UnlockKey key) throws IOException {
    var body = new JsonObject();
    body.addProperty("UnlockKey", key.text());
    manager.post("/swarm/unlock", body);
  }

  /// The fields of all objects in the release's API responses, in the format of [Answers#objects].
  public List<String> answered() throws Exception {
    return archive().lines("answered.txt");
  }

  /// The fields that a manager has stored, in the format of [StoredObjects#entries].
  public List<String> stored(String name) throws Exception {
    return archive().lines(name.equals(LAGGING) ? "stored-lagging.txt" : "stored.txt");
  }

  private Archive archive() {
    return new Archive(release.directory().resolve("managers.tar.gz"));
  }

  @Override
  public String toString() {
    return release.toString();
  }
}
