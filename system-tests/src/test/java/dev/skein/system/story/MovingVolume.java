package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.client.Standbys;
import dev.skein.system.client.Tasks;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.TestNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.regex.Pattern;

/// A container that keeps appending rows to a file in its volume, on one of two nodes. The volume
/// also has a file that never changes.
final class MovingVolume {
  private static final Pattern OLD_COPY = Pattern.compile("The old copy stays in (\\S+)");

  private final TestNode manager;
  private final byte[] archive = new byte[1 << 20];
  private TestNode owner;
  private TestNode other;
  private Set<String> task = Set.of();
  private String seen = "";
  private boolean hasStandby;

  private MovingVolume(TestNode manager, TestNode owner, TestNode other) {
    this.manager = manager;
    this.owner = owner;
    this.other = other;
    new Random(1).nextBytes(archive);
  }

  /// Creates the service, and waits until it writes on `owner`.
  static MovingVolume start(TestNode manager, TestNode owner, TestNode other, String image)
      throws Exception {
    var ledger = new MovingVolume(manager, owner, other);
    ledger.skein("node update --label-add ledger=yes ?", owner.name());
    ledger.skein(
        """
        service create -d --name ledger --init --constraint node.labels.ledger==yes
          --mount src=ledger,dst=/data ? sh -c ?
        """,
        image,
        "while echo $RANDOM >>/data/rows; do sleep 0.2; done");
    ledger.task = ledger.awaitTask();
    ledger.skein("node update --label-add ledger=yes ?", other.name());
    Files.write(ledger.file("archive"), ledger.archive);
    ledger.requireGoesOn();
    return ledger;
  }

  /// Gives the volume a standby on the other node.
  void addStandby() throws Exception {
    skein("service update -d --standby-every 2s --standby-freeze-limit 1m ledger");
    hasStandby = true;
    requireGoesOn();
  }

  void removeStandby() throws Exception {
    skein("service update -d --standby=false ledger");
    hasStandby = false;
    Await.soon(
        other.name() + " has retired the standby",
        () -> assertThat(other.data().resolve("volumes/.standby")).isEmptyDirectory());
  }

  /// Moves the volume to the other node, and fails unless that node gets every row.
  void move() throws Exception {
    // After a change of the leader, a node counts as ready before it has opened its new session.
    var told =
        Await.value(
                "both nodes have a session with the leader",
                Await.SOON,
                () ->
                    Optional.of(manager.cli().run("volume", "move", "ledger", "--to", other.name()))
                        .filter(answer -> !answer.toString().contains("has no session")))
            .ok()
            .out();
    var oldCopy = OLD_COPY.matcher(told);
    assertThat(oldCopy.find()).as(told).isTrue();
    var rows = Path.of(oldCopy.group(1), "_data", "rows");
    seen = awaitRows(rows);
    assertThat(file("rows")).doesNotExist();
    var former = owner;
    owner = other;
    other = former;
    task = awaitTask();
    requireGoesOn();
  }

  /// Fails unless the same task goes on writing, no byte is lost, and a standby follows.
  void requireGoesOn() throws Exception {
    requireWrites();
    if (hasStandby) {
      Standbys.awaitCaughtUp(manager.cli(), "ledger", other.name());
    }
  }

  /// Fails unless the same task goes on writing, and no byte is lost.
  private void requireWrites() throws Exception {
    seen = awaitRows(file("rows"));
    Await.soon(
        "the ledger grows on " + owner.name(),
        () -> assertThat(Files.size(file("rows"))).isGreaterThan(seen.length()));
    assertThat(file("archive")).hasBinaryContent(archive);
    assertThat(awaitTask()).isEqualTo(task);
  }

  private String awaitRows(Path file) throws Exception {
    var rows = Await.value(file + " exists", Await.SOON, () -> Optional.of(Files.readString(file)));
    assertThat(rows).as("%s", file).startsWith(seen);
    return rows;
  }

  private Set<String> awaitTask() throws Exception {
    return Tasks.ids(Tasks.awaitRunning(manager, "ledger", 1));
  }

  private Path file(String name) {
    return owner.data().resolve("volumes/ledger/_data").resolve(name);
  }

  private String skein(String line, String... values) {
    return manager.cli().ok(words(line, values));
  }
}
