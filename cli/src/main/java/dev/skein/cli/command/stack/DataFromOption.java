package dev.skein.cli.command.stack;

import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.value.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.CopiedVolume;
import dev.skein.proto.v1.CopyPlan;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;

/// The option `--data-from` of a deployment: reads it, and prints what it copies.
final class DataFromOption {
  static final Flag FLAG =
      Flag.string(
          "data-from",
          "stack[@time]",
          "Start on a copy of another stack's volumes, or of its backups at a time such as 2h");

  private DataFromOption() {}

  /// Adds the option to the request, if it is given.
  static void read(
      CommandContext context, Arguments arguments, DeployStackRequest.Builder request) {
    var text = arguments.text(FLAG.name());
    if (text == null) {
      return;
    }
    var parts = text.split("@", 2);
    if (parts[0].isEmpty() || text.endsWith("@")) {
      throw UsageException.invalid(text, "--data-from", "use STACK, or STACK@TIME such as shop@2h");
    }
    var from = request.getDataFromBuilder().setStack(parts[0]);
    if (parts.length == 2) {
      try {
        var seconds = Timestamp.parse(parts[1], context.now(), context.zone());
        from.getTimeBuilder().setSeconds(Long.parseLong(seconds.replaceFirst("\\..*", "")));
      } catch (IllegalArgumentException e) {
        throw UsageException.invalid(text, "--data-from", e.getMessage());
      }
    }
  }

  /// Prints what a deployment copies, and what will run on the copy.
  static void printPlan(CommandContext context, DeployStackRequest request, CopyPlan plan) {
    for (var volume : plan.getVolumesList()) {
      var details = new ArrayList<String>();
      details.add(
          volume.hasTime() ? "backup of " + time(volume) : "live, on " + volume.getSourceNode());
      if (volume.getBytes() > 0) {
        details.add(HumanUnits.bytes(volume.getBytes()));
      }
      context.printOneLine(
          "%s volume %s on %s from %s (%s)"
              .formatted(
                  volume.getReplaces() ? "~ replace" : "+ create",
                  volume.getTarget(),
                  volume.getNode(),
                  volume.getSource(),
                  String.join(", ", details)));
    }
    var source = request.getDataFrom().getStack();
    printList(context, "Generated secrets copied from " + source, plan.getSecretsList());
    printList(context, "Paused until \"skein service start\"", plan.getPausedJobsList());
    printList(
        context,
        "Will run on the copied data, and may send mail or call other systems",
        plan.getWorkersList());
    if (request.hasExpiresAfter()) {
      context.println("The copied data is deleted when the stack expires.");
    }
    context.out().flush();
  }

  private static void printList(CommandContext context, String title, List<String> names) {
    if (!names.isEmpty()) {
      context.printOneLine(title + ": " + String.join(", ", names));
    }
  }

  /// Prints the plan before the user is asked and before anything starts. Returns the warnings that
  /// it has printed.
  static List<String> announce(CommandContext context, DeployStackRequest.Builder request)
      throws IOException {
    var target = StackLookup.query(request.getName(), "deploy").toString();
    // A client without the command's consent gets the losses listed instead of refused.
    try (var previewer = context.client()) {
      var answer = StackLookup.change(previewer, target, request.setDryRun(true).build());
      var warnings = new ArrayList<>(answer.getWarningsList());
      answer.getLossesList().forEach(loss -> warnings.remove(loss.getText()));
      warnings.forEach(context::warn);
      context.err().flush();
      printPlan(context, request.build(), answer.getCopy());
      return warnings;
    }
  }

  /// Returns the response without the warnings that the user has seen.
  static DeployStackResponse withoutWarnings(DeployStackResponse answer, List<String> told) {
    var rest = answer.getWarningsList().stream().filter(each -> !told.contains(each)).toList();
    return answer.toBuilder().clearWarnings().addAllWarnings(rest).build();
  }

  /// Returns the lines that tell the times of a finished copy's data.
  static List<String> describeTimes(List<CopiedVolume> volumes) {
    var timed = volumes.stream().filter(CopiedVolume::hasTime).toList();
    if (timed.stream().map(CopiedVolume::getTime).distinct().count() == 1) {
      return List.of("The copied data is from %s.".formatted(time(timed.getFirst())));
    }
    return timed.stream()
        .map(each ->
            "Volume %s on %s has the data from %s."
                .formatted(
                    each.getTarget(),
                    each.getNode(),
                    Times.instant(each.getTime()).truncatedTo(ChronoUnit.MILLIS)))
        .toList();
  }

  private static Instant time(CopiedVolume volume) {
    return Instant.ofEpochSecond(volume.getTime().getSeconds());
  }
}
