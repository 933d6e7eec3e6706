package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.FaultCost;
import dev.skein.chaos.experiment.FaultCost.Verdict;
import dev.skein.chaos.experiment.Targets.Place;
import dev.skein.chaos.experiment.TimeFormat;
import dev.skein.chaos.probe.Outage;
import dev.skein.common.text.UserText;
import java.time.Duration;
import java.util.Comparator;
import java.util.Optional;

/// Turns a measurement into a row with its verdict and its advice. Pure.
///
/// @param outageMax the time without an answer that the user allows; empty if none was given
record DrillCheck(Optional<Duration> outageMax, ProbeCoverage coverage) {

  /// What a person must do if the stack does not recover.
  static final String REPAIR = "repair the stack";

  private static final String NOT_MEASURED = "results are missing from ";

  private record Finding(Verdict verdict, String why) {}

  FaultCost judge(Measurement seen) {
    var worst = seen.outages().stream().max(Comparator.comparing(Outage::total));
    var outage = worst.map(Outage::total).orElse(Duration.ZERO);
    var finding = find(seen, outage, worst.map(Outage::probe).orElse(""));
    var isGood = finding.verdict() == Verdict.GOOD || finding.verdict() == Verdict.UNDECIDED;
    var advice = isGood ? RowAdvice.withoutFixes(seen, coverage) : RowAdvice.of(seen, coverage);
    var hasMissed = isGood && seen.outages().stream().anyMatch(it -> it.unobserved().isPositive());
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
        advice.fixes().stream().flatMap(fix -> fix.compose().stream()).distinct().toList(),
        advice.sentences(),
        advice.fixes(),
        seen.services().stream().filter(it -> hasMissed || coverage.lacksClient(it)).toList(),
        seen.outages().stream().mapToLong(each -> each.precision().toMillis()).max().orElse(0));
  }

  private Finding find(Measurement seen, Duration outage, String probe) {
    var silence = "%s had no answer for %s".formatted(probe, TimeFormat.seconds(outage.toMillis()));
    if (!seen.unrecovered().isEmpty()) {
      return new Finding(Verdict.FAILED, "the stack has not recovered: " + seen.unrecovered());
    }
    if (seen.lost() > 0) {
      return new Finding(
          Verdict.FAILED,
          UserText.count(seen.lost(), "acknowledged write was", "acknowledged writes were")
              + " lost");
    }
    if (seen.absence().isDown()) {
      var missing = seen.absence().missing();
      var isUnseen =
          !missing.isEmpty() && seen.outages().stream().noneMatch(RowAdvice::hasSuffered);
      // Without a person, the outage would have exceeded every limit.
      return new Finding(
          outageMax.isPresent() ? Verdict.FAILED : Verdict.BAD,
          "%s until %s was back"
              .formatted(
                  isUnseen ? UserText.some(missing, 5) + " had no task" : "the stack was down",
                  seen.node()));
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
        .map(it ->
            new Finding(
                Verdict.BAD,
                "%s to %s failed: %s"
                    .formatted(UserText.count(it.failed(), "request"), it.probe(), it.why())))
        .orElseGet(() -> goodIfMeasured(seen));
  }

  private static Finding goodIfMeasured(Measurement seen) {
    return seen.outages().stream()
        .filter(RowAdvice::isBlind)
        .findFirst()
        .map(it -> new Finding(Verdict.UNDECIDED, NOT_MEASURED + it.probe()))
        .orElse(new Finding(Verdict.GOOD, ""));
  }

  /// Whether the cluster's state after a row rules out further faults.
  static boolean endsDrill(FaultCost row) {
    return row.person().equals(REPAIR)
        || (row.verdict() == Verdict.UNDECIDED && !row.why().startsWith(NOT_MEASURED));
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
    if (!seen.absence().isDown()) {
      return "";
    }
    return (seen.step().fault() == DrillFault.DRAIN ? "make %s active again" : "bring %s back")
        .formatted(seen.node());
  }
}
