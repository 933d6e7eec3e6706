package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.service.ServiceListCommand;
import dev.skein.cli.command.task.TaskListing;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.common.time.Times;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.StackList;
import dev.skein.proto.v1.StackSummary;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;

/// `skein stack ls`, `services` and `ps`
final class StackListCommands {
  private StackListCommands() {}

  static Leaf stacks() {
    return Leaf.of("[OPTIONS]", "List stacks, including those deployed by other clients.")
        .flags(ListingFlags.FORMAT, Flag.bool("quiet", 'q', "Print only names"))
        .examples("skein stack ls")
        .readOnly()
        .calls(StackListCommands::listStacks);
  }

  private static int listStacks(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var list = client.get(StackLookup.PATH, StackList.getDefaultInstance());
    var listing =
        new Listing<StackSummary>("Name")
            .column("Name", StackSummary::getName)
            .column("Services", stack -> Integer.toString(stack.getServices()))
            .column(
                "Revision",
                stack -> stack.getRevision() == 0 ? "" : Long.toString(stack.getRevision()))
            .column("State", stack -> StackHistoryCommands.state(stack.getState()))
            .column(
                "Updated",
                stack ->
                    stack.hasUpdatedAt() ? HumanUnits.ago(stack.getUpdatedAt(), context.now()) : "")
            .optionalColumn("Commit", stack -> CommitText.shortIds(stack.getCommitsList()));
    if (list.getStacksList().stream().anyMatch(StackSummary::hasExpiry)) {
      listing.column("Expires", stack -> expiry(stack, context.now()));
    } else {
      listing.field("Expires", _ -> "never");
    }
    return ListingFlags.print(
        context, arguments, listing.addAll(list.getStacksList()).sortBy("Name"));
  }

  private static String expiry(StackSummary stack, Instant now) {
    if (!stack.hasExpiry()) {
      return "never";
    }
    var expiry = stack.getExpiry();
    var time = "in " + HumanUnits.words(now, Times.instant(expiry.getAt()));
    return (expiry.getReached() ? "now" : time) + (expiry.getVolumes() ? ", with volumes" : "");
  }

  static Leaf services() {
    return Leaf.of("[OPTIONS] [STACK]", "List the services of a stack.")
        .flags(ListingFlags.FILTER, ListingFlags.FORMAT, ListingFlags.QUIET)
        .naming(StackLookup.NAMING)
        .examples("skein stack services shop")
        .readOnly()
        .calls((context, arguments, client) -> {
          var stack = StackLookup.name(context, arguments);
          var _ = StackLookup.requireServices(client, stack);
          var filters = ListingFlags.of(arguments);
          filters.computeIfAbsent("label", _ -> new ArrayList<>()).add(StackLookup.label(stack));
          return ServiceListCommand.print(context, arguments, client, filters);
        });
  }

  static Leaf tasks() {
    return Leaf.of("[OPTIONS] [STACK]", "List the tasks of a stack.")
        .flags(TaskListing.FLAGS)
        .naming(StackLookup.NAMING)
        .examples("skein stack ps --filter desired-state=running shop")
        .readOnly()
        .calls((context, arguments, client) -> {
          var stack = StackLookup.name(context, arguments);
          var _ = StackLookup.requireServices(client, stack);
          var listing = new TaskListing(context, client, arguments);
          listing.require("label", StackLookup.label(stack));
          listing.print();
          return ExitCode.SUCCESS;
        });
  }
}
