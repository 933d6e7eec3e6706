package dev.skein.manager.route.state;

import java.util.Map;
import java.util.Set;

/// What the proxies of all nodes have lately answered.
///
/// @param byAddress for each route that has answered, by its host and path
/// @param isComplete false while the leader is too new to have seen a whole window
/// @param unguarded the addresses of the routes whose authenticators let a stranger in
public record RouteAnswers(
    Map<String, Window> byAddress, boolean isComplete, Set<String> unguarded) {
  public RouteAnswers(Map<String, Window> byAddress, boolean isComplete) {
    this(byAddress, isComplete, Set.of());
  }

  public RouteAnswers withUnguarded(Set<String> addresses) {
    return new RouteAnswers(byAddress, isComplete, addresses);
  }

  /// Of a cluster without requests.
  public static final RouteAnswers NONE = new RouteAnswers(Map.of(), true);

  /// The latest answers at one route.
  ///
  /// @param errors the answers with a status from 500
  /// @param failingSteps how many steps of ten seconds have errors
  public record Window(long answers, long errors, int failingSteps) {}
}
