package dev.skein.chaos.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.NeedsRoot;
import dev.skein.testcluster.Outcome;
import dev.skein.testcluster.Script;
import dev.skein.testing.ReleaseOnly;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A node known only by its API is cut off, and recovers although nothing can reach it meanwhile.
/// Needs root, for the nodes' own networks.
@NeedsRoot
@ReleaseOnly(cheaper = "DeadMansSwitchTest", gateRows = "cut off a worker")
class HostPartitionStoryTest {

  private static final String FILTERS =
      """
      {at: 1s, fault: partition, target: worker, for: 12s},
        {at: 17s, fault: loss, target: worker, for: 3s, options: {percent: 10}},
        {at: 24s, fault: reset, target: worker, for: 3s},
        {at: 31s, fault: partition.out, target: worker, for: 3s},
        {at: 38s, fault: partition.in, target: worker, for: 3s}\
      """;

  @TempDir private Path directory;

  private Outcome skein(LabNode asked, String... words) throws Exception {
    var all = new String[words.length + 2];
    all[0] = "--host";
    all[1] = "unix://" + asked.socket();
    System.arraycopy(words, 0, all, 2, words.length);
    var environment = Map.of("SKEIN_DEV_ROOT", directory.resolve("dev").toString());
    return Script.run(Launcher.script(), environment, all);
  }

  private String experiment(String steps) throws IOException {
    var text =
        """
        apiVersion: chaos/v1
        title: A worker has faults
        workload: {clients: 1, keys: 4, rate: 10/s, services: 1, replicas: 2}
        method: [%s]
        verify: [linearizable, no_lost_ack, converged<120s]
        """
            .formatted(steps);
    return Files.writeString(directory.resolve("cut.yaml"), text).toString();
  }

  private static String tables(LabNode node) throws IOException, InterruptedException {
    var process = new ProcessBuilder(node.inside("nft", "list", "tables")).start();
    var text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).isZero();
    return text;
  }

  @Test
  void aNodeIsCutOffByItsOwnPacketFilterAndHealedByItsOwnClock() throws Exception {
    var file = experiment(FILTERS);
    try (var lab = TestLab.create(Launcher.script(), TestLab.Plan.of(1, 1))) {
      var manager = lab.node("m1");
      var worker = lab.node("w1");
      assertThat(skein(manager, "chaos", "run", file).failed().err())
          .contains("chaos.allowed=true");
      skein(manager, "node", "update", "--label-add", "chaos.allowed=true", "w1").ok();
      var run = new Outcome[1];
      var failed = new Exception[1];
      var running =
          Thread.ofPlatform()
              .start(() -> {
                try {
                  run[0] = skein(manager, "chaos", "run", file);
                } catch (Exception e) {
                  failed[0] = e;
                }
              });
      Await.soon("the worker is cut off", () -> assertThat(tables(worker)).contains("skein_fault"));
      running.join();
      assertThat(failed[0]).isNull();
      assertThat(run[0].ok().text())
          .contains("PASSED")
          .contains("partition at w1 has ended", "partition.in at w1 has ended")
          .contains("partition.out at w1 has ended", "loss at w1 has ended")
          .contains("reset at w1 has ended")
          .doesNotContain("skipped", "failed");
      assertThat(tables(worker)).doesNotContain("skein_fault");
      // The worker flaps now, and so gets no replica that can run elsewhere.
      var create = "service create --detach --name victim --constraint node.hostname==w1 --process";
      skein(manager, (create + " -- sleep 1000").split(" ")).ok();
      // These would also hit the job of an earlier fault that ends late, so each has its own run.
      for (var fault : List.of("task.hang, for: 2s", "task.kill", "crash, for: 3s")) {
        Await.soon("a task runs on the worker", () -> assertThat(worker.tasks()).isNotEmpty());
        var alone = experiment("{at: 1s, target: worker, fault: %s}".formatted(fault));
        var told = fault.replaceFirst(",.*", "") + " at w1";
        assertThat(skein(manager, "chaos", "run", alone).ok().text())
            .contains("PASSED", fault.contains("for:") ? told + " has ended" : told)
            .doesNotContain("skipped", "failed");
      }
      skein(manager, "service", "rm", "victim").ok();
      assertThat(skein(manager, "service", "ls", "-q").ok().text()).isEmpty();
    }
  }
}
