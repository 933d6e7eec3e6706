package dev.skein.cli.progress;

import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.CommandContext;
import dev.skein.proto.v1.ConvergenceState;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.SlotProgress;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Shows a service's progress: on a terminal one line per slot, redrawn in place; elsewhere a new
/// line for each change.
final class ProgressView {

  private static final int BAR_WIDTH = 50;
  private static final List<String> STAGES =
      List.of(
          "new allocated pending assigned accepted preparing ready starting running".split(" "));
  private static final int STATE_WIDTH = 9;

  private final CommandContext context;
  private final String serviceId;
  private final LiveLines view;
  private boolean rollback;

  ProgressView(CommandContext context, String serviceId) {
    this.context = context;
    this.serviceId = serviceId;
    this.view = new LiveLines(context);
  }

  void show(ServiceConvergence progress) {
    rollback |= progress.getRollingBack();
    List<String> lines = new ArrayList<>(totals(progress));
    addSlots(progress, lines);
    String verify = verification(progress);
    if (!verify.isEmpty()) {
      lines.add("verify: " + verify);
    }
    Map<String, String> bySubject = new LinkedHashMap<>();
    lines.forEach(line -> bySubject.put(line.substring(0, line.indexOf(':')), line));
    view.show(bySubject);
  }

  private List<String> totals(ServiceConvergence progress) {
    String count = progress.getAchievedTasks() + " out of " + progress.getWantedTasks();
    if (progress.hasConcurrentTasks()) {
      String active = progress.getSlotCount() + " out of " + progress.getConcurrentTasks();
      return List.of("job progress: " + count + " complete", "active tasks: " + active + " tasks");
    }
    String overall = "overall progress: " + (rollback ? "rolling back update: " : "");
    return progress.hasWantedTasks() ? List.of(overall + count + " tasks") : List.of();
  }

  /// A terminal shows all slots, or none if the answer has too many to list. Elsewhere only
  /// problems are shown.
  private void addSlots(ServiceConvergence progress, List<String> lines) {
    long count = progress.getSlotCount();
    for (int i = 0; i < progress.getSlotsCount(); i++) {
      SlotProgress slot = progress.getSlots(i);
      boolean troubled = !slot.getProblem().isEmpty();
      if (context.terminal() ? count <= progress.getSlotsCount() : troubled) {
        lines.add((i + 1) + "/" + count + ": " + (troubled ? slot.getProblem() : bar(slot)));
      }
    }
  }

  private String verification(ServiceConvergence progress) {
    String message = progress.getMessage();
    if (progress.getGuestSilent()) {
      return progress.getState() == ConvergenceState.CONVERGENCE_STATE_VERIFYING
          ? message
          : "The tasks run, but a guest is silent";
    }
    return switch (progress.getState()) {
      case CONVERGENCE_STATE_CONVERGED, CONVERGENCE_STATE_IDLE ->
          progress.getRouteUnanswered()
              ? "The tasks run, but a route does not answer"
              : message.isEmpty() ? "Service " + serviceId + " converged" : message;
      case CONVERGENCE_STATE_VERIFYING -> {
        if (progress.getRouteUnanswered()) {
          yield message;
        }
        long seconds =
            progress.getStableIn().getSeconds() + Integer.signum(progress.getStableIn().getNanos());
        // A rollback may still be in progress when the monitoring period is over.
        yield "Waiting "
            + (seconds > 0 ? HumanUnits.count(seconds, "second") + " " : "")
            + "to verify that tasks are stable...";
      }
      default -> "";
    };
  }

  private static String bar(SlotProgress slot) {
    String state = slot.hasState() ? HumanUnits.word(slot.getState()) : "";
    StringBuilder text = new StringBuilder(state);
    text.repeat(' ', Math.max(0, STATE_WIDTH - text.length())).append(" [");
    int filled = BAR_WIDTH * (STAGES.indexOf(state) + 1) / STAGES.size();
    text.repeat('=', filled);
    if (filled < BAR_WIDTH) {
      text.append('>').repeat(' ', BAR_WIDTH - filled - 1);
    }
    return text.append(']').toString();
  }
}
