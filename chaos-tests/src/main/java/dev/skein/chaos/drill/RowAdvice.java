package dev.skein.chaos.drill;

import static dev.skein.proto.v1.Workload.WORKLOAD_CLUSTERED;
import static dev.skein.proto.v1.Workload.WORKLOAD_SINGLETON;
import static dev.skein.proto.v1.Workload.WORKLOAD_UNSPECIFIED;

import dev.skein.chaos.experiment.FaultCost.Fix;
import dev.skein.chaos.experiment.TimeFormat;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.chaos.probe.Outage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;

/// What a row of a drill advises. Fixes concern only the services that failed, and each sentence
/// names its service. Pure.
///
/// @param sentences the conditions of the fixes, their caveats, and what the probes have missed
record RowAdvice(List<Fix> fixes, List<String> sentences) {
  /// The weak points that the death of a task sets off.
  private static final Set<String> OF_TASK =
      Set.of("one-replica", "no-restart", "restart-delay", "no-health-check", "slow-health-check");

  /// Those that any absence of a node sets off.
  private static final Set<String> OF_NODE =
      Set.of(
          "one-replica",
          "one-node",
          "shared-node",
          "pinned",
          "no-capacity",
          "no-restart",
          "no-health-check");

  /// Those that only a long absence sets off. A failover takes longer than a stall or a cut lasts.
  /// A stack that has recovered without the node and without a person needs none.
  private static final Set<String> OF_HELD_NODE = Set.of("no-standby", "no-failover");

  /// No rate leaves this much time between two requests, so their results were unknown.
  private static final Duration BLIND = AppProbe.PATIENCE.plusSeconds(1);

  /// The advice for a row that needs no fix.
  static RowAdvice withoutFixes(Measurement seen, ProbeCoverage coverage) {
    return new RowAdvice(List.of(), blindSpots(seen, coverage));
  }

  /// The advice for a bad or failed row.
  static RowAdvice of(Measurement seen, ProbeCoverage coverage) {
    var failed = failed(seen, coverage);
    var untold = seen.needsPerson() && seen.told().isEmpty();
    var points =
        seen.weakPoints().stream()
            .filter(point ->
                failed.contains(point.service())
                    ? mends(seen, point, coverage)
                    : untold && point.kind().equals("no-alerts"))
            .map(point -> point.provided(doubt(seen, coverage, point.service())))
            .toList();
    var sentences = new ArrayList<String>();
    for (var point : points) {
      sentences.add(point.condition());
      sentences.add(withSubject(point));
    }
    for (var service : failed) {
      var hasFix = points.stream().anyMatch(point -> point.service().equals(service));
      var doubt = doubt(seen, coverage, service);
      forService(seen, coverage, service, hasFix)
          .forEach(it -> sentences.add((doubt + " " + it).strip()));
    }
    sentences.addAll(blindSpots(seen, coverage));
    return new RowAdvice(
        points.stream().filter(point -> !point.compose().isEmpty()).map(WeakPoint::fix).toList(),
        sentences.stream().filter(sentence -> !sentence.isEmpty()).distinct().toList());
  }

  static boolean hasSuffered(Outage outage) {
    return outage.total().isPositive() || outage.failed() > 1;
  }

  /// Whether a probe had no results for so long that it may have missed an outage.
  static boolean isBlind(Outage outage) {
    return outage.requests() == 0 || outage.precision().compareTo(BLIND) > 0;
  }

  /// Narrows the services that the fault hit down to those that failed. Each clue counts unless it
  /// would clear them all.
  private static List<String> failed(Measurement seen, ProbeCoverage coverage) {
    var probed = probed(seen, coverage);
    var suspects = narrow(seen.services(), service -> hasLostWrites(seen, coverage, service));
    suspects = narrow(suspects, service -> isStranded(seen, service));
    if (coverage.settings().isDerived()) {
      // Every service has a derived probe, but a user's probe may fail because of a backend.
      suspects = narrow(suspects, probed::contains);
    }
    var stopped =
        narrow(
            suspects,
            service ->
                NodeAbsence.count(seen.hit(), service)
                    >= NodeAbsence.count(seen.before(), service));
    return stopped.stream().anyMatch(probed::contains)
        ? narrow(stopped, probed::contains)
        : narrow(suspects, service -> probed.contains(service) || stopped.contains(service));
  }

  private static List<String> narrow(List<String> suspects, Predicate<String> clue) {
    var narrowed = suspects.stream().filter(clue).toList();
    return narrowed.isEmpty() ? suspects : narrowed;
  }

  private static boolean hasLostWrites(Measurement seen, ProbeCoverage coverage, String service) {
    return seen.lost() > 0 && coverage.stack().withData().contains(service);
  }

  private static boolean isStranded(Measurement seen, String service) {
    return seen.absence().isDown() && seen.absence().missing().contains(service);
  }

  /// The services whose probes failed, whether or not the fault hit them.
  private static List<String> probed(Measurement seen, ProbeCoverage coverage) {
    return coverage.stack().services().stream()
        .map(service -> service.getSpec().getName())
        .filter(service ->
            seen.outages().stream()
                .anyMatch(it -> hasSuffered(it) && coverage.reaches(it.probe(), service)))
        .toList();
  }

