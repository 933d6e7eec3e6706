package dev.skein.cli.progress;

import dev.skein.cli.client.DevClusterFinder;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.SlotProgress;
import java.io.IOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Asks the managers whether a service has converged, and shows their answers, until it has.
public final class ServiceProgress {
  // Poll quickly at first: a process service on a small cluster is ready before Docker's client
  // would look again.
  private static final long[] WAITS_MS = {20, 20, 30, 30, 50, 50, 100, 100};
  private static final long WAIT_MS = 200;
  private static final long MS_NANOS = 1_000_000;
  private static final long SECOND_NANOS = 1_000_000_000;

  /// Maximum time without an answer from the managers.
  private static final long SILENCE_NANOS_MAX = 30 * SECOND_NANOS;

  /// Maximum time in which a task has a problem while no further task becomes ready.
  private static final int STALL_MINUTES_MAX = 10;

  private ServiceProgress() {}

  /// Follows a service until it has converged and stayed stable, has failed or stalled, or `^C`. It
  /// waits for no run of a scheduled job.
  ///
  /// @param quiet whether to print only failures
  /// @return the exit code
  public static int follow(
      CommandContext context, EngineClient client, String serviceId, boolean quiet)
      throws IOException {
    return follow(context, client, ConvergenceRequest.newBuilder().setRef(serviceId), quiet);
  }

  /// As the other form, for a request with more than the service's id.
  public static int follow(
      CommandContext context,
      EngineClient client,
      ConvergenceRequest.Builder request,
      boolean quiet)
      throws IOException {
    String id = request.getRef();
    ProgressView view = new ProgressView(context, id);
    long firstAt = context.nanoTime();
    var verifyingSince = new AtomicReference<@Nullable Long>();
    EngineClient.Change<ServiceConvergence> ask =
        () -> {
          long now = context.nanoTime();
          long observed = now - Objects.requireNonNullElse(verifyingSince.get(), now);
          request.setObserved(Times.proto(Duration.ofNanos(observed)));
          return ask(client, request.build());
        };
    var poller =
        Poller.armed(context, WAIT_MS * MS_NANOS, ask)
            .toleratingSilence(SILENCE_NANOS_MAX, () -> {});
    boolean advised = false;
    long achievedMax = 0;
    long stalledNanos = 0;
    for (long previousAt = firstAt; poller.next(); previousAt = poller.answeredAt()) {
      ServiceConvergence answer = poller.answer();
      if (!quiet) {
        view.show(answer);
      }
      advised = advised || advise(context, client, answer);
      switch (answer.getState()) {
        case CONVERGENCE_STATE_CONVERGED, CONVERGENCE_STATE_IDLE -> {
          if (answer.getRouteUnanswered() || answer.getGuestSilent()) {
            context.warn(answer.getMessage());
          }
          return ExitCode.SUCCESS;
        }
        case CONVERGENCE_STATE_FAILED -> {
          context.printError(answer.getMessage());
          return ExitCode.FAILURE;
        }
        case CONVERGENCE_STATE_VERIFYING -> {
          verifyingSince.compareAndSet(null, poller.answeredAt());
          // Look again as soon as the monitoring period is over.
          long left = Times.duration(answer.getStableIn()).toNanos();
          poller.pauseOnce(Math.clamp(left, MS_NANOS, WAIT_MS * MS_NANOS));
        }
        default -> {
          verifyingSince.set(null);
          String problem =
              answer.getSlotsList().stream()
                  .map(SlotProgress::getProblem)
                  .filter(text -> !text.isEmpty())
                  .findFirst()
                  .orElse("");
          stalledNanos += problem.isEmpty() ? 0 : poller.answeredAt() - previousAt;
          stalledNanos = answer.getAchievedTasks() > achievedMax ? 0 : stalledNanos;
          achievedMax = Math.max(achievedMax, answer.getAchievedTasks());
          if (stalledNanos > STALL_MINUTES_MAX * 60 * SECOND_NANOS) {
            context.printError(
                "no progress for %d minutes: %s. The managers go on trying: see \"skein service explain %s\""
                    .formatted(STALL_MINUTES_MAX, problem, id));
            return ExitCode.UNKNOWN;
          }
          if (poller.round() < WAITS_MS.length) {
            poller.pauseOnce(WAITS_MS[poller.round()] * MS_NANOS);
          }
          poller.spareLeader();
        }
      }
    }

    context.println("Operation continuing in background.");
    context.println("Use `skein service ps " + id + "` to check progress.");
    return ExitCode.SUCCESS;
  }

  /// Tells the user of a local cluster without containers how to get one with them.
  private static boolean advise(
      CommandContext context, EngineClient client, ServiceConvergence progress) {
    for (SlotProgress slot : progress.getSlotsList()) {
      if (slot.getProblem().contains("runtime container not available")) {
        String advice = DevClusterFinder.containerAdvice(client.endpoint(), context.environment());
        if (advice != null) {
          context.printError(advice);
          context.err().flush();
        }
        return true;
      }
    }
    return false;
  }

  private static ServiceConvergence ask(EngineClient client, ConvergenceRequest request)
      throws IOException {
    RequestTarget query =
        RequestTarget.of("/skein/v1/services", request.getRef()).path("/convergence");
    query.with("observedMs", Times.duration(request.getObserved()).toMillis());
    query.with("rollback", Boolean.toString(request.getRollback()));
    if (request.hasAfterRun()) {
      query.with("afterRun", request.getAfterRun());
    }
    return client.get(query, ServiceConvergence.getDefaultInstance());
  }
}
