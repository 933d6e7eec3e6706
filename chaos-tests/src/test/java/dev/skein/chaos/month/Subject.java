package dev.skein.chaos.month;

import java.util.Locale;

/// What an event hits. An event of a node hits the node that has this role when the event begins.
public enum Subject {
  /// A replica of the web service, which has several.
  WEB,
  /// The only replica of the service that starts slowly.
  SLOW,
  /// The database's replica, whose node owns its volume.
  DATABASE,
  /// The standby of the database's volume.
  STANDBY,
  /// The leading manager.
  LEADER,
  /// No single node or service.
  CLUSTER;

  /// The name in plans and tables.
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }
}
