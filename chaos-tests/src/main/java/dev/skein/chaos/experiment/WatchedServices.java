package dev.skein.chaos.experiment;

import dev.skein.chaos.check.ClusterSnapshot;
import dev.skein.chaos.check.ClusterSnapshot.ServiceView;
import dev.skein.chaos.check.ConvergenceCheck;
import dev.skein.chaos.check.Verdict;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/// Decides which services must converge: those that a run requires, and all others that were
/// converged at every look before the first fault. Not thread-safe.
final class WatchedServices {

  private final Predicate<String> required;
  private final Set<String> seen = new HashSet<>();
  private final Set<String> unwell = new TreeSet<>();
  private boolean isFixed;

  /// @param required selects services by name
  WatchedServices(Predicate<String> required) {
    this.required = required;
  }

  /// The part of a snapshot that must converge.
  ClusterSnapshot of(ClusterSnapshot all) {
    if (!isFixed) {
      for (var service : all.services()) {
        seen.add(service.name());
        if (!required.test(service.name())
            && ConvergenceCheck.check(all.only(service::equals)) instanceof Verdict.Violated) {
          unwell.add(service.name());
        }
      }
    }
    return all.only(this::isWatched);
  }

  private boolean isWatched(ServiceView service) {
    var name = service.name();
    return required.test(name) || (seen.contains(name) && !unwell.contains(name));
  }

  /// Ends the time before the first fault.
  ///
  /// @return the names of the services that are not watched
  List<String> fix() {
    isFixed = true;
    return List.copyOf(unwell);
  }
}
