package dev.skein.chaos.month;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;

/// What the month judges.
public enum Check {
  /// The web service gave no answer for longer than the budget.
  WEB,
  /// The slow starter gave no answer for longer than the budget.
  SLOW,
  /// The database took no write for longer than the budget.
  DATABASE,
  /// A service answered, but some of its visitors failed or waited for longer than the budget.
  ERRORS,
  /// More acknowledged rows are gone than the budget allows.
  ROWS,
  /// A request without a password got the guarded page.
  STRANGERS,
  /// A chore failed, or did not end in time.
  CHORE,
  /// The cluster went on only after a repair.
  PERSON,
  /// The web service's replicas share a node while another has none.
  SPREAD,
  /// Fewer than three managers are reachable.
  MANAGERS,
  /// The database has no standby that is up to date.
  STANDBY,
  /// The channel was not told of an outage.
  UNTOLD,
  /// The channel was told of a problem without an outage or a risk.
  NEEDLESS,
  /// A daemon's resident memory grew too much.
  MEMORY,
  /// A daemon's open descriptors grew too much.
  DESCRIPTORS,
  /// A daemon's threads grew too much.
  THREADS,
  /// The used part of a node's disk grew too much.
  DISK,
  /// The scheduled job did not run for too long.
  JOB,
  /// No scheduled backup was made for too long.
  BACKUP;

  /// The checks of the three services' outages, which also stand for those services.
  public static final List<Check> SERVICES = List.of(WEB, SLOW, DATABASE);

  /// The checks of what a node uses.
  static final List<Check> RESOURCES = List.of(MEMORY, DESCRIPTORS, THREADS, DISK);

  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }

  /// @throws IllegalArgumentException if there is no such check
  static Check labelled(String label) {
    return Arrays.stream(values())
        .filter(check -> check.label().equals(label))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("no check is named " + label));
  }
}
