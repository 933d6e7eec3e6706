package dev.skein.manager.access.token;

import dev.skein.manager.access.admission.TokenAdmission;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterStore;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Removes obsolete tokens, which grant nothing even before their removal.
public final class TokenSweeper extends LeaderThread {
  private static final Logger LOG = LoggerFactory.getLogger(TokenSweeper.class);
  private static final Duration PERIOD = Duration.ofSeconds(10);

  private final ClusterStore store;
  private final InstantSource clock;

  public TokenSweeper(ClusterStore store, InstantSource clock) {
    super("token-sweeper");
    this.store = store;
    this.clock = clock;
  }

  @Override
  protected void run() throws InterruptedException {
    do {
      var now = clock.instant();
      var removals = TokenAdmission.sweep(store.state(), now);
      try {
        if (!removals.isEmpty()) {
          var _ = UnaryResponse.await(store.propose(ChangeSets.of(now, removals)));
        }
      } catch (StatusException e) {
        LOG.debug("expired tokens stay until the next round: {}", e.getMessage());
      }
    } while (pause(PERIOD));
  }
}
