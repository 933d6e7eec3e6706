package dev.skein.api.dashboard;

import com.google.protobuf.ByteString;
import dev.skein.api.access.Authenticator;
import dev.skein.api.access.SessionLogin;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.RequestHead;
import dev.skein.api.http.Responder;
import dev.skein.api.http.Response;
import dev.skein.common.time.Wait;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.TokenKind;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// An admin's tab on a manager that hears no leader. The session can't be confirmed then, so the
/// tab reads only a summary of the very state in which the session is valid. On a local cluster it
/// may also use the lab, which can end the loss of the quorum. Thread-safe.
final class LeaderlessSession implements Responder {
  private static final Pattern ALLOWED =
      Pattern.compile("/skein/v1/(views/last-known|lab(/[a-z0-9-]+)*)");
  private static final Duration LOOK = Duration.ofMillis(250);

  private final String session;
  private final SessionLogin sessions;
  private final Responder api;
  private final AtomicInteger calls = new AtomicInteger();

  LeaderlessSession(String session, SessionLogin sessions, Responder api) {
    this.session = session;
    this.sessions = sessions;
    this.api = api;
  }

  /// Returns the session's admin as this manager knows them, or null if there is a leader.
  @Nullable Principal admin() {
    if (!sessions.leaderless().isLeaderless()) {
      return null;
    }
    var own = sessions.leaderless().holder(session, TokenKind.TOKEN_KIND_SESSION);
    return own == null ? sessions.logins().unconfirmedAdmin(session) : own;
  }

  @Override
  public Response answer(RequestHead head, ByteString body) throws Exception {
    calls.incrementAndGet();
    try {
      if (!ALLOWED.matcher(head.uri()).matches() || admin() == null) {
        throw ApiException.unavailable(
            "this manager has lost the leader: more than half of the managers must run");
      }
      return api.answer(head, body);
    } finally {
      calls.decrementAndGet();
    }
  }

  /// Runs `end` when the tab is to reconnect, but not before the call that may have brought the
  /// leader back has its response.
  Authenticator.Subscription watch(Runnable end) {
    var watcher =
        Thread.startVirtualThread(() -> {
          var isOver = false;
          while (!isOver && !Thread.currentThread().isInterrupted()) {
            isOver = admin() == null && calls.get() == 0;
            Wait.pause(LOOK);
          }
          if (isOver) {
            end.run();
          }
        });
    return watcher::interrupt;
  }
}
