package dev.skein.chaos.month;

import dev.skein.chaos.month.MonthPlan.Day;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// What was seen of a day from outside. Times are milliseconds since the epoch.
///
/// @param node the node that the day's first event hit; empty if it hit none
/// @param hitOwner whether that node had the database's volume
/// @param troubleEndMs when the fault had ended and all services answered again
/// @param costs what the visitors of each of [Check#SERVICES] saw
/// @param lostRows acknowledged rows that went missing on this day
/// @param strangers requests without a password that got the guarded page
/// @param troubles why the checks [Check#CHORE] and [Check#PERSON] failed, if they did
/// @param lacking the redundancy that was missing at the day's end: [Check#SPREAD],
///   [Check#MANAGERS] and [Check#STANDBY], each with a description
public record DayRecord(
    Day plan,
    String node,
    boolean hitOwner,
    long beginMs,
    long troubleEndMs,
    long endMs,
    Map<Check, Cost> costs,
    int lostRows,
    long strangers,
    Map<Check, String> troubles,
    Map<Check, String> lacking) {

  /// What the visitors of one service saw.
  ///
  /// @param secondsWithoutAnswer in which nobody got an answer
  /// @param secondsWithErrors in which any visitor arrived who got no answer, or got it late
  public record Cost(double secondsWithoutAnswer, long secondsWithErrors, long failedRequests) {
    static final Cost NONE = new Cost(0, 0, 0);
  }

  Cost cost(Check service) {
    return costs.getOrDefault(service, Cost.NONE);
  }

  /// The services that gave no answer for at least this long.
  List<Check> silentFor(double seconds) {
    return Check.SERVICES.stream()
        .filter(service -> cost(service).secondsWithoutAnswer() >= seconds)
        .toList();
  }

  Set<Check> risks() {
    return lacking.keySet();
  }
}
