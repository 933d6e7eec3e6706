package dev.skein.api.dashboard;

import com.google.protobuf.ByteString;
import dev.skein.api.access.Authenticator;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.RequestHead;
import dev.skein.api.http.Responder;
import dev.skein.api.http.Response;
import dev.skein.model.TokenCredential;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.TokenKind;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.Kinds;
import dev.skein.state.Tokens;
import java.time.Duration;
import java.time.InstantSource;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// An admin's tab on a manager of a local cluster that has no leader. The session can't be
/// confirmed then, so the tab may use only the lab, which shows the loss of the quorum and can end
/// it. Thread-safe.
final class LabSession implements Responder {
  private static final Pattern LAB = Pattern.compile("/skein/v1/lab(/[a-z0-9-]+)*");
  private static final Duration LOOK = Duration.ofMillis(250);

  private final String session;
  private final LocalNode node;
  private final DaemonMonitor monitor;
  private final InstantSource clock;
  private final Responder api;
  private final AtomicInteger calls = new AtomicInteger();

  LabSession(
      String session, LocalNode node, DaemonMonitor monitor, InstantSource clock, Responder api) {
    this.session = session;
    this.node = node;
    this.monitor = monitor;
    this.clock = clock;
    this.api = api;
  }

  /// Returns the session's admin by this manager's own state, or null unless this is a lab session
  /// now.
  @Nullable Principal admin() {
    var pulse = monitor.pulse();
    var credential = TokenCredential.parse(session);
    var state = node.replica();
    if (!pulse.getLocalCluster() || pulse.getHearsLeader() || credential == null || state == null) {
      return null;
    }
    var token = state.objects(Kinds.TOKEN).get(credential.id());
    if (token == null
        || token.getKind() != TokenKind.TOKEN_KIND_SESSION
        || !credential.fits(token)) {
      return null;
    }
    var principal = Tokens.principal(state, token.getId(), clock.instant());
    return principal != null && principal.getRole() == UserRole.USER_ROLE_ADMIN ? principal : null;
  }

  @Override
  public Response answer(RequestHead head, ByteString body) throws Exception {
    calls.incrementAndGet();
    try {
      if (!LAB.matcher(head.uri()).matches() || admin() == null) {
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
        Thread.startVirtualThread(
            () -> {
              var isOver = false;
              while (!isOver && !Thread.currentThread().isInterrupted()) {
                isOver = admin() == null && calls.get() == 0;
                LockSupport.parkNanos(LOOK.toNanos());
              }
              if (isOver) {
                end.run();
              }
            });
    return watcher::interrupt;
  }
}
