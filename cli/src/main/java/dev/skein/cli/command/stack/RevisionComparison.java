package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.RevisionSummary;
import dev.skein.proto.v1.RevisionView;
import java.io.IOException;
import java.util.List;

/// `skein stack diff --from` and `--to`
final class RevisionComparison {
  static final List<Flag> FLAGS =
      List.of(
          Flag.of("from", "revision", "Compare revisions, starting at this one", Flag::readPositive)
              .byDefault("the one before --to"),
          Flag.of("to", "revision", "Compare revisions, ending at this one", Flag::readPositive)
              .byDefault("the latest"));

  private RevisionComparison() {}

  static boolean isRequested(Arguments arguments) {
    return arguments.has("from") || arguments.has("to");
  }

  /// @param ofDeployment the flags that describe a new deployment
  static int run(
      CommandContext context, Arguments arguments, EngineClient client, List<Flag> ofDeployment)
      throws IOException {
    for (var flag : ofDeployment) {
      if (arguments.has(flag.name())) {
        throw new UsageException(
            "--from and --to compare recorded revisions: leave out --" + flag.name());
      }
    }
    if (arguments.positional().size() > 1) {
      throw new UsageException("--from and --to compare whole revisions: name only the stack");
    }
    var target =
        StackLookup.query(StackLookup.name(context, arguments), "diff")
            .with("from", arguments.number("from", 0L))
            .with("to", arguments.number("to", 0L));
    var view = client.get(target.toString(), RevisionView.getDefaultInstance());
    if (!view.getRemark().isEmpty()) {
      throw new FailureException(view.getRemark() + " Choose another one with --from.");
    }
    if ("json".equals(arguments.text("format"))) {
      ChangePrinter.printJson(context, view.getChangesList(), List.of());
    } else {
      if (view.hasFrom()) {
        context.printOneLine(describe("From", view.getFrom()));
      }
      context.printOneLine(describe("To", view.getTo()));
      ChangePrinter.printChanges(context, view.getChangesList());
      if (view.getChangesCount() == 0) {
        context.println("The revisions don't differ.");
      }
    }
    return arguments.is("exit-code") && view.getChangesCount() > 0
        ? ExitCode.FAILURE
        : ExitCode.SUCCESS;
  }

  private static String describe(String side, RevisionSummary revision) {
    var line = side + " revision " + revision.getRevision();
    if (revision.hasCommit()) {
      line += ", commit " + CommitText.withSubject(revision.getCommit());
    }
    return revision.getUserMessage().isEmpty() ? line : line + ": " + revision.getUserMessage();
  }
}
