package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.dev.DevCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.state.SnapshotCodec;
import dev.skein.state.seal.UnlockKey;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// The steps of `system-tests/record-managers`, in which a release's own daemons and commands write
/// the data of [RecordedManagers].
public final class ManagersRecorder {
  private static final Map<String, String> ENVIRONMENT =
      Map.of("SKEIN_NO_BUILD", "1", "PATH", "/usr/sbin:/usr/bin:/sbin:/bin");

  private final Path work;
  private final DevNode m1;
  private final DevNode m2;
  private final DevNode m3;
  private final List<DevNode> managers;
  private int changes;

  private ManagersRecorder(Path work) {
    this.work = work;
    m1 = node(work, "m1");
    m2 = node(work, "m2");
    m3 = node(work, RecordedManagers.LAGGING);
    managers = List.of(m1, m2, m3);
  }

  private static DevNode node(Path work, String name) {
    return new DevNode(name, RecordedManagers.address(name), work.resolve(name));
  }

  /// `record WORK` writes the archive's files into that directory, with the release at
  /// `WORK/program`. `clean WORK` removes what the managers have left on the machine.
  public static void main(String[] arguments) throws Exception {
    var recorder = new ManagersRecorder(Path.of(arguments[1]));
    if (arguments[0].equals("record")) {
      recorder.record();
    } else {
      recorder.clean();
    }
  }

  private void record() throws Exception {
    var key = createCluster();
    createFirstObjects();
    awaitNewSnapshots(managers);

    skein("service update -q --env-add ROUND=2 everywhere");
    var laggingDigest = awaitSameState(managers);
    Recorder.kill(m3);
    recordStored(m3, key, laggingDigest, "stored-lagging.txt");
    Await.soon(
        "m3 is down", () -> assertThat(skein("node ls --filter name=m3")).contains(" Down "));

    skein("config create late ?", file("late", "m3 lacks this"));
    awaitNewSnapshots(List.of(m1, m2));
    // The log after the last snapshots has entries of two leaders.
    skein("node lead m1");
    skein("service rm removed");
    skein("node lead m2");
    skein("secret update -d password ?", file("password", "the present password"));
    skein("service update -d --label-add updated=yes pending");

    var digest = Await.value("the state rests", Await.SOON, () -> Optional.of(recordResponses()));
    // Both at once, or the survivor would react to the other's failure.
    DevNode.signal(
        "KILL", List.of(m1.process().orElseThrow().pid(), m2.process().orElseThrow().pid()));
    for (var manager : List.of(m1, m2)) {
      Recorder.kill(manager);
      recordStored(manager, key, digest, "stored.txt");
    }
    Files.writeString(work.resolve("unlock-key.txt"), key.text() + "\n");
  }

  private UnlockKey createCluster() throws Exception {
    for (var manager : managers) {
      manager.create(ENVIRONMENT);
      manager.start(launcher());
    }
    for (var manager : managers) {
      Await.soon(
          manager.name() + " responds", () -> assertThat(DevCluster.answers(manager)).isTrue());
    }
    // The certificates expire soon, so that the tests take the same path today and years from now.
    skein(
        "swarm init --listen-addr ? --advertise-addr ? --autolock --cert-expiry 1h"
            + " --dispatcher-heartbeat 5s",
        m1.rpc(),
        m1.rpc());
    var token = skein("swarm join-token -q manager");
    for (var manager : List.of(m2, m3)) {
      skein(
          manager,
          "swarm join --listen-addr ? --advertise-addr ? --token ? ?",
          manager.rpc(),
          manager.rpc(),
          token,
          m1.rpc());
    }
    return new UnlockKey(skein("swarm unlock-key -q"));
  }

  private void createFirstObjects() throws Exception {
    skein("secret create password ?", file("password", "the first password"));
    skein("config create greeting ?", file("greeting", "hello from three managers"));
    skein("node update --label-add zone=east m3");
    skein(
        "service create -q --name everywhere --mode global --restart-delay 0s --process -- sleep"
            + " 1000000");
    skein("service create -d --name removed --replicas 0 --process -- true");
    // No node has this zone, so these tasks stay pending.
    skein(
        "service create -d --name pending --replicas 2 --constraint node.labels.zone==none"
            + " --secret password --config greeting --process -- sleep 1");
  }

  /// A short interval brings a snapshot, and a long one keeps later entries in the log.
  private void awaitNewSnapshots(List<DevNode> running) throws Exception {
    long before;
    try (var client = m1.client()) {
      before = client.object("/skein/v1/state").get("Index").getAsLong();
    }
    skein("swarm update --snapshot-interval 10");
    for (var manager : running) {
      Await.soon(
          manager.name() + " has a new snapshot",
          () -> {
            // Each change adds a log entry.
            skein("node update --label-add ? m1", "change=" + ++changes);
            assertThat(StoredObjects.snapshotIndex(manager.data())).isGreaterThan(before);
          });
    }
    skein("swarm update --snapshot-interval 9000");
  }

  /// Returns the digest of the state, once the managers agree on it.
  private static String awaitSameState(List<DevNode> running) throws Exception {
    return Await.value(
        "the managers have the same state",
        Await.SOON,
        () -> {
          var digests = new HashSet<String>();
          for (var manager : running) {
            try (var client = manager.client()) {
              digests.add(client.object("/skein/v1/state").get("Digest").getAsString());
            }
          }
          assertThat(digests).hasSize(1);
          return digests.stream().findAny();
        });
  }

  /// Writes the API's objects, and returns the state's digest. Fails if the state has changed
  /// meanwhile.
  private String recordResponses() throws Exception {
    var digest = awaitSameState(List.of(m1, m2));
    try (var client = m1.client()) {
      Recorder.write(work.resolve("answered.txt"), new Answers(client).objects());
    }
    assertThat(awaitSameState(List.of(m1, m2))).isEqualTo(digest);
    return digest;
  }

  /// The digest proves that this build has read exactly what the release had in memory.
  private void recordStored(DevNode manager, UnlockKey key, String digest, String file)
      throws IOException {
    var stored = StoredObjects.ofLockedManager(manager.data(), key);
    assertThat(SnapshotCodec.digest(stored))
        .as("the stored state of %s; if the leader wrote just then, record again", manager.name())
        .isEqualTo(digest);
    Recorder.write(work.resolve(file), StoredObjects.entries(stored));
  }

  private void clean() throws Exception {
    for (var manager : managers) {
      Recorder.kill(manager);
      manager.removeTasks();
    }
  }

  private String file(String name, String content) throws IOException {
    return Files.writeString(work.resolve(name), content).toString();
  }

  private String launcher() {
    return work.resolve("program/skein").toString();
  }

  private String skein(String line, String... values) throws Exception {
    return skein(m1, line, values);
  }

  /// Runs a command of the release, and returns its output.
  private String skein(DevNode manager, String line, String... values) throws Exception {
    var command = new ArrayList<>(List.of(launcher(), "-H", manager.host()));
    command.addAll(List.of(Cli.words(line, values)));
    return Command.run(command, ENVIRONMENT).ok().out().strip();
  }
}
