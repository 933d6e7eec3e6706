package dev.skein.cli.client;

import dev.skein.model.cluster.FeatureLevels;
import java.io.IOException;

/// The daemon is more than one release older than this client, and was sent no change.
public final class OldDaemonException extends IOException {
  /// @param server the daemon's `Server` header
  OldDaemonException(String server) {
    super(
        ("The daemon (%s) is too old for this client, which sent it no change. Use a client of the"
                + " daemon's release, such as \"skein\" on that node. To upgrade, bring every node"
                + " to %s first, and then to this release.")
            .formatted(server, FeatureLevels.PREVIOUS_RELEASE));
  }
}
