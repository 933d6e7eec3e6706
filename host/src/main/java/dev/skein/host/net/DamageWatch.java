package dev.skein.host.net;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.host.libc.Libc;
import dev.skein.host.process.Threads;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Calls a repair as soon as the kernel announces what may be damage: a deleted table of nftables,
/// any change of another program's table, a deleted routing rule, or a deleted route of our routing
/// tables. Its thread sleeps in between. From [#start] until [#close] it keeps the namespace alive.
/// Thread-safe.
public final class DamageWatch implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(DamageWatch.class);

  /// The rules and the routes of IPv4 and IPv6.
  private static final int ROUTING_GROUPS = 0x80 | 0x4_0000 | 0x40 | 0x400;

  private static final int NFTABLES_GROUP = 0x40;
  private static final int RTM_DELROUTE = 25;
  private static final int RTM_DELRULE = 33;

  /// A route's header has this number for all tables beyond 255.
  private static final byte RT_TABLE_COMPAT = (byte) 252;

  private static final int NFT_MSG_DELTABLE = Nftables.SUBSYSTEM << 8 | 2;
  private static final int NFT_MSG_NEWGEN = Nftables.SUBSYSTEM << 8 | 15;
  private static final String OUR_TABLES = "skein_";

  /// Each message of nftables names its table first, after a header and the attribute's own.
  private static final int TABLE_AT = NetlinkSocket.HEADER_BYTES + 8;

  private static final int POLLIN = 1;
  private static final int EFD_CLOEXEC = 0x80000;
  private static final int MSG_DONTWAIT = 0x40;
  private static final int ENOBUFS = 105;
  private static final int DATAGRAM_BYTES = 32_768;

  /// A program that changes its rules all the time gets ever longer pauses, up to the maximum.
  private static final long PAUSE_MIN_MILLIS = 10;

  private static final long PAUSE_MAX_MILLIS = 5_000;
  private static final long QUIET_MILLIS = 1_000;

  private final Namespace namespace;
  private final Runnable repair;

  /// The event that ends the thread, and the sockets.
  private final List<Integer> descriptors = new ArrayList<>();

  private @Nullable Thread thread;
  private volatile boolean closed;

  /// @param repair may block; what happens meanwhile causes another call
  public DamageWatch(Namespace namespace, Runnable repair) {
    this.namespace = namespace;
    this.repair = repair;
  }

  /// Begins to watch, unless it does. If the kernel refuses, only the periodic repairs remain.
  public synchronized void start() {
    if (closed || !descriptors.isEmpty()) {
      return;
    }
    try {
      descriptors.add(Libc.call("eventfd", 0, EFD_CLOEXEC));
      descriptors.add(listen(NetlinkSocket.NETLINK_ROUTE, ROUTING_GROUPS));
      descriptors.add(listen(NetlinkSocket.NETLINK_NETFILTER, NFTABLES_GROUP));
      var all = List.copyOf(descriptors);
      thread = Thread.ofPlatform().name("network-damage").daemon().start(() -> watch(all));
    } catch (IOException e) {
      LOG.info("the kernel does not announce changes of the network: {}", e.getMessage());
    }
  }

  private int listen(int protocol, int groups) throws IOException {
    return namespace.call(() -> SystemCalls.listener(protocol, groups));
  }

  private void watch(List<Integer> all) {
    try (var arena = Arena.ofConfined()) {
      var polled = arena.allocate(JAVA_LONG, all.size());
      for (var i = 0; i < all.size(); i++) {
        polled.setAtIndex(JAVA_INT, 2L * i, all.get(i));
        polled.setAtIndex(JAVA_INT, 2L * i + 1, POLLIN);
      }
      var buffer = arena.allocate(DATAGRAM_BYTES);
      var pause = PAUSE_MIN_MILLIS;
      while (!closed) {
        var limit = pause == PAUSE_MIN_MILLIS ? -1 : QUIET_MILLIS;
        if (Libc.attempt("poll", polled, all.size(), limit) == 0) {
          pause = PAUSE_MIN_MILLIS;
        }
        var routing = drain(all.get(1), buffer);
        var filter = drain(all.get(2), buffer);
        if ((routing || filter) && !closed) {
          try {
            repair.run();
          } catch (RuntimeException bug) {
            LOG.error("a repair of the network has failed", bug);
          }
          Libc.attempt("poll", polled, 1, pause);
          pause = Math.min(pause * 3 / 2, PAUSE_MAX_MILLIS);
        }
      }
    }
  }

  /// Reads all announcements, and returns whether one tells of damage or was lost.
  private static boolean drain(int socket, MemorySegment buffer) {
    var damage = false;
    while (true) {
      var length = Libc.attempt("recv", socket, buffer, DATAGRAM_BYTES, MSG_DONTWAIT);
      if (length <= 0 && length != -ENOBUFS) {
        return damage;
      }
      damage = damage || length < 0 || tellsOfDamage(buffer.asSlice(0, length).toArray(JAVA_BYTE));
    }
  }

  private static boolean tellsOfDamage(byte[] datagram) {
    var all = ByteBuffer.wrap(datagram).order(ByteOrder.nativeOrder());
    var at = 0;
    while (at + TABLE_AT + OUR_TABLES.length() <= datagram.length) {
      var type = all.getChar(at + Integer.BYTES);
      var damage =
          switch ((int) type) {
            case RTM_DELRULE, NFT_MSG_DELTABLE -> true;
            case RTM_DELROUTE -> all.get(at + NetlinkSocket.HEADER_BYTES + 4) == RT_TABLE_COMPAT;
            case NFT_MSG_NEWGEN -> false;
            default ->
                type >> 8 == Nftables.SUBSYSTEM
                    && !OUR_TABLES.equals(
                        new String(datagram, at + TABLE_AT, OUR_TABLES.length(), ISO_8859_1));
          };
      if (damage) {
        return true;
      }
      at += NetlinkBuffer.aligned(Math.max(all.getInt(at), NetlinkSocket.HEADER_BYTES));
    }
    return false;
  }

  /// Waits for a repair that is under way.
  @Override
  public void close() {
    List<Integer> open;
    Thread watching;
    synchronized (this) {
      closed = true;
      open = List.copyOf(descriptors);
      descriptors.clear();
      watching = thread;
      thread = null;
    }
    if (watching != null) {
      Libc.attempt("eventfd_write", open.getFirst(), 1);
      Threads.join(watching);
    }
    open.forEach(descriptor -> Libc.attempt("close", descriptor));
  }
}
