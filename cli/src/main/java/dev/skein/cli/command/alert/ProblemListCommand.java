package dev.skein.cli.command.alert;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemList;
import java.io.IOException;
import java.time.Instant;

/// `skein alert ls`
final class ProblemListCommand {
  private ProblemListCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "List current problems with their start time, cause and fix. Root causes are"
                + " listed first.")
        .flags(ListingFlags.FORMAT, ListingFlags.QUIET)
        .examples("skein alert ls", "skein alert ls --format json")
        .readOnly()
        .calls(ProblemListCommand::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var list = client.get("/skein/v1/problems", ProblemList.getDefaultInstance());
    if (arguments.text("format") != null || arguments.is("quiet")) {
      var _ = ListingFlags.print(context, arguments, listing(list));
    } else if (list.getTotal() == 0) {
      context.out().println("No problems.");
    } else {
      var blocks = list.getProblemsList().stream().map(each -> block(each, context.now()));
      context.out().print(String.join("\n", blocks.toList()));
    }
    if (list.getTotal() > list.getProblemsCount()) {
      context.err().println("… and " + (list.getTotal() - list.getProblemsCount()) + " more.");
    }
    return ExitCode.SUCCESS;
  }

  /// A cause and a repair are too long for the columns of a table.
  private static String block(Problem problem, Instant now) {
    var heading =
        "%s: %s, began %s%s%s"
            .formatted(
                problem.getId(),
                HumanUnits.word(problem.getCondition()),
                HumanUnits.ago(problem.getSince(), now),
                problem.getCausedBy().isEmpty() ? "" : ", follows from " + problem.getCausedBy(),
                problem.hasMutedUntil()
                    ? ", muted until " + HumanUnits.time(problem.getMutedUntil())
                    : "");
    return "%s\n  %s\n  %s\n"
        .formatted(
            UserText.oneLine(heading),
            UserText.oneLine(problem.getCause()),
            UserText.oneLine(problem.getRepair()));
  }

  private static Listing<Problem> listing(ProblemList list) {
    return new Listing<Problem>("ID")
        .column("ID", Problem::getId)
        .column("Condition", each -> HumanUnits.word(each.getCondition()))
        .column("Since", each -> HumanUnits.time(each.getSince()))
        .column("Cause", Problem::getCause)
        .field("Repair", Problem::getRepair)
        .field("Type", each -> each.getId().substring(0, each.getId().indexOf('/')))
        .field("Kind", Problem::getKind)
        .field("Name", Problem::getName)
        .field("Service", Problem::getService)
        .field("CausedBy", Problem::getCausedBy)
        .field(
            "MutedUntil", each -> each.hasMutedUntil() ? HumanUnits.time(each.getMutedUntil()) : "")
        .addAll(list.getProblemsList());
  }
}
