package dev.skein.chaos.command;

import dev.skein.chaos.experiment.Experiment.Guard;
import dev.skein.chaos.host.HostCluster;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.workload.ManagerEndpoint;
import dev.skein.cli.client.ContextStore;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.SshChannel;
import dev.skein.cli.dev.DevCluster;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.UsageException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// Selects the cluster for a command: the local one, or a named one.
final class ClusterSelector {

  private ClusterSelector() {}

  /// The local cluster.
  ///
  /// @throws FailureException if there is none, or another cluster is named
  static Lab of(CommandContext context) throws IOException {
    if (isNamed(context)) {
      // Don't hurt a cluster other than the named one.
      throw new FailureException(
          "exercises are for the local cluster (skein dev) only: leave --host and SKEIN_HOST away,"
              + " and use the default context");
    }
    return local(context)
        .orElseThrow(() ->
            new FailureException(
                "there is no local cluster to experiment with; start one: skein dev up, or as"
                    + " root with a network and a disk for each node: skein dev up --isolated."
                    + " To run a drill or an experiment on servers, name a manager with"
                    + " --host"));
  }

  private static Optional<Lab> local(CommandContext context) throws IOException {
    var cluster = DevCluster.of(context);
    return cluster.nodes().isEmpty()
        ? Optional.empty()
        : Optional.of(Lab.of(cluster, launcher(context)));
  }

  /// Whether the user named a cluster by its API. The `SKEIN_HOST` proposed by `skein dev up` means
  /// the local one.
  static boolean isNamed(CommandContext context) throws IOException {
    if (context.host() != null || !context.contextName().equals(ContextStore.DEFAULT)) {
      return true;
    }
    var named = context.environment().getOrDefault("SKEIN_HOST", "");
    return !named.isEmpty()
        && DevCluster.of(context).nodes().stream().noneMatch(node -> node.host().equals(named));
  }

  /// The named cluster, else the local one.
  ///
  /// @param label label that nodes of a named cluster need before faults are allowed
  /// @param via more managers of the named cluster, in the format of `--host`
  static ChaosCluster cluster(CommandContext context, String label, List<String> via)
      throws IOException {
    if (!isNamed(context)) {
      if (!via.isEmpty()) {
        throw new UsageException("--via names more managers of the cluster that --host names");
      }
      return of(context);
    }
    var hosts = new ArrayList<ManagerEndpoint>();
    hosts.add(ManagerEndpoint.remote(context.endpoint(), context.tls(), context::nanoTime));
    for (var each : via) {
      try {
        var address = DaemonAddress.parse(each);
        hosts.add(ManagerEndpoint.remote(address, context.tls(), context::nanoTime));
      } catch (IllegalArgumentException e) {
        throw new UsageException("--via: " + e.getMessage());
      }
    }
    var run = Long.toString(context.now().toEpochMilli(), Character.MAX_RADIX);
    var cluster = HostCluster.of(hosts, label, run, directory(context), launcher(context));
    // All managers have answered. From now on, faults make them unreachable on purpose.
    SshChannel.hideMessages(true);
    return cluster;
  }

  /// The named cluster, else the local one if it exists.
  static Optional<? extends ChaosCluster> present(CommandContext context) throws IOException {
    return isNamed(context) ? Optional.of(cluster(context)) : local(context);
  }

  /// The cluster for commands that inject no faults.
  static ChaosCluster cluster(CommandContext context) throws IOException {
    return cluster(context, Guard.DEFAULT.requireLabel(), List.of());
  }

  /// The directory of run records, which needs no running cluster: inside the local cluster's
  /// directory, or beside it for named clusters.
  static Path directory(CommandContext context) throws IOException {
    var root = DevCluster.of(context).root();
    return isNamed(context) ? root.resolveSibling("chaos") : root.resolve("chaos");
  }

  private static String launcher(CommandContext context) throws FailureException {
    var launcher = context.environment().get("SKEIN_LAUNCHER");
    if (launcher == null || launcher.isEmpty()) {
      throw new FailureException("run this through the skein script, which starts the daemons too");
    }
    return launcher;
  }
}
