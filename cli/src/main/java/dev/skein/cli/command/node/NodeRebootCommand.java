package dev.skein.cli.command.node;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.SshChannel;
import dev.skein.cli.command.task.NodeLookup;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.RollingRun;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Reboot;
import dev.skein.proto.v1.RebootRequest;
import dev.skein.proto.v1.RebootResponse;
import dev.skein.proto.v1.RebootState;
import java.io.IOException;
import java.time.Duration;

/// `skein node reboot`
final class NodeRebootCommand {
  /// Over ssh, each look at a machine that reboots is a failed login.
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(1);

  private static final int SILENT_TIMEOUTS_MAX = 2;

  private NodeRebootCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] [NODE...]",
            "Reboot nodes one at a time: workers, managers, then the leader. Skein"
                + " drains each node first, and waits for services to recover before"
                + " continuing. Tasks are replaced, so only data in persistent volumes"
                + " survives. Without NODE, follow the current reboot or show the last result.")
        .flags(
            Flag.bool("all", "Reboot all nodes"),
            Flag.bool("stop", "Stop the current reboot, or dismiss a failed one"),
            Flag.duration("timeout", "Timeout for each step on a node").byDefault("10m"),
            Flag.bool("detach", 'd', "Do not wait for completion"),
            Confirmation.FORCE)
        .naming(Naming.NODES)
        .examples("skein node reboot node-2", "skein node reboot --all --timeout 20m")
        .calls(NodeRebootCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    Reboot reboot = begin(context, arguments, client);
    if (reboot.getId().isEmpty()) {
      throw new UsageException("this swarm has had no reboot: name nodes, or give --all");
    }
    var patience = Times.duration(reboot.getTimeout()).multipliedBy(SILENT_TIMEOUTS_MAX);
    SshChannel.hideMessages(true);
    try {
      return new RollingRun("reboot", "skein node reboot", LOOK_AGAIN, patience)
          .follow(context, arguments, client, progress(reboot), () -> progress(current(client)));
    } finally {
      SshChannel.hideMessages(false);
    }
  }

  /// Starts or stops a reboot if the arguments ask for that, and returns the reboot to follow.
  private static Reboot begin(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    boolean named = !arguments.positional().isEmpty();
    boolean starts = named || arguments.is("all");
    if ((named && arguments.is("all")) || (starts && arguments.is("stop"))) {
      throw new UsageException("give only one of NODE, --all and --stop");
    }
    if (!starts && arguments.has("timeout")) {
      throw new UsageException("--timeout needs NODE or --all");
    }
    var request = RebootRequest.newBuilder();
    if (!starts) {
      return arguments.is("stop")
          ? post(client, request.setStop(true)).getReboot()
          : current(client);
    }
    for (String node : arguments.positional()) {
      request.addNodes(NodeLookup.id(client, node));
    }
    arguments.copyDuration("timeout", request::setTimeout);
    request.setAll(arguments.is("all"));
    var warnings = post(client, request.setDryRun(true)).getWarningsList();
    Confirmation.warnFirst(context, arguments, warnings);
    return post(client, request.setDryRun(false)).getReboot();
  }

  private static RebootResponse post(EngineClient client, RebootRequest.Builder request)
      throws IOException {
    return client.post(
        "/skein/v1/swarm/reboot", request.build(), RebootResponse.getDefaultInstance());
  }

  private static Reboot current(EngineClient client) throws IOException {
    return client.get("/swarm", Cluster.getDefaultInstance()).getReboot();
  }

  private static RollingRun.Progress progress(Reboot reboot) {
    RebootState state = reboot.getState();
    return new RollingRun.Progress(
        reboot.getId(),
        reboot.getMessage(),
        state == RebootState.REBOOT_STATE_STOPPED || state == RebootState.REBOOT_STATE_FAILED,
        state == RebootState.REBOOT_STATE_COMPLETED);
  }
}
