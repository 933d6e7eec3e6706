package dev.skein.chaos.drill;

import dev.skein.chaos.experiment.TimeFormat;
import dev.skein.chaos.probe.AppProbe;
import dev.skein.chaos.probe.LedgerClient;
import dev.skein.chaos.probe.Outage;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;

/// What the user has chosen for a drill.
///
/// @param isDerived whether the probes were derived from the stack, and not given by the user
/// @param rate requests of each probe in a second; empty to calibrate them
/// @param outageMax the time without an answer that a fault may cost; empty for any
/// @param mayLoseData whether faults may hit tasks that have data
public record DrillSettings(
    List<AppProbe> probes,
    boolean isDerived,
    OptionalDouble rate,
    Optional<LedgerClient.Requests> ledger,
    Optional<Duration> outageMax,
    boolean mayLoseData) {

  /// A warning if a probe is too slow to check [#outageMax]. An outage of almost two intervals can
  /// contain only one request.
  Optional<String> rateWarning(String probe, Duration interval) {
    var resolution = interval.multipliedBy(2);
    return outageMax
        .filter(max -> max.compareTo(resolution) < 0 && resolution.compareTo(Outage.GAP_MIN) > 0)
        .map(max ->
            ("warning: at this rate, %s can miss or underestimate an outage of up to %s,"
                    + " which is more than --max-outage %s")
                .formatted(probe, TimeFormat.seconds(resolution.toMillis()), TimeFormat.of(max)));
  }
}
