package dev.skein.node.address;

import dev.skein.common.net.NumericAddress;
import dev.skein.proto.v1.NodeRecord;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Compares a node's addresses with those that its machine has now. Pure.
///
/// A lost address is followed only on the interface that had it, and only to that interface's one
/// address of the same family. Another interface may lead to a network that the swarm must not use.
///
/// @param noted the record with the interfaces that have its addresses
/// @param problem why the node must take no tasks, with advice; empty if it has its addresses
/// @param moved the record with the new addresses, if following them is safe
public record AddressCheck(NodeRecord noted, String problem, @Nullable NodeRecord moved) {

  /// What depends on the node's address.
  enum Place {
    WORKER,
    /// The swarm's only node.
    ALONE,
    /// The only manager, which the workers find by its address.
    ONLY_MANAGER,
    /// One of the managers, whose Raft group knows it by its address.
    MANAGER
  }

  /// @param interfaces the machine's addresses by interface
  static AddressCheck of(
      NodeRecord record, Map<String, List<InetAddress>> interfaces, Place place) {
    var noted = record.toBuilder().clearInterfaces();
    var moved = record.toBuilder();
    var problem = "";
    var safe = true;
    for (var text : addresses(record)) {
      var address = NumericAddress.parse(text).orElseThrow();
      var owner = owner(address, interfaces);
      var name = owner.isEmpty() ? record.getInterfacesOrDefault(text, "") : owner;
      if (!name.isEmpty()) {
        noted.putInterfaces(text, name);
      }
      if (!owner.isEmpty() || name.isEmpty()) {
        continue;
      }
      var others =
          interfaces.getOrDefault(name, List.of()).stream()
              .filter(other -> other.getAddress().length == address.getAddress().length)
              .filter(other -> !other.isLoopbackAddress())
              .map(InetAddress::getHostAddress)
              .toList();
      var isBound = text.equals(record.getAdvertiseHost()) && isBound(place);
      var follows = others.size() == 1 && !isBound;
      if (follows) {
        replace(moved, text, others.getFirst(), name);
      }
      if (safe) {
        problem =
            "this node's address %s is gone from %s, which has %s. %s"
                .formatted(
                    text,
                    name,
                    others.isEmpty() ? "no other" : String.join(" and ", others),
                    follows ? "The node is moving there" : advice(place, others));
      }
      safe &= follows;
    }
    return new AddressCheck(
        noted.build(), problem, safe && !problem.isEmpty() ? moved.build() : null);
  }

  /// The addresses that can change; loopback addresses can't.
  public static List<String> addresses(NodeRecord record) {
    return Stream.of(record.getAdvertiseHost(), record.getDataPathAddr())
        .filter(
            text -> NumericAddress.parse(text).filter(it -> !it.isLoopbackAddress()).isPresent())
        .distinct()
        .toList();
  }

  private static boolean isBound(Place place) {
    return place == Place.ONLY_MANAGER || place == Place.MANAGER;
  }

  private static String owner(InetAddress address, Map<String, List<InetAddress>> interfaces) {
    return interfaces.entrySet().stream()
        .filter(each -> each.getValue().contains(address))
        .map(Map.Entry::getKey)
        .findFirst()
        .orElse("");
  }

  private static void replace(NodeRecord.Builder record, String from, String to, String name) {
    record.removeInterfaces(from).putInterfaces(to, name);
    if (record.getAdvertiseHost().equals(from)) {
      record.setAdvertiseHost(to);
    }
    if (record.getListenAddr().equals(from)) {
      record.setListenAddr(to);
    }
    if (record.getDataPathAddr().equals(from)) {
      record.setDataPathAddr(to);
    }
  }

  private static String advice(Place place, List<String> others) {
    var next = others.size() == 1 ? others.getFirst() : "ADDRESS";
    var found =
        "run \"skein swarm init --force-new-cluster --listen-addr 0.0.0.0 --advertise-addr %s\" here"
            .formatted(next);
    return "It takes no tasks. Give the address back, or "
        + switch (place) {
          case WORKER, ALONE -> "leave the interface with exactly one address";
          case ONLY_MANAGER ->
              "%s and \"skein swarm rejoin %s\" on each worker".formatted(found, next);
          case MANAGER -> "demote the node, let it move as a worker, and promote it again";
        };
  }
}
