package dev.skein.cli.dev;

import dev.skein.cli.client.RequestTarget;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Feeds a [ClusterTimeline] for as long as somebody asks for it. Whatever can hang, as a call to a
/// frozen daemon does, has a thread of its own. Thread-safe.
@RealTime
final class TimelinePoller {
  /// As long as an exercise may take, in which no manager may be left to ask.
  private static final Duration INTEREST = Duration.ofHours(1);

  private static final Duration QUICK = Duration.ofMillis(50);
  private static final Duration SLOW = Duration.ofMillis(500);

  private final DevCluster cluster;
  private final Map<DevNode, ProcessHandle> daemons = new ConcurrentHashMap<>();

  // Guarded by this.
  private @Nullable ClusterTimeline current;
  private long askedAt;

  TimelinePoller(DevCluster cluster) {
    this.cluster = cluster;
  }

  /// The timeline. After a time without interest it begins anew, so that it never has a gap.
  synchronized ClusterTimeline timeline() throws IOException {
    askedAt = System.nanoTime();
    if (current != null) {
      return current;
    }
    var nodes = cluster.nodes();
    var timeline = new ClusterTimeline(InstantSource.system());
    for (var node : nodes) {
      findDaemon(node);
      var state = state(node);
      timeline.add(
          node.name(), node.isManager(), state, state.equals("running") ? node.pulse() : null);
    }
    timeline.begin();
    current = timeline;
    repeat(timeline, () -> lookAtProcesses(timeline, nodes));
    for (var node : nodes) {
      repeat(timeline, () -> feelPulse(timeline, node));
      repeat(timeline, () -> list(timeline, node));
    }
    return timeline;
  }

  /// One look at the cluster.
  @FunctionalInterface
  private interface Look {
    /// Returns the pause before the next one.
    Duration take() throws IOException;
  }

  private void repeat(ClusterTimeline timeline, Look look) {
    Thread.startVirtualThread(() -> {
      for (var pause = Duration.ZERO; Wait.pause(pause) && isWanted(timeline); ) {
        pause = SLOW;
        try {
          pause = look.take();
        } catch (IOException e) {
          // The daemon has ended or lost its leadership, as the next looks will show.
        }
      }
    });
  }

  private synchronized boolean isWanted(ClusterTimeline timeline) {
    if (System.nanoTime() - askedAt > INTEREST.toNanos()) {
      current = null;
    }
    return timeline.equals(current);
  }

  private Duration lookAtProcesses(ClusterTimeline timeline, List<DevNode> nodes) {
    nodes.forEach(node -> timeline.process(node.name(), state(node)));
    return QUICK;
  }

  private String state(DevNode node) {
    var daemon = daemons.get(node);
    return daemon == null ? "stopped" : DevNode.state(daemon);
  }

  /// For a stopped node this searches all processes.
  private void findDaemon(DevNode node) throws IOException {
    daemons.remove(node);
    node.process().ifPresent(daemon -> daemons.put(node, daemon));
  }

  private Duration feelPulse(ClusterTimeline timeline, DevNode node) throws IOException {
    var state = state(node);
    if (state.equals("stopped")) {
      // The search would compete with the election that is being timed.
      Wait.pause(SLOW.multipliedBy(2), "an election");
      findDaemon(node);
    } else if (state.equals("running") && timeline.awaitsPulse(node.name(), SLOW)) {
      timeline.pulse(node.name(), node.pulse());
    }
    return QUICK;
  }

  /// Asks the leader what `node ls`, `service ls` and `service ps` would show.
  private static Duration list(ClusterTimeline timeline, DevNode node) throws IOException {
    if (timeline.leads(node.name())) {
      try (var client = node.client()) {
        var nodes = new ArrayList<Node>();
        var services = new ArrayList<Service>();
        var tasks = new ArrayList<Task>();
        // The tasks first, or a service that shrinks meanwhile would seem to have lost replicas.
        var wanted = RequestTarget.of("/tasks").filter("desired-state", "running");
        client.each(wanted, Task.getDefaultInstance(), tasks::add);
        client.each("/services", Service.getDefaultInstance(), services::add);
        client.each("/nodes", Node.getDefaultInstance(), nodes::add);
        timeline.listed(nodes, services, tasks);
      }
    }
    return SLOW;
  }
}
