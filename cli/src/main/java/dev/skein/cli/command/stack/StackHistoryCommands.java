package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.StackHistory;
import java.io.IOException;
import java.util.List;
import java.util.function.Predicate;

/// `skein stack history` and `skein stack rollback`
final class StackHistoryCommands {
  private StackHistoryCommands() {}

  static Leaf history() {
    return Leaf.of("[OPTIONS] [STACK]", "List the revisions of a stack, oldest first.")
        .flags(ListingFlags.FORMAT, Flag.bool("quiet", 'q', "Print only revision numbers"))
        .naming(StackLookup.NAMING)
        .examples("skein stack history shop")
        .calls(StackHistoryCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var target = StackLookup.query(StackLookup.name(context, arguments), "history").toString();
    var history = client.get(target, StackHistory.getDefaultInstance());
    var isTable = arguments.text("format", "table").equals("table") && !arguments.is("quiet");
    var listing = HistoryListing.of(history.getRevisionsList(), isTable, context.now());
    return ListingFlags.print(context, arguments, listing);
  }

  /// Empty for a stack that only Docker's client has deployed.
  static String state(DeploymentState state) {
    return state == DeploymentState.DEPLOYMENT_STATE_UNSPECIFIED ? "" : HumanUnits.word(state);
  }

  static Leaf rollback() {
    return Leaf.of(
            "[OPTIONS] [STACK]",
            "Roll back a stack to an earlier revision, including its configs and"
                + " secrets. Volume data is unchanged unless you use --checkpoint.")
        .flags(
            Flag.of("to", "revision", "Revision to roll back to", Flag::readPositive)
                .byDefault("the last good one"),
            Flag.bool(
                "checkpoint",
                "Also revert volumes to the checkpoint taken before the target revision was"
                    + " replaced"),
            Confirmation.FORCE,
            Confirmation.STRICT,
            Confirmation.ACCEPT_LOSSES)
        .flags(BindConflictCheck.FLAG)
        .flags(DeploymentProgress.FLAGS)
        .naming(StackLookup.NAMING)
        .examples(
            "skein stack rollback shop",
            "skein stack rollback --checkpoint shop",
            "skein stack rollback --dry-run --to 3 shop")
        .calls(StackHistoryCommands::rollBack);
  }

  private static int rollBack(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var stack = StackLookup.name(context, arguments);
    var request =
        RollbackStackRequest.newBuilder()
            .setName(stack)
            .setRevision(arguments.number("to", 0L))
            .setCheckpoint(arguments.is("checkpoint"))
            .setDryRun(arguments.is("dry-run"));
    var target = StackLookup.query(stack, "rollback").toString();
    var binds = new BindConflictCheck(context, arguments, client, stack);
    List<String> told = List.of();
    if (!request.getCheckpoint()) {
      binds.previewRollback(request.getRevision());
    } else if (!request.getDryRun()) {
      var tried = StackLookup.change(client, target, request.clone().setDryRun(true).build());
      told = tried.getWarningsList();
      Confirmation.warnFirst(context, arguments, told);
      request.setRevision(tried.getRestores());
    }
    binds.judge(request.getDryRun());
    if (!request.getDryRun()) {
      binds.announceRollback(request.getRevision());
    }
    var answer = StackLookup.change(client, target, request.build());
    var news = answer.getWarningsList().stream().filter(Predicate.not(told::contains)).toList();
    answer = answer.toBuilder().clearWarnings().addAllWarnings(news).build();
    return request.getDryRun()
        ? ChangePrinter.preview(context, arguments, stack, answer, binds.changed())
        : StackRoutes.report(
            context,
            arguments,
            stack,
            DeploymentProgress.follow(context, arguments, stack, answer));
  }
}
