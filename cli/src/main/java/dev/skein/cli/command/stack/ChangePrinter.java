package dev.skein.cli.command.stack;

import com.google.gson.JsonArray;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.common.text.LetterCase;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.BindVolume;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.SeedAction;
import dev.skein.proto.v1.SeedChange;
import dev.skein.proto.v1.StackChange;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// Prints what a deployment changes.

final class ChangePrinter {
  private static final Pattern DIGEST = Pattern.compile("(@sha256:[0-9a-f]{12})[0-9a-f]{52}");

  private ChangePrinter() {}

  /// Prints the answer to a dry run, field by field, and returns the exit code.
  static int preview(
      CommandContext context,
      Arguments arguments,
      String stack,
      DeployStackResponse answer,
      List<BindVolume> volumes) {
    answer.getWarningsList().forEach(context::warn);
    if ("json".equals(arguments.text("format"))) {
      printJson(context, answer.getChangesList(), volumes);
    } else if (answer.getChangesCount() == 0
        && volumes.isEmpty()
        && answer.getRestores() == 0
        && !answer.hasCopy()) {
      context.println("Stack " + stack + " is up to date.");
    } else {
      printOrigin(context, answer);
      printChanges(context, answer.getChangesList());
      volumes.forEach(volume -> lines(volume).forEach(context::printOneLine));
      var replaced =
          answer.getChangesList().stream().mapToLong(StackChange::getReplacedCount).sum();
      context.println(
          "%s would be replaced."
              .formatted(replaced == 0 ? "No task" : HumanUnits.count(replaced, "task")));
    }
    return arguments.is("exit-code") && answer.getChangesCount() > 0
        ? ExitCode.FAILURE
        : ExitCode.SUCCESS;
  }

  static void printJson(
      CommandContext context, List<StackChange> changes, List<BindVolume> volumes) {
    var json = new JsonArray();
    changes.forEach(change -> json.add(ProtoJson.toJson(change)));
    volumes.forEach(volume -> json.add(ProtoJson.toJson(volume)));
    context.out().println(Json.writeIndented(json));
  }

  static void printChanges(CommandContext context, List<StackChange> changes) {
    changes.forEach(change -> lines(change).forEach(context::printOneLine));
  }

  private static void printOrigin(CommandContext context, DeployStackResponse answer) {
    var previous = answer.getPreviousCommitsList();
    if (!previous.isEmpty() && !previous.equals(List.of(answer.getCommit()))) {
      var before = previous.stream().map(CommitText::withSubject).collect(Collectors.joining(", "));
      context.printOneLine(
          "Commit: " + before + " -> " + CommitText.withSubject(answer.getCommit()));
    } else if (answer.hasCommit()) {
      context.printOneLine("Commit: " + CommitText.withSubject(answer.getCommit()));
    }
    if (!answer.getUserMessage().isEmpty()) {
      context.printOneLine("Message: " + answer.getUserMessage());
    }
  }

  /// One line, such as `~ update service shop_web`.
  static String headline(StackChange change) {
    var action =
        switch (change.getAction()) {
          case STACK_ACTION_CREATE -> "+ create ";
          case STACK_ACTION_REMOVE -> "- remove ";
          default -> "~ update ";
        };
    var kind = LetterCase.lower(change.getKind().name().replace("OBJECT_KIND_", ""));
    return action + kind + " " + change.getName();
  }

  private static List<String> lines(StackChange change) {
    var lines = new ArrayList<>(List.of(headline(change)));
    for (var field : change.getFieldsList()) {
      var before = shown(field.getBefore());
      var after = shown(field.getAfter());
      if (field.hasBefore() && field.hasAfter()) {
        lines.add("    ~ %s: %s -> %s".formatted(field.getPath(), before, after));
      } else if (field.hasBefore()) {
        lines.add("    - %s: %s".formatted(field.getPath(), before));
      } else if (field.hasAfter()) {
        lines.add("    + %s: %s".formatted(field.getPath(), after));
      } else {
        lines.add("    ~ " + field.getPath());
      }
    }
    if (change.getReplacedCount() > 0) {
      lines.add(
          "    replaces %s: %s%s"
              .formatted(
                  HumanUnits.count(change.getReplacedCount(), "task"),
                  String.join(", ", change.getReplacedTasksList()),
                  change.getReplacedCount() > change.getReplacedTasksCount() ? ", …" : ""));
    }
    return lines;
  }

  private static List<String> lines(BindVolume volume) {
    var lines = new ArrayList<String>();
    lines.add("~ files of volume %s on node %s".formatted(volume.getName(), volume.getNode()));
    for (var change : volume.getChangesList()) {
      var action =
          switch (change.getAction()) {
            case SEED_ACTION_ADD -> "+ add ";
            case SEED_ACTION_REPLACE -> "~ replace ";
            case SEED_ACTION_REMOVE -> "- remove ";
            case SEED_ACTION_SKIP -> "= skip ";
            default -> "! conflict ";
          };
      lines.add("    " + action + path(volume, change));
    }
    if (volume.getMoreChanges() > 0) {
      lines.add("    and " + volume.getMoreChanges() + " more");
    }
    return lines;
  }

  /// A changed file's path in the project, or in its volume if the node does not know that.
  static String path(BindVolume volume, SeedChange change) {
    if (volume.getPath().isEmpty() || volume.getPath().equals(".")) {
      return change.getPath();
    }
    return volume.getPath() + (volume.getName().endsWith(".file") ? "" : "/" + change.getPath());
  }

  static boolean setsAside(SeedChange change) {
    return change.getAction() == SeedAction.SEED_ACTION_REPLACE
        || change.getAction() == SeedAction.SEED_ACTION_REMOVE;
  }

  private static String shown(String value) {
    return DIGEST
        .matcher(value.replace("@" + DeploymentImagePinner.UNKNOWN, " (a new build)"))
        .replaceAll("$1");
  }
}
