package dev.skein.overlay.wiring;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.NftRule;
import dev.skein.proto.v1.BlockedConnection;
import dev.skein.proto.v1.Protocol;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/// Remembers which connections of this node's tasks were refused lately, also after a task has
/// ended. Not thread-safe.
final class BlockedConnections {
  /// How long an entry lasts after the kernel has last listed it.
  static final Duration MEMORY = Duration.ofMinutes(15);

  static final int ENTRIES_MAX = 256;

  /// A task that scans ports must not displace the entries of the others.
  static final int PORTS_PER_TASK_MAX = 8;

  /// When each was last seen, the oldest first.
  private final LinkedHashMap<BlockedConnection, Long> seenAtNanos = new LinkedHashMap<>();

  /// The owners of addresses, as ids.
  record Owners(Map<InetAddress, String> tasks, Map<InetAddress, String> nodes, String self) {}

  /// Adds the connections in a set of [TaskFirewallRules#SETS].
  void add(List<byte[]> keys, Owners owners, long nowNanos) {
    keys.forEach(key -> decode(key, owners).ifPresent(blocked -> add(blocked, nowNanos)));
  }

  void add(BlockedConnection blocked, long nowNanos) {
    var isKnown = seenAtNanos.containsKey(blocked);
    if (isKnown || blocked.getMetadata() || portsOf(blocked.getTaskId()) < PORTS_PER_TASK_MAX) {
      seenAtNanos.putLast(blocked, nowNanos);
    }
    if (seenAtNanos.size() > ENTRIES_MAX) {
      seenAtNanos.pollFirstEntry();
    }
  }

  private long portsOf(String taskId) {
    return seenAtNanos.keySet().stream()
        .filter(each -> each.getTaskId().equals(taskId) && !each.getMetadata())
        .count();
  }

  List<BlockedConnection> recent(long nowNanos) {
    seenAtNanos.values().removeIf(seenAt -> nowNanos - seenAt >= MEMORY.toNanos());
    return List.copyOf(seenAtNanos.keySet());
  }

  /// A key has two addresses, the protocol and the port. The last two are padded to four bytes.
  private static Optional<BlockedConnection> decode(byte[] key, Owners owners) {
    var length = key.length / 2 - Integer.BYTES;
    var task = owners.tasks.get(NumericAddress.of(Arrays.copyOf(key, length)));
    var target = NumericAddress.of(Arrays.copyOfRange(key, length, 2 * length));
    if (task == null) {
      return Optional.empty();
    }
    var blocked = BlockedConnection.newBuilder().setTaskId(task);
    if (TaskFirewallRules.isMetadata(target)) {
      return Optional.of(blocked.setMetadata(true).build());
    }
    var targetTask = owners.tasks.get(target);
    if (targetTask == null) {
      blocked.setNodeId(owners.nodes.getOrDefault(target, owners.self));
    } else {
      blocked.setTargetTaskId(targetTask);
    }
    blocked.setPort(ByteBuffer.wrap(key).getChar(2 * length + Integer.BYTES));
    return Stream.of(Protocol.PROTOCOL_TCP, Protocol.PROTOCOL_UDP, Protocol.PROTOCOL_SCTP)
        .filter(protocol -> NftRule.number(protocol) == Byte.toUnsignedInt(key[2 * length]))
        .findFirst()
        .map(protocol -> blocked.setProtocol(protocol).build());
  }
}
