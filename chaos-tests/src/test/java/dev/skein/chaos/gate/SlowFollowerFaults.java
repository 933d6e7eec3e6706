package dev.skein.chaos.gate;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.chaos.lab.Lab;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// Faults of the catalogue that hit a manager while another one, a follower, has a slow disk. That
/// follower has log entries queued that it has not stored, just when the quorum comes to need it.
final class SlowFollowerFaults {
  private static final Fault SLOW_DISK = FaultCatalogue.find("disk.slow").orElseThrow();

  static final Fault PARTITION = withSlowFollower("partition");
  static final Fault RESET = withSlowFollower("reset");
  static final Fault KILL = withSlowFollower("kill");
  static final Fault LEAD = withSlowFollower("lead");
  static final List<Fault> ALL = List.of(PARTITION, RESET, KILL, LEAD);

  /// How many log entries the cluster commits with the slow disk, before and after the other fault.
  private static final int ENTRIES_AROUND_FAULT = 50;

  private static final Duration WITHIN = Duration.ofMinutes(2);
  private static final int ANSWER_SECONDS = 20;

  private SlowFollowerFaults() {}

  private static Fault withSlowFollower(String name) {
    var fault = FaultCatalogue.find(name).orElseThrow();
    return new Fault(
        "slow-follower." + name,
        fault.summary() + ", while another follower's disk is slow",
        "The disk is slow from before the fault until after it. No acknowledged write is lost.",
        Stream.concat(SLOW_DISK.needs().stream(), fault.needs().stream()).toList(),
        true,
        SLOW_DISK.options(),
        target -> inject(fault, target));
  }

  private static Injection inject(Fault fault, FaultTarget target) throws IOException {
    var cluster = target.cluster();
    var followers =
        cluster.followers(WITHIN).stream().filter(node -> !node.equals(target.member())).toList();
    var follower = followers.get(target.random().nextInt(followers.size()));
    var slowDisk = injectAt(follower, SLOW_DISK, target.options(), target);
    Injection injection;
    try {
      awaitCommits(cluster);
      injection = injectAt(target.member(), fault, Map.of(), target);
    } catch (IOException | RuntimeException e) {
      slowDisk.end();
      throw e;
    }
    return () -> {
      try {
        injection.end();
        awaitCommits(cluster);
      } finally {
        slowDisk.end();
      }
    };
  }

  private static Injection injectAt(
      ChaosNode node, Fault fault, Map<String, String> options, FaultTarget outer)
      throws IOException {
    return fault.inject(
        new FaultTarget(
            outer.cluster(),
            node,
            FaultCatalogue.options(fault, options),
            outer.deadman(),
            outer.random()));
  }

  private static void awaitCommits(ChaosCluster cluster) throws IOException {
    var goal = highestIndex(cluster) + ENTRIES_AROUND_FAULT;
    cluster.await(
        ENTRIES_AROUND_FAULT + " entries are committed while a follower's disk is slow",
        WITHIN,
        () -> highestIndex(cluster) >= goal);
  }

  /// Asks all managers, because the slow one or one that has just returned is behind.
  private static long highestIndex(ChaosCluster cluster) throws IOException {
    var highest = 0L;
    for (var manager : ((Lab) cluster).managers()) {
      try (var client = manager.client(ANSWER_SECONDS)) {
        highest = Math.max(highest, Json.number(client.object("/skein/v1/state"), "Index", 0));
      } catch (ApiException e) {
        // A manager that is still starting has no state yet.
      }
    }
    return highest;
  }
}