  /// The condition of advice for a service that may only have shared a node with the cause; empty
  /// for any other.
  private static String doubt(Measurement seen, ProbeCoverage coverage, String service) {
    var probed = probed(seen, coverage);
    var isCause =
        probed.contains(service)
            || seen.services().size() == 1
            || hasLostWrites(seen, coverage, service)
            || isStranded(seen, service)
            || probed.stream().anyMatch(each -> coverage.stack().dependsOn(each, service));
    return isCause || service.isEmpty() || probed.isEmpty()
        ? ""
        : "Applies only if %s depends on %s.".formatted(String.join(" or ", probed), service);
  }

  private static boolean mends(Measurement seen, WeakPoint point, ProbeCoverage coverage) {
    var fault = seen.step().fault();
    var kind = point.kind();
    if (kind.equals("no-health-check") && coverage.stack().withData().contains(point.service())) {
      // A health check only leads visitors to other replicas.
      return false;
    }
    if (fault == DrillFault.TASK_KILL) {
      return OF_TASK.contains(kind);
    }
    return OF_NODE.contains(kind)
        || (fault.isHeld()
            && (seen.needsPerson()
                ? OF_HELD_NODE.contains(kind)
                : kind.equals("slow-health-check")));
  }

  /// A row does not show the weak point's text, so the advice must say what it is about.
  private static String withSubject(WeakPoint point) {
    if (point.advice().isEmpty()) {
      return "";
    }
    return (point.compose().isEmpty()
            ? point.text() + " " + point.advice()
            : point.service() + ": " + point.advice())
        .strip();
  }

  private static List<String> forService(
      Measurement seen, ProbeCoverage coverage, String service, boolean hasFix) {
    var advice = new ArrayList<String>();
    var hasData = coverage.stack().withData().contains(service);
    if (seen.absence().isDown() && seen.step().fault() == DrillFault.DRAIN && hasData) {
      advice.add("A drain with --move-volumes takes the volumes of %s along.".formatted(service));
    }
    if (!seen.unrecovered().isEmpty()) {
      advice.add(
          "To see why %1$s has not recovered: skein service explain %1$s".formatted(service));
    } else if (seen.lost() > 0) {
      advice.add(
          seen.listed().contains("failed-over")
              ? ("A failover of %s loses the writes since the standby's last copy. A"
                      + " shorter x-skein.standby.every loses fewer, and failover: false leaves"
                      + " the choice to a person.")
                  .formatted(service)
              : ("Keep the data of %s in a named volume, and acknowledge a write only"
                      + " after it is stored there.")
                  .formatted(service));
    } else if (!hasFix) {
      advice.add(withoutFix(coverage, service, hasData));
      if (hasData && coverage.lacksClient(service) && coverage.is(service, WORKLOAD_UNSPECIFIED)) {
        advice.add(
            ("If other services take over for %s, give them all x-skein.workload:"
                    + " clustered and the same workload_group. The drill then probes them"
                    + " together.")
                .formatted(service));
      }
    }
    return advice;
  }

  private static String withoutFix(ProbeCoverage coverage, String service, boolean hasData) {
    var isClustered = coverage.is(service, WORKLOAD_CLUSTERED);
    if (!isClustered && !hasData && !coverage.is(service, WORKLOAD_SINGLETON)) {
      return "No line of the Compose file is known to fix this row for %s.".formatted(service);
    }
    var cause =
        isClustered
            ? "%s fails over on its own, and its settings decide how fast".formatted(service)
            : "only one task of %s %s".formatted(service, hasData ? "can use its data" : "may run");
    return ("No line of the Compose file fixes this row: %s. Let its clients retry, or allow the"
            + " outage with --max-outage.")
        .formatted(cause);
  }

  /// What the probes could not see in this row, and how to change that.
  private static List<String> blindSpots(Measurement seen, ProbeCoverage coverage) {
    var notes = new ArrayList<String>();
    for (var service : seen.services()) {
      var isMember = !coverage.stack().peersOf(service).isEmpty();
      if (coverage.lacksClient(service)) {
        // A command in one member fails whenever that member is down.
        notes.add(
            ("No probe sent a real request to %s, and a health check can pass while"
                    + " clients fail. Pass a file like this with --probes: steadyState: [{probe:"
                    + " command, service: %s, command: \"timeout 3 CLIENT_COMMAND\"}]")
                .formatted(
                    isMember
                        ? "the group " + coverage.stack().spec(service).getWorkloadGroup()
                        : service,
                    isMember ? "CLIENT_SERVICE" : service));
      }
      if (!isMember && !seen.absence().isDown() && seen.absence().missing().contains(service)) {
        notes.add(
            "%s had no task while its node was away, but the probes worked without it."
                .formatted(service));
      }
    }
    for (var outage : seen.outages()) {
      if (isBlind(outage) || outage.unobserved().isPositive()) {
        var millis = Math.max(outage.precision().toMillis(), outage.unobserved().toMillis());
        notes.add(
            ("%s measured nothing for %s, because Skein could not run its command or"
                    + " fetch the result. A URL probe does not depend on the managers.")
                .formatted(outage.probe(), TimeFormat.seconds(millis)));
      }
    }
    return notes.stream().distinct().toList();
  }
}
