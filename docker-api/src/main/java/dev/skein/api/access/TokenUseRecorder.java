package dev.skein.api.access;

import com.google.protobuf.Empty;
import dev.skein.common.time.Times;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Token;
import dev.skein.proto.v1.TokensGrpc;
import dev.skein.state.ClusterState;
import dev.skein.state.Tokens;
import io.grpc.Channel;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tells the leader which API tokens are in use. A request neither waits for this nor fails with
/// it: after a failure, a later request of the token tries again. Thread-safe.
final class TokenUseRecorder {
  private static final Logger LOG = LoggerFactory.getLogger(TokenUseRecorder.class);

  /// A token causes at most one write in this time.
  private static final Duration PERIOD = Duration.ofDays(1);

  /// A token causes at most one call in this time, also if the leader can't store its use, or has a
  /// different time.
  private static final Duration PAUSE = Duration.ofMinutes(1);

  private static final long PATIENCE_SECONDS = 10;

  private final Channel leader;

  /// The times of the recent calls, by token id.
  private final Map<String, Instant> calls = new HashMap<>();

  TokenUseRecorder(Channel leader) {
    this.leader = leader;
  }

  void record(ClusterState state, Token token, Principal holder, Instant now) {
    var age = Duration.between(Times.instant(token.getLastUsedAt()), now).abs();
    if (Tokens.isUseTracked(token) && age.compareTo(PERIOD) >= 0 && mayCall(token.getId(), now)) {
      Thread.ofVirtual().name("token-use").start(() -> send(holder));
    }
  }

  private synchronized boolean mayCall(String tokenId, Instant now) {
    calls.values().removeIf(at -> Duration.between(at, now).abs().compareTo(PAUSE) >= 0);
    return calls.putIfAbsent(tokenId, now) == null;
  }

  private void send(Principal holder) {
    try {
      var _ =
          TokensGrpc.newBlockingV2Stub(leader)
              .withInterceptors(Principals.vouching(() -> holder))
              .withDeadlineAfter(PATIENCE_SECONDS, TimeUnit.SECONDS)
              .recordUse(Empty.getDefaultInstance());
    } catch (StatusException e) {
      LOG.debug("the use of token {} is not recorded: {}", holder.getTokenId(), e.getMessage());
    }
  }
}
