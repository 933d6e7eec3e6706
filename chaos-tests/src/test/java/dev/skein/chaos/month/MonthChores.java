package dev.skein.chaos.month;

import dev.skein.chaos.month.MonthPlan.Event;
import dev.skein.cli.dev.DevNode;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/// Does the month's chores with the commands that an operator would use.
final class MonthChores {

  /// How long a daemon is away in a restart: about as long as a package's upgrade takes.
  private static final Duration RESTART = Duration.ofSeconds(10);

  private static final int WEB_REPLICAS = 3;

  private final MonthCluster cluster;
  private final MonthClients clients;
  private final MonthFaults faults;

  MonthChores(MonthCluster cluster, MonthClients clients, MonthFaults faults) {
    this.cluster = cluster;
    this.clients = clients;
    this.faults = faults;
  }

  /// Returns when the chore is done.
  ///
  /// @param before the placement at the day's beginning
  void perform(int day, Event chore, Victim victim, Placement before) throws IOException {
    switch (chore.kind()) {
      case DEPLOY -> {
        cluster.stack().set("VERSION", Integer.toString(day));
        cluster.deploy();
      }
      case ROLLBACK -> cluster.skein("stack rollback " + MonthStack.NAME);
      case EDIT -> {
        var service = MonthStack.service(Victim.service(chore.subject()));
        cluster.skein("service update --env-add EDITED=%d %s".formatted(day, service));
      }
      case SCALE -> {
        var replicas = before.nodes(Check.WEB).size() > WEB_REPLICAS ? 0 : 1;
        var web = MonthStack.service(Check.WEB);
        cluster.skein("service scale %s=%d".formatted(web, WEB_REPLICAS + replicas));
      }
      case DRAIN, REBOOT -> drain(victim, chore.kind() == EventKind.REBOOT);
      case DAEMON_RESTART -> restartDaemon(victim.node());
      case CHECKPOINT -> checkpoint(day);
      case ADD_NODE -> {
        cluster.joinSpare();
        clients.readmit(victim.node());
      }
      default -> throw new IllegalArgumentException(chore + " is no chore");
    }
  }

  /// A checkpoint is refused during a backup, with the advice to wait.
  private void checkpoint(int day) throws IOException {
    var line =
        "volume checkpoint %s --name day-%d".formatted(MonthStack.service(Check.DATABASE), day);
    cluster.require(
        "the database gets a checkpoint",
        () -> {
          cluster.skein(line);
          return true;
        });
  }

  /// `skein node reboot` needs systemd, so a reboot takes its steps one by one.
  private void drain(Victim victim, boolean reboots) throws IOException {
    var node = victim.node();
    cluster.skein("node update --availability drain " + node);
    try {
      cluster.require(
          "the replicas of " + node + " run elsewhere",
          () -> {
            var now = cluster.placement();
            return now.unconverged().isEmpty()
                && now.replicas().stream().noneMatch(replica -> replica.node().equals(node));
          });
      if (reboots) {
        faults.inject(EventKind.REBOOT, victim).end();
      }
    } finally {
      cluster.skein("node update --availability active " + node);
    }
  }

  private void restartDaemon(String name) throws IOException {
    var node = cluster.lab().node(name);
    var daemon = node.daemon().orElseThrow(() -> new IOException(name + " has no daemon"));
    DevNode.signal("TERM", List.of(daemon.pid()));
    cluster.hold(RESTART);
    cluster.require("the daemon of " + name + " ends", () -> !node.isRunning());
    node.start();
  }
}
