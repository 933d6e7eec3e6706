package dev.skein.host.net.filter;

import java.net.InetAddress;
import java.util.Set;

/// A packet, as a firewall's chain sees it.
///
/// @param protocol `tcp`, `udp` or `sctp`
/// @param in the link on which it has arrived; empty if the host sends it
/// @param out the link on which it leaves; empty if it is for the host
/// @param port the destination port
/// @param originalPort the same before any translation. A rule may name either.
/// @param traits what is true of it, in the words of [FilterCondition.Field#TRAIT]
public record Packet(
    String protocol,
    String in,
    String out,
    InetAddress source,
    InetAddress destination,
    int sourcePort,
    int port,
    int originalPort,
    Set<String> traits) {

  /// The traits of a connection's first packet.
  public static final Set<String> FIRST = Set.of("new", "original", "syn");
}
