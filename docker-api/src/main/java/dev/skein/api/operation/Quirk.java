package dev.skein.api.operation;

import dev.skein.api.http.Request;

/// What a released operation does differently for Docker's clients, which don't know Skein's
/// additions. An operation has only the quirks that it declares, and new operations have none.
public enum Quirk {
  /// Fields that neither Docker nor Skein knows are ignored, as by dockerd, instead of refused.
  IGNORES_UNKNOWN_FIELDS,

  /// An update keeps those of Skein's own fields that it leaves out: the client has dropped them.
  KEEPS_OWN_FIELDS,

  /// An update of a stack's secret is a step of `docker stack deploy`, which sends the file's data.
  DEPLOYS_SECRETS,

  /// A job that has failed, or a service that waits for a removed node, shows a paused update.
  PAUSES_FAILED_JOBS,

  /// Services and tasks show addresses for service discovery. Not for Docker's command line: people
  /// would take them for the service's published ports.
  SHOWS_DISCOVERY_ADDRESSES,

  /// A network without a driver is attachable, like the bridge network that Docker would create.
  MAKES_NETWORKS_ATTACHABLE,

  /// A recovery ignores the default listen address, which the client always sends.
  KEEPS_LISTEN_ADDRESS,

  /// Events include those of this node's containers, and wait for the node to become a manager.
  ADDS_CONTAINER_EVENTS,

  /// The log of a terminal has no frames.
  UNFRAMES_TERMINAL_LOGS;

  /// Every client is Docker's but Skein's own, on a path without a version.
  boolean appliesTo(Request request) {
    var client = request.userAgent();
    return (request.isVersioned() || !client.startsWith("skein"))
        && !(this == SHOWS_DISCOVERY_ADDRESSES && client.startsWith("Docker-Client"));
  }
}
