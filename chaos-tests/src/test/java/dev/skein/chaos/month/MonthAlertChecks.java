package dev.skein.chaos.month;

import dev.skein.chaos.month.MonthRecord.Notice;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;

/// Compares what the alert channel was told with what the visitors saw: pure functions.
final class MonthAlertChecks {

  /// The channel's `--after`. The default of 30 s is longer than most of a month's days.
  static final int AFTER_SECONDS = 5;

  /// An outage of this length must be told: the time to notice it, `--after`, and some slack.
  static final int TOLD_FROM_SECONDS = 20;

  /// A problem that begins this soon after a fault or an outage may still be its effect.
  static final long AFTERMATH_MS = 10_000;

  private MonthAlertChecks() {}

  static List<Finding> judge(MonthRecord month, DayRecord day) {
    var findings = new ArrayList<Finding>();
    var silent = day.silentFor(TOLD_FROM_SECONDS);
    if (!silent.isEmpty() && news(month, day).isEmpty() && !wasKnown(month, day, silent)) {
      var services = silent.stream().map(Check::label).toList();
      findings.add(Finding.of(day, Check.UNTOLD, "no message about the outage of " + services));
    }
    var needless =
        news(month, day).stream()
            .filter(notice -> month.days().stream().noneMatch(any -> explains(any, notice)))
            .map(Notice::id)
            .distinct()
            .toList();
    if (!needless.isEmpty()) {
      findings.add(Finding.of(day, Check.NEEDLESS, "no outage or risk explains " + needless));
    }
    return findings;
  }

  /// The problems that began on a day and were told, however late.
  static List<Notice> news(MonthRecord month, DayRecord day) {
    return month.notices().stream()
        .filter(notice -> !notice.isRecovery())
        .filter(notice -> notice.sinceMs() >= day.beginMs() && notice.sinceMs() < day.endMs())
        .toList();
  }

  /// Whether the channel still had an open problem of the day's node or of a silent service. A
  /// problem that returns before its recovery was sent is rightly not told again.
  private static boolean wasKnown(MonthRecord month, DayRecord day, List<Check> silent) {
    var latest = new LinkedHashMap<String, Notice>();
    for (var notice : month.notices()) {
      // A recovery that arrives during the day may follow this very outage.
      if (notice.arrivedMs() < (notice.isRecovery() ? day.beginMs() : day.endMs())) {
        latest.put(notice.id(), notice);
      }
    }
    var services = silent.stream().map(MonthStack::service).toList();
    return latest.values().stream()
        .filter(notice -> !notice.isRecovery())
        // A failover has no recovery, and says nothing about a later outage.
        .filter(notice -> !notice.id().startsWith("failed-over/"))
        .anyMatch(notice ->
            notice.id().endsWith("/" + day.node()) || services.contains(notice.service()));
  }

  /// Whether a day had a fault, an outage or missing redundancy when a problem began.
  private static boolean explains(DayRecord day, Notice notice) {
    if (notice.sinceMs() < day.beginMs()) {
      return false;
    }
    var hadTrouble =
        !day.plan().first().kind().isChore()
            || !day.silentFor(AFTER_SECONDS).isEmpty()
            || day.plan().first().kind() == EventKind.REBOOT
            || !day.troubles().isEmpty();
    if (hadTrouble && notice.sinceMs() <= day.troubleEndMs() + AFTERMATH_MS) {
      return true;
    }
    // A standby can't take over while its node is drained.
    var drainsStandby =
        day.plan().first().kind() == EventKind.DRAIN && isAbout(Check.STANDBY, notice);
    return notice.sinceMs() <= day.endMs() + AFTERMATH_MS
        && (drainsStandby || day.risks().stream().anyMatch(risk -> isAbout(risk, notice)));
  }

  private static boolean isAbout(Check risk, Notice notice) {
    if (risk == Check.SPREAD) {
      return notice.service().equals(MonthStack.service(Check.WEB));
    }
    return notice.id().matches(risk == Check.STANDBY ? "standby-.*" : "[^/]*(manager|quorum).*");
  }
}
