package dev.skein.chaos.gate;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/// One kind of fault of the gate.
///
/// @param name for the matrix
/// @param fault as in the catalogue
/// @param target the affected node or nodes
/// @param holdMin minimum duration
/// @param holdMax maximum duration
/// @param variants options, of which each injection uses one set in turn; one empty map for none
/// @param count injections in a full run
/// @param shortCount injections in a short run
/// @param lostMax maximum lost calls per injection, over new connections through unaffected nodes
/// @param lostInEachHold whether calls go on failing while the fault lasts, so that `lostMax` is
///   for each `holdMax`; otherwise a longer hold may cost no more calls
/// @param https whether the calls are those of [FrontDoor], which count at affected nodes too
/// @param expects what a channel is told if the last variant lasts
public record Row(
    String name,
    String fault,
    Target target,
    Duration holdMin,
    Duration holdMax,
    List<Map<String, String>> variants,
    int count,
    int shortCount,
    int lostMax,
    boolean lostInEachHold,
    boolean https,
    Expectation expects) {

  /// The target of a fault.
  enum Target {
    LEADER,
    FOLLOWER,
    /// All managers at the same time.
    MANAGERS,
    WORKER
  }

  static final List<Map<String, String>> PLAIN = List.of(Map.of());

  /// A replica that dies or is cut off loses the calls that it has: at most one from each of the
  /// five other nodes, which make one call at a time. Later calls find another replica.
  static final int CALLS_OF_THE_REPLICA = 5;

  /// The kept connection of each of the five other nodes may lead to the lost replica. Its next
  /// call then fails, and so may the one after it, if a hanging replica takes the new connection.
  private static final int CALLS_OF_KEPT_CONNECTIONS = 10;

  /// The rows whose expectations the short run checks.
  private static final Set<String> CHECKED_IN_SHORT_RUN =
      Set.of("kill the leader", "crash a worker", "a worker's tasks hang");

  static Row row(
      String name,
      String fault,
      Target target,
      int holdMinMs,
      int holdMaxMs,
      List<Map<String, String>> variants,
      int count,
      int shortCount,
      Expectation expects) {
    return new Row(
        name,
        fault,
        target,
        Duration.ofMillis(holdMinMs),
        Duration.ofMillis(holdMaxMs),
        variants,
        count,
        shortCount,
        0,
        false,
        false,
        expects);
  }

  /// A copy whose node stays away until the managers have declared it down.
  Row lastingUntilDown() {
    var hold = Duration.ofSeconds(8);
    return new Row(
        name,
        fault,
        target,
        hold,
        hold,
        variants,
        count,
        shortCount,
        lostMax,
        lostInEachHold,
        https,
        expects);
  }

  /// A copy of which a full run has only the checked injection.
  Row withoutShortHolds() {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        0,
        0,
        lostMax,
        lostInEachHold,
        https,
        expects);
  }

  Row inShortRun() {
    return inShortRun(variants);
  }

  Row inShortRun(Map<String, String> variant) {
    return inShortRun(List.of(variant));
  }

  private Row inShortRun(List<Map<String, String>> chosen) {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        chosen,
        count,
        1,
        lostMax,
        lostInEachHold,
        https,
        expects);
  }

  /// The row's fault, from the catalogue or the gate's own.
  Optional<Fault> findFault() {
    return FaultCatalogue.find(fault)
        .or(() ->
            Stream.of(
                    ContainerFaults.ALL,
                    FrontDoor.FAULTS,
                    ProxyFaults.ALL,
                    SlowFollowerFaults.ALL,
                    List.of(HangingTasks.FAULT))
                .flatMap(List::stream)
                .filter(own -> own.name().equals(fault))
                .findFirst());
  }

  /// A copy that may cost some calls.
  Row costing(int calls) {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        count,
        shortCount,
        calls,
        false,
        https,
        expects);
  }

  Row costingInEachHold(int calls) {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        count,
        shortCount,
        calls,
        true,
        https,
        expects);
  }

  /// How many times an injection of this duration may lose the row's calls.
  long budgets(Duration held) {
    return lostInEachHold ? Math.max(1, Math.ceilDiv(held.toMillis(), holdMax.toMillis())) : 1;
  }

  /// A row without short holds has only its checked injection.
  boolean isCheckedInShortRun() {
    return count == 0 || CHECKED_IN_SHORT_RUN.contains(name);
  }

  Row overHttps() {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        count,
        shortCount,
        lostMax,
        lostInEachHold,
        true,
        expects);
  }

  /// Like `lostMax`, for calls over kept connections.
  int lostKeptMax() {
    return lostMax == 0 || https ? lostMax : CALLS_OF_KEPT_CONNECTIONS;
  }
}
