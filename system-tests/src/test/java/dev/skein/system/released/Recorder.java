package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.TaskProcesses;
import dev.skein.node.swarm.TaskLeftovers;
import dev.skein.state.SnapshotCodec;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.worker.sandbox.Layers;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;

/// The steps of `system-tests/record-release` that need Java.
public final class Recorder {
  private Recorder() {}

  /// `record WORK` notes what the swarm in that directory answers and stores, and kills it. `clean
  /// WORK` removes what the swarm has left on the machine. `sandbox WORK` starts a containerd for
  /// each node, and writes the variables that lead to it. It also starts a registry, and writes the
  /// name of an image there to `small-image`.
  public static void main(String[] arguments) throws Exception {
    var work = Path.of(arguments[1]);
    if (arguments[0].equals("sandbox")) {
      var sandbox = Sandbox.create(work.resolve("sandbox"));
      for (var node : List.of("m1", "w1")) {
        var variables = sandbox.add(node, List.of()).entrySet().stream().map(Object::toString);
        write(work.resolve(node + "/environment"), variables.toList());
      }
      pushSmallImage(sandbox, work);
      return;
    }
    var manager = new DevNode("m1", "", work.resolve("m1"));
    var worker = new DevNode("w1", "", work.resolve("w1"));
    if (arguments[0].equals("record")) {
      record(manager, work);
      kill(worker);
      return;
    }
    for (var node : List.of(manager, worker)) {
      kill(node);
      TaskLeftovers.remove(node.data());
    }
    Sandbox.remove(work.resolve("sandbox"));
  }

  /// Its layer goes into the archive twice, for which busybox is too large.
  private static void pushSmallImage(Sandbox sandbox, Path work) throws IOException {
    var files = Files.createDirectory(work.resolve("small"));
    Files.writeString(files.resolve("greeting"), "from the registry\n");
    var image = sandbox.registry().push("small", "1", Map.of(), List.of(Layers.pack(files)));
    Files.writeString(work.resolve("small-image"), image);
  }

  private static void record(DevNode manager, Path work) throws Exception {
    var out = work.resolve("out");
    try (var client = manager.client()) {
      var answers = new Answers(client);
      var log = new Cli(manager.host()).ok("service", "logs", "--raw", "reader");
      write(out.resolve("reports.txt"), answers.reports());
      write(out.resolve("task-variables.txt"), Answers.taskVariables(log));
      write(out.resolve("metrics.txt"), answers.metrics());
      Manual.read(work.resolve("program"), client.object("/skein/openapi.json"))
          .removeUndocumented(out);
    }
    // The leader also writes by itself, for example its list of problems.
    var digest =
        Await.value("the state rests", Await.SOON, () -> Optional.of(recordObjects(manager, work)));
    // A daemon that ends in order might fold its log into a snapshot.
    kill(manager);
    // The digest proves that this build has read exactly what the release had in memory.
    var stored = StoredObjects.ofManager(manager.data());
    assertThat(SnapshotCodec.digest(stored)).as("the stored state").isEqualTo(digest);
    var backup = new Release(out).backup();
    assertThat(SnapshotCodec.digest(StoredObjects.ofBackup(backup)))
        .as("the backup")
        .isEqualTo(digest);
    write(work.resolve("stored.txt"), StoredObjects.entries(stored));
  }

  /// Writes the backup and the API's objects, and returns the state's digest. Fails if the state
  /// has changed meanwhile.
  private static String recordObjects(DevNode manager, Path work) throws Exception {
    var release = new Release(work.resolve("out"));
    try (var client = manager.client()) {
      var digest = client.object("/skein/v1/state").get("Digest");
      Files.deleteIfExists(release.backup());
      var backup =
          Cli.words(
              "? -H ? swarm backup --passphrase-file ? ?",
              work + "/program/skein",
              manager.host(),
              work + "/passphrase",
              release.backup().toString());
      Command.run(List.of(backup), Map.of("SKEIN_NO_BUILD", "1")).ok();
      write(work.resolve("answered.txt"), new Answers(client).objects());
      assertThat(client.object("/skein/v1/state").get("Digest")).isEqualTo(digest);
      return digest.getAsString();
    }
  }

  static void write(Path file, Collection<String> entries) throws IOException {
    Files.write(file, new TreeSet<>(entries));
  }

  /// Ends the daemon and its tasks as a power failure does.
  static void kill(DevNode node) throws Exception {
    Await.soon(
        node.name() + "'s processes end",
        () -> {
          node.signalAll("KILL");
          assertThat(node.process()).isEmpty();
          assertThat(TaskProcesses.of(node.data())).isEmpty();
        });
  }
}
