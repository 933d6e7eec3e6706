package dev.skein.manager.route.session;

import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.proto.v1.RoutingUpdate;
import java.util.ArrayList;
import java.util.List;

/// Builds one update in parts that each fit into a message. Not thread-safe.
final class RoutingUpdateBuilder {

  /// Serialized bytes after which the next part begins.
  private static final int PART_BYTES = ManagerChannels.MESSAGE_BYTES_MAX / 4;

  private final List<RoutingUpdate> parts = new ArrayList<>();
  private RoutingUpdate.Builder part = RoutingUpdate.newBuilder();
  private int bytes;
  private boolean isEmpty = true;

  /// Returns the part that has room for `more` bytes.
  RoutingUpdate.Builder room(int more) {
    if (bytes >= PART_BYTES) {
      parts.add(part.setMore(true).build());
      part = RoutingUpdate.newBuilder();
      bytes = 0;
    }
    bytes += more;
    isEmpty = false;
    return part;
  }

  /// Returns the parts, or none if nothing was added.
  List<RoutingUpdate> finish() {
    if (!isEmpty) {
      parts.add(part.build());
    }
    return parts;
  }
}
