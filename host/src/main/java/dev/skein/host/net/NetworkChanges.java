package dev.skein.host.net;

import java.io.IOException;

/// Tells whether the kernel has announced a change in a namespace, so that a repair need not list
/// what it has checked already. From the first [#any] until [#close] it keeps the namespace alive.
/// Not thread-safe.
public final class NetworkChanges implements AutoCloseable {
  /// Links, and their state as ports of bridges: `RTMGRP_LINK`.
  public static final int LINKS = 0x1;

  /// Links, with their neighbour and FDB entries: `RTMGRP_LINK` and `RTMGRP_NEIGH`.
  public static final int NEIGHBOURS = 0x1 | 0x4;

  /// IPv4 routes. They go unannounced with their link or its address, so these count too.
  public static final int ROUTES = 0x1 | 0x10 | 0x40;

  /// Like [#ROUTES], with IPv6's addresses and routes.
  public static final int ALL_ROUTES = ROUTES | 0x100 | 0x400;

  /// Like [#ALL_ROUTES], with the rules of both families, and IPv4's settings.
  public static final int ROUTING = ALL_ROUTES | 0x80 | 0x4_0000 | 0x80_0000;

  private final Namespace namespace;
  private final int groups;
  private int socket = -1;

  /// @param groups the kinds of changes, such as [#ROUTES]
  public NetworkChanges(Namespace namespace, int groups) {
    this.namespace = namespace;
    this.groups = groups;
  }

  /// Whether anything has changed since the last call; true at first, and after [#close].
  public boolean any() throws IOException {
    if (socket >= 0 && !SystemCalls.hasInput(socket)) {
      return false;
    }
    // A new socket is cheaper than reading all announcements.
    close();
    socket = namespace.call(() -> SystemCalls.listener(NetlinkSocket.NETLINK_ROUTE, groups));
    return true;
  }

  @Override
  public void close() throws IOException {
    var open = socket;
    socket = -1;
    if (open >= 0) {
      SystemCalls.close(open);
    }
  }
}
