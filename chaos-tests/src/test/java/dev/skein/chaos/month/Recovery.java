package dev.skein.chaos.month;

import dev.skein.chaos.lab.LabNode;
import dev.skein.host.process.IoRunnable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// Waits until the cluster serves again. If it does not, acts as the person on call, with the
/// smallest repair first.
record Recovery(MonthCluster cluster, MonthClients clients, Duration limit) {

  /// The time that each repair gets to work.
  private static final Duration AFTER_REPAIR = Duration.ofSeconds(45);

  private record Repair(String text, IoRunnable action) {}

  /// Returns what was wrong and what was done, if a person was needed.
  ///
  /// @throws IOException if no repair helps
  Optional<String> await() throws IOException {
    var begin = System.nanoTime();
    if (cluster.await(limit, () -> trouble(begin).isEmpty())) {
      return Optional.empty();
    }
    var trouble = trouble(begin);
    var done = new ArrayList<String>();
    for (var repair : repairs()) {
      cluster.lab().note("a person sees \"%s\", and %s".formatted(trouble(begin), repair.text()));
      done.add(repair.text());
      try {
        repair.action().run();
      } catch (IOException e) {
        cluster.lab().note("the repair has failed: " + e.getMessage());
      }
      if (cluster.await(AFTER_REPAIR, () -> trouble(begin).isEmpty())) {
        return Optional.of(
            "after %d s: %s; a person %s"
                .formatted(limit.toSeconds(), trouble, String.join(", and ", done)));
      }
    }
    throw new IOException("no repair helps: %s; a person %s".formatted(trouble(begin), done));
  }

  /// What is still wrong; empty if nothing is.
  private String trouble(long sinceNanos) {
    try {
      var stopped = stopped();
      if (!stopped.isEmpty()) {
        return "the daemons of " + stopped + " have ended";
      }
      var ofVisitors = clients.trouble(sinceNanos);
      if (!ofVisitors.isEmpty()) {
        return ofVisitors;
      }
      var now = cluster.placement();
      if (now.ready().size() < cluster.members().size()) {
        return "only " + now.ready() + " are ready";
      }
      return now.unconverged().isEmpty() ? "" : now.unconverged() + " lack replicas";
    } catch (IOException e) {
      return "the managers don't answer: " + e.getMessage();
    }
  }

  private List<LabNode> stopped() throws IOException {
    var stopped = new ArrayList<LabNode>();
    for (var node : cluster.members()) {
      if (!node.isRunning()) {
        stopped.add(node);
      }
    }
    return stopped;
  }

  private List<Repair> repairs() throws IOException {
    var repairs = new ArrayList<Repair>();
    for (var node : stopped()) {
      repairs.add(new Repair("starts the daemon of " + node, node::start));
    }
    for (var service : clients.failing()) {
      var name = MonthStack.service(service);
      repairs.add(
          new Repair(
              "restarts " + name, () -> cluster.skein("service update --detach --force " + name)));
    }
    repairs.add(new Repair("deploys the stack again", cluster::deploy));
    return repairs;
  }
}
