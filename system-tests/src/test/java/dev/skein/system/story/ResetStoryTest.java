package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.TestLab;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testing.ReleaseOnly;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Programs without keepalives hold idle connections between two nodes, with the default settings.
/// The services on w1 are the ones that can be replaced.
@NeedsRoot
@ReleaseOnly(cheaper = {"ResetsAsRootTest", "LostEndpointsTest", "NetworkDispatchTest"})
final class ResetStoryTest {
  private static final Duration TARGET = Duration.ofSeconds(30);
  private static final String SERVER =
      "exec socat TCP-LISTEN:81,fork SYSTEM:\"echo open >>$0; cat; echo closed >>$0\",nofork";
  private static final String CLIENT = "while :; do socat -u TCP:$0 /dev/null; sleep 0.2; done";
  private static final String CUT =
      "table inet cut { chain in { type filter hook prerouting priority -500; policy drop; };"
          + " chain out { type filter hook postrouting priority 500; policy drop; }; }";

  private static void create(Cli cli, String name, String options, String script, Object argument) {
    var line = "service create --name ? --network net " + options + " --process -- sh -c ? ?";
    cli.ok(words(line, name, script, argument.toString()));
  }

  private static void awaitLines(Path file, String... lines) throws Exception {
    Await.soon(
        file.getFileName() + " has its lines",
        () -> assertThat(Files.readAllLines(file)).containsExactlyInAnyOrder(lines));
  }

  @Test
  void connectionsSurviveACutAndAreResetAfterANodesDeath(@TempDir Path directory) throws Exception {
    var db = Files.createFile(directory.resolve("db"));
    var locks = Files.createFile(directory.resolve("locks"));
    try (var lab = TestLab.create(Launcher.script(), TestLab.Plan.of(1, 1))) {
      var cli = new Cli("unix://" + lab.node("m1").socket());
      var w1 = lab.node("w1");
      var onManager = "-d --constraint node.role==manager";
      cli.ok(words("network create -d overlay net"));
      cli.ok(words("node update --availability pause m1"));
      create(cli, "db", "-d -p 8081:81", SERVER, db);
      create(cli, "holder", "-d", CLIENT, "locks:81");
      lab.await(ClusterCondition.converged("db"), Await.SOON);
      lab.await(ClusterCondition.converged("holder"), Await.SOON);
      cli.ok(words("node update --availability active m1"));
      create(cli, "locks", onManager, SERVER, locks);
      create(cli, "by-name", onManager, CLIENT, "db:81");
      create(cli, "by-port", onManager, CLIENT, lab.node("m1").address() + ":8081");
      awaitLines(db, "open", "open");
      awaitLines(locks, "open");

      // The holder's replacement connects during the cut, and is stopped after it.
      Programs.output(w1.inside("nft", CUT));
      awaitLines(locks, "open", "open");
      Programs.output(w1.inside("nft", "delete table inet cut"));
      awaitLines(locks, "open", "open", "closed");
      Await.soon(
          "the replacements have stopped", () -> assertThat(lab.node("m1").tasks()).hasSize(3));
      assertThat(Files.readAllLines(db)).containsExactly("open", "open");

      Programs.output(w1.inside("nft", CUT));
      var death = System.nanoTime();
      w1.cutPower();
      awaitLines(locks, "open", "open", "closed", "open", "closed");
      var server = Duration.ofNanos(System.nanoTime() - death);
      awaitLines(db, "open", "open", "open", "open");
      var clients = Duration.ofNanos(System.nanoTime() - death);

      System.out.println("reset at the server: " + server + "; clients reconnected: " + clients);
      assertThat(List.of(server, clients)).allMatch(time -> time.compareTo(TARGET) < 0);

      // The lab can clean up only after a node whose disk is mounted.
      w1.start();
    }
  }
}
