package dev.skein.manager.route.query;

import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.manager.route.state.RouteAnswers;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.state.StateLimits;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Sums the nodes' counts of answers into a window for each route. A window is the last minute, and
/// reaches further back until it has enough answers, so that it suits busy and quiet sites. Only
/// the leader's memory holds the counts. Thread-safe.
public final class RouteAnswerCounter implements LeaderRoutine {
  private static final Duration STEP = Duration.ofSeconds(10);
  private static final Duration WINDOW_MIN = Duration.ofMinutes(1);
  private static final Duration WINDOW_MAX = Duration.ofMinutes(5);
  private static final int ANSWERS_ENOUGH = 20;

  private final InstantSource clock;

  /// By the route's host and path, the latest step first.
  private final Map<String, ArrayDeque<Step>> steps = new HashMap<>();

  private Instant began = Instant.EPOCH;

  private static final class Step {
    private final Instant start;
    private double answers;
    private double errors;

    private Step(Instant start) {
      this.start = start;
    }
  }

  /// @param clock never jumps
  public RouteAnswerCounter(InstantSource clock) {
    this.clock = clock;
  }

  @Override
  public synchronized void begin() {
    steps.clear();
    began = clock.instant();
  }

  @Override
  public void end() {
    begin();
  }

  /// Adds a node's sanitized report.
  public synchronized void add(NodeStats stats) {
    var now = clock.instant();
    for (var route : stats.getRoutesList()) {
      var address = route.getHost() + route.getPath();
      if (route.getAnswers() > 0
          && (steps.size() < StateLimits.ROUTES || steps.containsKey(address))) {
        var own = steps.computeIfAbsent(address, _ -> new ArrayDeque<>());
        if (own.isEmpty() || !now.isBefore(own.getFirst().start.plus(STEP))) {
          own.addFirst(new Step(now));
        }
        own.getFirst().answers += (double) route.getAnswers();
        own.getFirst().errors += (double) route.getErrors();
      }
    }
  }

  /// Forgets the errors of the routes that don't answer at all. That problem explains them, and
  /// after its repair they would look like a new one.
  public synchronized void forgetOutages(List<Problem> problems) {
    problems.stream()
        .filter(problem -> problem.getType() == ProblemType.PROBLEM_TYPE_ROUTE_UNANSWERED)
        .filter(problem -> problem.getCondition() == Condition.CONDITION_FAILING)
        .forEach(problem -> steps.remove(problem.getName()));
  }

  /// Returns the windows, and forgets the older counts.
  public synchronized RouteAnswers current() {
    var now = clock.instant();
    var oldest = now.minus(WINDOW_MAX);
    steps.values().forEach(own -> own.removeIf(step -> step.start.isBefore(oldest)));
    steps.values().removeIf(ArrayDeque::isEmpty);
    var windows = new HashMap<String, RouteAnswers.Window>();
    steps.forEach((address, own) -> windows.put(address, window(own, now.minus(WINDOW_MIN))));
    return new RouteAnswers(windows, began.isBefore(oldest));
  }

  private static RouteAnswers.Window window(Iterable<Step> steps, Instant recent) {
    double answers = 0;
    double errors = 0;
    var failing = 0;
    for (var step : steps) {
      if (answers >= ANSWERS_ENOUGH && step.start.isBefore(recent)) {
        break;
      }
      answers += step.answers;
      errors += step.errors;
      failing += step.errors > 0 ? 1 : 0;
    }
    return new RouteAnswers.Window((long) answers, (long) errors, failing);
  }
}
