package dev.skein.manager.session.network;

import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.NetworkUpdate;
import java.util.ArrayList;
import java.util.List;

/// Builds one update for a node, in parts that each fit into a message. Not thread-safe.
final class NetworkUpdateBuilder {
  /// Serialized bytes after which the next part begins.
  static final int PART_BYTES = ManagerChannels.MESSAGE_BYTES_MAX / 4;

  private final List<NetworkUpdate> parts = new ArrayList<>();
  private NetworkUpdate.Builder part = NetworkUpdate.newBuilder();
  private int bytes;

  /// Returns the part that has room for `more` bytes.
  NetworkUpdate.Builder room(int more) {
    if (bytes >= PART_BYTES) {
      parts.add(part.setMore(true).build());
      part = NetworkUpdate.newBuilder();
      bytes = 0;
    }
    bytes += more;
    return part;
  }

  /// Returns the network's delta that has room for `more` bytes.
  NetworkDelta.Builder room(String networkId, int more) {
    var last = room(more).getNetworksCount() - 1;
    return last >= 0 && part.getNetworksBuilder(last).getNetworkId().equals(networkId)
        ? part.getNetworksBuilder(last)
        : part.addNetworksBuilder().setNetworkId(networkId);
  }

  List<NetworkUpdate> finish(long sequence) {
    parts.add(part.setSequence(sequence).build());
    return parts;
  }
}
