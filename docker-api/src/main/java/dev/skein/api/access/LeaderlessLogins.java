package dev.skein.api.access;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.http.ApiException;
import dev.skein.common.time.Times;
import dev.skein.model.access.TokenCredential;
import dev.skein.proto.v1.CreatedToken;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.IdSource;
import dev.skein.state.Tokens;
import io.grpc.StatusException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// The links and sessions that a manager without a leader gives to admins who need no token, such
/// as its socket's users. They exist only in this daemon's memory, and [Authenticator] accepts none
/// of them. Thread-safe.
public final class LeaderlessLogins {
  private static final int LOGINS_MAX = 100;
  private static final Duration LINK_LIFETIME = Duration.ofMinutes(10);
  private static final Duration SESSION_LIFETIME = Duration.ofHours(12);

  private final DaemonMonitor monitor;
  private final InstantSource clock;
  private final SecureRandom random = new SecureRandom();
  private final Map<String, Token> tokens = new HashMap<>();
  private final Set<String> trading = ConcurrentHashMap.newKeySet();

  public LeaderlessLogins(DaemonMonitor monitor, InstantSource clock) {
    this.monitor = monitor;
    this.clock = clock;
  }

  /// Whether this node is a manager that hears no leader.
  public boolean isLeaderless() {
    var pulse = monitor.pulse();
    return pulse.getManager() && !pulse.getHearsLeader();
  }

  /// Makes a link or a session for an admin.
  ///
  /// @throws ApiException 429 if there are too many
  public synchronized CreatedToken create(String user, TokenKind kind) {
    var now = clock.instant();
    tokens.values().removeIf(token -> Tokens.isExpired(token, now));
    if (tokens.size() == LOGINS_MAX) {
      throw new ApiException(
          429, "a manager without a leader keeps at most " + LOGINS_MAX + " links and sessions");
    }
    var credential = TokenCredential.create(new IdSource(random).next(), random);
    var lifetime = kind == TokenKind.TOKEN_KIND_LINK ? LINK_LIFETIME : SESSION_LIFETIME;
    var end = Times.timestamp(now.plus(lifetime));
    var token = Token.newBuilder().setKind(kind).setUser(user).setExpiresAt(end);
    tokens.put(credential.id(), token.setHash(credential.hash()).build());
    var created = CreatedToken.newBuilder().setId(credential.id()).setExpiresAt(end);
    return created.setToken(credential.text()).build();
  }

  /// Returns the holder of one of these links or sessions, or else null.
  public synchronized @Nullable Principal holder(String text, TokenKind kind) {
    var credential = TokenCredential.parse(text);
    var token = credential == null ? null : tokens.get(credential.id());
    if (credential == null || token == null || token.getKind() != kind) {
      return null;
    }
    return credential.fits(token) && !Tokens.isExpired(token, clock.instant())
        ? Principal.newBuilder().setUser(token.getUser()).setRole(UserRole.USER_ROLE_ADMIN).build()
        : null;
  }

  /// Makes a session for the holder of a link or session.
  interface Trade {
    CreatedToken make(Principal holder) throws StatusException, InterruptedException;
  }

  /// Uses a link or session up for a new session. If the trade fails, as it may under a leader that
  /// has only just been elected, the holder can try again.
  ///
  /// @return null if the text is none of these links or sessions
  @Nullable CreatedToken trade(String text, TokenKind kind, Trade trade)
      throws StatusException, InterruptedException {
    var holder = holder(text, kind);
    if (holder == null) {
      return null;
    }
    if (!trading.add(text)) {
      throw ApiException.unavailable("another tab is logging in with this link or session");
    }
    try {
      if (holder(text, kind) == null) {
        return null;
      }
      var session = trade.make(holder);
      var _ = take(text, kind);
      return session;
    } finally {
      trading.remove(text);
    }
  }

  /// Like [#holder], and uses the link or session up.
  synchronized @Nullable Principal take(String text, TokenKind kind) {
    var holder = holder(text, kind);
    var credential = TokenCredential.parse(text);
    if (holder != null && credential != null) {
      tokens.remove(credential.id());
    }
    return holder;
  }
}
