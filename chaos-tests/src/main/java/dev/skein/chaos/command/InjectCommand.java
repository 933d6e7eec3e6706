package dev.skein.chaos.command;

import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultJob;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.NoTargetException;
import dev.skein.chaos.host.HostCluster;
import dev.skein.chaos.host.HostNode;
import dev.skein.chaos.host.LocalHost;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.time.GoDuration;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/// `skein chaos inject`: runs on a node as the task of a [FaultJob].
final class InjectCommand {

  private static final String DONE = "done";
  private static final int DONE_MAX = 200;

  private InjectCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] FAULT",
            "Inject a fault on the node that runs this command as a task, then undo it."
                + " Experiments with --host use this command internally.")
        .words(FaultListing.names())
        .flags(
            Flag.string(
                "once", "name", "Skip the fault if it was already injected under this name"),
            Flag.string("for", "duration", "How long the fault lasts"),
            Flag.string(
                "deadman", "duration", "Timeout after which the fault is undone automatically"),
            Flag.uint("seed", "Random seed for the fault"),
            Flag.list("set", "option=value", "Set a fault option"),
            Flag.list(
                "other", "name,role,address", "Describe another node, such as m1,manager,10.0.0.1"))
        .examples("skein chaos inject --once fault-1 --for 10s pause")
        .does(InjectCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    var task = context.environment().get("SKEIN_TASK_ID");
    if (task == null) {
      throw new UsageException(
          "this runs as a task of a cluster only, made by: skein --host HOST chaos run FILE");
    }
    var name = context.environment().getOrDefault("SKEIN_NODE_HOSTNAME", "this node");
    var fault =
        FaultCatalogue.find(arguments.argument(0))
            .orElseThrow(() -> new UsageException("unknown fault " + arguments.argument(0)));
    context.interrupts().arm();
    var machine = LocalHost.of(name, task, Path.of("").toAbsolutePath());
    try {
      if (!isFirst(machine.directory().resolve(DONE), arguments.text("once"))) {
        return ExitCode.SUCCESS;
      }
      var nodes = new ArrayList<ChaosNode>(List.of(machine));
      arguments.texts("other").forEach(text -> nodes.add(other(text)));
      var cluster = HostCluster.told(nodes, machine.directory());
      var site =
          new FaultTarget(
              cluster,
              machine,
              FaultCatalogue.options(fault, options(arguments.texts("set"))),
              duration(arguments, "deadman", Duration.ofMinutes(2)),
              new SplittableRandom(arguments.number("seed", 0)));
      var lasts = duration(arguments, "for", Duration.ofSeconds(10));
      var injection = fault.inject(site);
      if (fault.lasting()) {
        context.interrupts().await(lasts.toNanos());
      }
      injection.end();
      return ExitCode.SUCCESS;
    } catch (NoTargetException e) {
      context.err().println(e.why());
      return FaultJob.NOT_NOW_CODE;
    }
  }

  /// False if this was done before: a task restarted after a node failure must not repeat it.
  private static boolean isFirst(Path directory, @Nullable String once) throws IOException {
    if (once == null) {
      return true;
    }
    Files.createDirectories(directory);
    try (var files = Files.list(directory)) {
      for (var old : files.sorted(Comparator.reverseOrder()).skip(DONE_MAX).toList()) {
        Files.deleteIfExists(old);
      }
    }
    var mark = directory.resolve(Path.of(once).getFileName());
    if (Files.exists(mark)) {
      return false;
    }
    Files.createFile(mark);
    return true;
  }

  private static Duration duration(Arguments arguments, String flag, Duration byDefault) {
    var text = arguments.text(flag);
    try {
      return text == null ? byDefault : Duration.ofNanos(GoDuration.parse(text));
    } catch (IllegalArgumentException e) {
      throw new UsageException("--%s: %s".formatted(flag, e.getMessage()));
    }
  }

  private static Map<String, String> options(List<String> given) {
    var options = new HashMap<String, String>();
    for (var each : given) {
      var split = each.split("=", 2);
      if (split.length < 2) {
        throw new UsageException("--set: \"%s\" is not OPTION=VALUE".formatted(each));
      }
      options.put(split[0], split[1]);
    }
    return options;
  }

  private static HostNode other(String text) {
    var words = text.split(",", -1);
    if (words.length != 3) {
      throw new UsageException("--other: \"%s\" is not NAME,ROLE,ADDRESS".formatted(text));
    }
    return new HostNode(words[0], words[0], words[2], words[1].equals("manager"), Optional.empty());
  }
}
