package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.FaultCost;
import dev.skein.chaos.experiment.FaultCost.Verdict;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.experiment.TimeFormat;
import dev.skein.chaos.probe.Outage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/// Turns a measurement into a row with its verdict and its advice. Pure.
///
/// @param outageMax the time without an answer that the user allows; empty if none was given
/// @param withData the names of the services whose tasks have data
record RowJudge(Optional<Duration> outageMax, Set<String> withData) {

  /// What a person must do if the stack does not recover.
  static final String REPAIR = "repair the stack";

  /// The weak points that the death of a task sets off.
  private static final Set<String> OF_TASK =
      Set.of("one-replica", "no-restart", "restart-delay", "no-health-check");

  /// Those that any absence of a node sets off.
  private static final Set<String> OF_NODE =
      Set.of("one-replica", "one-node", "pinned", "no-capacity", "no-restart", "no-health-check");

  /// Those that only a long absence sets off. A failover takes longer than a stall or a cut lasts.
  /// A stack that has recovered without the node and without a person needs none.
  private static final Set<String> OF_HELD_NODE = Set.of("no-standby", "no-failover");

  private record Finding(Verdict verdict, String why) {}

  FaultCost judge(Measurement seen) {
    var worst = seen.outages().stream().max(Comparator.comparing(Outage::total));
    var outage = worst.map(Outage::total).orElse(Duration.ZERO);
    var finding = find(seen, outage, worst.map(Outage::probe).orElse(""));
    var isGood = finding.verdict() == Verdict.GOOD || finding.verdict() == Verdict.UNDECIDED;
    var points = isGood ? List.<WeakPoint>of() : relevant(seen);
    var compose = points.stream().flatMap(point -> point.compose().stream()).distinct().toList();
    return new FaultCost(
        seen.step().number(),
        seen.step().fault().fault().name(),
        seen.step().target().word(),
        seen.node(),
        seen.hit().stream().map(Place::replica).toList(),
        finding.verdict(),
        finding.why(),
        Math.max(1, seen.length().toMillis()),
        outage.toMillis(),
        seen.outages().stream().mapToInt(Outage::requests).sum(),
        seen.outages().stream().mapToInt(Outage::failed).sum(),
        seen.lost(),
        person(seen),
        seen.told(),
        seen.listed(),
        compose,
        isGood ? List.of() : advice(seen, points));
  }

  private Finding find(Measurement seen, Duration outage, String probe) {
    var silence = "%s had no answer for %s".formatted(probe, TimeFormat.seconds(outage.toMillis()));
    if (!seen.unrecovered().isEmpty()) {
      return new Finding(Verdict.FAILED, "the stack has not recovered: " + seen.unrecovered());
    }
    if (seen.lost() > 0) {
      return new Finding(Verdict.FAILED, seen.lost() + " acknowledged writes were lost");
    }
    if (seen.stranded()) {
      // Without a person, the outage would have exceeded every limit.
      return new Finding(
          outageMax.isPresent() ? Verdict.FAILED : Verdict.BAD,
          "the stack was down until %s was back".formatted(seen.node()));
    }
    if (outageMax.isPresent() && outage.compareTo(outageMax.get()) > 0) {
      return new Finding(Verdict.FAILED, silence + ", more than " + TimeFormat.of(outageMax.get()));
    }
    if (!seen.undecided().isEmpty()) {
      return new Finding(Verdict.UNDECIDED, seen.undecided());
    }
    if (outageMax.isEmpty() && outage.compareTo(Outage.GAP_MIN) >= 0) {
      return new Finding(Verdict.BAD, silence);
    }
    return seen.outages().stream()
        .filter(each -> failsOften(each, seen.length()))
        .findFirst()
        .map(
            it ->
                new Finding(
                    Verdict.BAD,
                    "%d requests to %s failed: %s".formatted(it.failed(), it.probe(), it.why())))
        .orElse(new Finding(Verdict.GOOD, ""));
  }

  /// Whether more requests failed than the allowed outage, and a second for those in flight, have.
  private boolean failsOften(Outage outage, Duration length) {
    var allowed = outageMax.orElse(Duration.ZERO).plus(Outage.GAP_MIN);
    return outage.failed() > 1
        && length.multipliedBy(outage.failed()).compareTo(allowed.multipliedBy(outage.requests()))
            > 0;
  }

  private static String person(Measurement seen) {
    if (!seen.unrecovered().isEmpty()) {
      return REPAIR;
    }
    if (!seen.stranded()) {
      return "";
    }
    return (seen.step().fault() == DrillFault.DRAIN ? "make %s active again" : "bring %s back")
        .formatted(seen.node());
  }

  private List<WeakPoint> relevant(Measurement seen) {
    var services = seen.hit().stream().map(Place::service).toList();
    var untold = !person(seen).isEmpty() && seen.told().isEmpty();
    return seen.weakPoints().stream()
        .filter(
            point ->
                services.contains(point.service())
                    ? mends(seen, point)
                    : untold && point.kind().equals("no-alerts"))
        .toList();
  }

  private boolean mends(Measurement seen, WeakPoint point) {
    var fault = seen.step().fault();
    var kind = point.kind();
    if (kind.equals("no-health-check") && withData.contains(point.service())) {
      // A health check only leads visitors to other replicas.
      return false;
    }
    return fault == DrillFault.TASK_KILL
        ? OF_TASK.contains(kind)
        : OF_NODE.contains(kind)
            || (fault.isHeld() && !person(seen).isEmpty() && OF_HELD_NODE.contains(kind));
  }

  private List<String> advice(Measurement seen, List<WeakPoint> points) {
    var advice = new ArrayList<String>();
    for (var point : points) {
      if (!point.advice().isEmpty()) {
        // No line shows what the advice on the cluster is about.
        advice.add(
            point.service().isEmpty()
                ? (point.text() + " " + point.advice()).strip()
                : point.advice());
      }
    }
    var owners = seen.hit().stream().map(Place::service).filter(withData::contains).toList();
    if (seen.stranded() && seen.step().fault() == DrillFault.DRAIN && !owners.isEmpty()) {
      advice.add("A drain with --move-volumes takes a volume along, even without a standby.");
    }
    if (!seen.unrecovered().isEmpty()) {
      advice.add("To see why a service does not run: skein service explain SERVICE");
    } else if (seen.lost() > 0) {
      advice.add(
          seen.listed().contains("failed-over")
              ? "A failover loses the writes since the standby's last copy. A shorter"
                  + " x-skein.standby.every loses fewer, and failover: false leaves the choice to"
                  + " a person."
              : "Keep the data in a named volume, and acknowledge a write only after it is stored"
                  + " there.");
    } else if (points.stream().allMatch(point -> point.service().isEmpty())) {
      advice.add(
          owners.isEmpty()
              ? "No line of the Compose file is known to mend this row."
              : "No line of the Compose file mends this row: only one task of %s can use its data."
                      .formatted(owners.getFirst())
                  + " Let its clients retry, or allow the outage with --max-outage.");
    }
    return advice.stream().distinct().toList();
  }
}
