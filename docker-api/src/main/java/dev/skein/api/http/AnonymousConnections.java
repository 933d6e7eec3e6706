package dev.skein.api.http;

import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.net.InetSocketAddress;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The connections of a server that anybody may reach. Those without a valid token or session are
/// closed to make room for new connections, so they lock nobody out. Owned by the event loop.
final class AnonymousConnections {

  /// The body size limit for anonymous requests, which is enough for a login.
  static final int BODY_BYTES_MAX = 16 << 10;

  static final int USER_CONNECTIONS_MAX = 64;

  private static final AttributeKey<Boolean> IS_ANONYMOUS = AttributeKey.valueOf("stranger");

  /// The user whose share a connection counts toward.
  private static final AttributeKey<String> USER = AttributeKey.valueOf("user");

  /// The connections, oldest first.
  private final Set<Channel> connections = new LinkedHashSet<>();

  void add(Channel connection) {
    mark(connection, true);
    connections.add(connection);
    connection.closeFuture().addListener(_ -> connections.remove(connection));
  }

  /// Records the user whose request has arrived. Returns false if that user has no connection left.
  ///
  /// @param user null without a valid token, and empty for one whose connections are not limited
  boolean admit(Channel connection, @Nullable String user) {
    connection.attr(USER).set("");
    var fits = user == null || user.isEmpty() || heldBy(user) < USER_CONNECTIONS_MAX;
    connection.attr(USER).set(user != null && fits ? user : "");
    mark(connection, user == null || !fits);
    return fits;
  }

  private long heldBy(String user) {
    return connections.stream().filter(each -> user.equals(each.attr(USER).get())).count();
  }

  /// Marks a connection as anonymous or not. Any thread may call this.
  static void mark(Channel connection, boolean isStranger) {
    connection.attr(IS_ANONYMOUS).set(isStranger);
  }

  static boolean has(Channel connection) {
    return Boolean.TRUE.equals(connection.attr(IS_ANONYMOUS).get());
  }

  /// Closes the oldest anonymous connection of the address that has the most. Returns false if
  /// there is none.
  boolean closeOne() {
    var all = connections.stream().filter(AnonymousConnections::has).toList();
    var counts =
        all.stream()
            .collect(Collectors.groupingBy(AnonymousConnections::network, Collectors.counting()));
    var oldest = all.stream().max(Comparator.comparing(each -> counts.get(network(each))));
    if (oldest.isPresent()) {
      connections.remove(oldest.get());
      // Bypass the handlers, because the TLS handler would wait for the client.
      var _ = oldest.get().pipeline().firstContext().close();
    }
    return oldest.isPresent();
  }

  private static String network(Channel connection) {
    return connection.remoteAddress() instanceof InetSocketAddress peer
        ? ClientIdentity.network(peer.getAddress())
        : "";
  }
}
