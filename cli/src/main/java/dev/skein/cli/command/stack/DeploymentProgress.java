package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.LogFrames;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.progress.LiveLines;
import dev.skein.cli.progress.Poller;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StackServiceStatus;
import dev.skein.proto.v1.StackStatus;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Follows a deployment that the leader carries out, with one line for each service.
final class DeploymentProgress {
  static final List<Flag> FLAGS =
      List.of(
          Flag.bool("dry-run", "Only show what would change"),
          Flag.bool("detach", 'd', "Do not wait for the services"),
          Flag.bool("quiet", 'q', "Suppress progress output"));

  private static final long WAIT_NANOS = 100_000_000;

  /// Maximum time without an answer from the managers.
  private static final long SILENCE_NANOS_MAX = 60_000_000_000L;

  private static final long PASSING_NANOS = 3_000_000_000L;

  private static final int LOG_LINES = 20;

  /// The most services whose logs a failure shows.
  private static final int LOGS_MAX = 5;

  /// The states that most need a line, the most urgent last.
  private static final List<StackServiceState> URGENT =
      List.of(
          StackServiceState.STACK_SERVICE_STATE_STARTING,
          StackServiceState.STACK_SERVICE_STATE_FAILED);

  private final CommandContext context;
  private final String stack;
  private final boolean quiet;

  /// The state and the number of tasks that each service's last line has shown.
  private final Map<String, String> tallies = new HashMap<>();

  private EngineClient client;

  private DeploymentProgress(CommandContext context, String stack, boolean quiet) {
    this.context = context;
    this.stack = stack;
    this.quiet = quiet;
    this.client = context.client();
  }

  /// Prints what has begun, waits for its end as [#FLAGS] say, and returns the exit code.
  static int follow(
      CommandContext context, Arguments arguments, String stack, DeployStackResponse begun)
      throws IOException {
    begun.getWarningsList().forEach(context::warn);
    context.err().flush();
    var progress = new DeploymentProgress(context, stack, arguments.is("quiet"));
    try {
      begun.getChangesList().forEach(change -> progress.say(ChangePrinter.headline(change)));
      if (arguments.is("detach")) {
        progress.say(
            isUnchanged(begun)
                ? "Nothing to change in stack %s.".formatted(stack)
                : "Revision %d of stack %s is being deployed."
                    .formatted(begun.getRevision(), stack));
        return ExitCode.SUCCESS;
      }
      return progress.follow(begun);
    } finally {
      progress.client.close();
    }
  }

  /// A return to a checkpoint may change nothing but the data.
  private static boolean isUnchanged(DeployStackResponse begun) {
    return begun.getChangesCount() == 0 && begun.getRestores() == 0 && !begun.hasCopy();
  }

  private int follow(DeployStackResponse begun) throws IOException {
    var end = await(begun.getRevision(), isUnchanged(begun));
    if (end == null) {
      return interrupted();
    }
    if (end.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED) {
      if (begun.hasCopy()) {
        DataFromOption.describeTimes(end.getCopiedList()).forEach(this::say);
      }
      say(
          (isUnchanged(begun)
                  ? "Stack %s is up to date (revision %d)."
                  : "Stack %s is deployed (revision %d).")
              .formatted(stack, end.getRevision()));
      return ExitCode.SUCCESS;
    }
    explain(end);
    context.err().flush();
    if (end.getRollbackRevision() == 0) {
      return ExitCode.FAILURE;
    }
    say("Rolling back:");
    var back = await(end.getRollbackRevision(), false);
    if (back == null) {
      var _ = interrupted();
    } else if (back.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED) {
      context.printError(
          "Stack %s was rolled back (revision %d).".formatted(stack, back.getRevision()));
    } else {
      explain(back);
    }
    return ExitCode.FAILURE;
  }

  private int interrupted() {
    context.printError("The deployment continues. To follow it: skein stack history " + stack);
    return ExitCode.UNKNOWN;
  }

  /// The status at the deployment's end; null after `^C`.
  ///
  /// @param unchanged whether to show nothing of a deployment that is over already
  private @Nullable StackStatus await(long revision, boolean unchanged) throws IOException {
    var lines = new LiveLines(context);
    var target = StackLookup.query(stack, "status").with("revision", revision).toString();
    var silent = unchanged;
    var said = new HashMap<String, Said>();
    var poller =
        Poller.armed(
            context, WAIT_NANOS, () -> client.get(target, StackStatus.getDefaultInstance()));
    poller.toleratingSilence(SILENCE_NANOS_MAX, this::reconnect);
    try {
      while (poller.next()) {
        var status = poller.answer();
        silent &= status.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
        if (!quiet && !silent) {
          lines.show(
              lines.fit(status.getServicesCount())
                  ? lines(status, said)
                  : unfinished(status, said));
        }
        if (status.getState() != DeploymentState.DEPLOYMENT_STATE_DEPLOYING) {
          return status;
        }
        poller.spareLeader();
      }
      return null;
    } catch (IOException e) {
      if (Poller.isOutage(e)) {
        var _ = interrupted();
      }
      throw e;
    }
  }

  /// In a local cluster, the next client finds another manager.
  private void reconnect() throws IOException {
    client.close();
    client = context.client();
  }

  /// For a terminal that is too low: the services that are done are only counted, and those that
  /// have failed come first.
  private Map<String, String> unfinished(StackStatus status, Map<String, Said> said) {
    var left =
        status.getServicesList().stream()
            .filter(each -> each.getState() != StackServiceState.STACK_SERVICE_STATE_DONE)
            .sorted(
                Comparator.comparing(
                    each -> URGENT.indexOf(each.getState()), Comparator.reverseOrder()))
            .toList();
    var total = status.getServicesCount();
    var lines = new LinkedHashMap<String, String>();
    lines.put("", "%d of %d services are done".formatted(total - left.size(), total));
    lines.putAll(lines(StackStatus.newBuilder().addAllServices(left).build(), said));
    return lines;
  }

  /// A service's message, and since when the leader has given it.
  private record Said(String message, long since) {}

  /// Where lines pile up, the short steps of a task's start are left out.
  private Map<String, String> lines(StackStatus status, Map<String, Said> said) {
    var width = 1;
    for (var service : status.getServicesList()) {
      width = Math.max(width, service.getName().length());
    }
    var lines = new LinkedHashMap<String, String>();
    for (var service : status.getServicesList()) {
      var state = HumanUnits.word(service.getState());
      var count =
          service.getWantedTasks() == 0
              ? ""
              : service.getAchievedTasks() + "/" + service.getWantedTasks();
      var now = context.nanoTime();
      var last =
          said.merge(
              service.getName(),
              new Said(service.getMessage(), now),
              (former, next) -> former.message.equals(next.message) ? former : next);
      var isPassing =
          !context.terminal()
              && service.getState() == StackServiceState.STACK_SERVICE_STATE_STARTING
              && now - last.since < PASSING_NANOS;
      var line =
          ("%-" + width + "s  %-9s  %3s  %s")
              .formatted(service.getName(), state, count, isPassing ? "" : service.getMessage());
      var tally = state + count;
      if (!tally.equals(tallies.put(service.getName(), tally)) || !isPassing) {
        lines.put(service.getName(), line.stripTrailing());
      }
    }
    return lines;
  }

  private void explain(StackStatus failed) {
    if (failed.getState() == DeploymentState.DEPLOYMENT_STATE_SUPERSEDED) {
      context.printError(
          "Another deployment of stack %s has taken over from revision %d."
              .formatted(stack, failed.getRevision()));
      return;
    }
    context.printError(
        "Revision %d of stack %s failed: %s"
            .formatted(failed.getRevision(), stack, failed.getMessage()));
    var broken =
        failed.getServicesList().stream()
            .filter(each -> hasFailed(each) || !each.getFailedTaskId().isEmpty())
            .sorted(Comparator.comparing(each -> !hasFailed(each)))
            .toList();
    var tasks = new HashSet<String>();
    for (var service : broken.size() > 1 ? broken : List.<StackServiceStatus>of()) {
      if (!service.getMessage().isEmpty()) {
        context.printError(service.getName() + ": " + service.getMessage());
      }
      var task = service.getFailedTaskId();
      if (!task.isEmpty() && tasks.add(task) && tasks.size() <= LOGS_MAX) {
        tryPrintLog(task);
      }
    }
    if (!failed.getFailedTaskId().isEmpty() && !tasks.contains(failed.getFailedTaskId())) {
      tryPrintLog(failed.getFailedTaskId());
    }
    if (tasks.size() > LOGS_MAX) {
      context.printError("For the logs of the other services: skein stack logs " + stack);
    }
  }

  private static boolean hasFailed(StackServiceStatus service) {
    return service.getState() == StackServiceState.STACK_SERVICE_STATE_FAILED;
  }

  private void tryPrintLog(String task) {
    try {
      printLog(task);
    } catch (IOException e) {
      context.printError("The task's log can't be read: " + e.getMessage());
    }
  }

  private void printLog(String task) throws IOException {
    var query = RequestTarget.of("/tasks", task).path("/logs").with("stdout", 1).with("stderr", 1);
    var text = new ByteArrayOutputStream();
    try (var own = context.client()) {
      var frames = new LogFrames(own.stream(query.with("tail", LOG_LINES).toString()).body());
      for (var frame = frames.next(); frame != null; frame = frames.next()) {
        text.writeBytes(frame.payload());
      }
    }
    if (text.size() > 0) {
      context.printError("The last lines of task " + HumanUnits.shortId(task) + ":");
      text.toString(StandardCharsets.UTF_8)
          .lines()
          .forEach(line -> context.printError("  | " + UserText.shortened(line, 1000)));
    }
  }

  private void say(String line) {
    if (!quiet) {
      context.announce(UserText.oneLine(line));
    }
  }
}
