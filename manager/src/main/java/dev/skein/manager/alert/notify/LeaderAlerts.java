package dev.skein.manager.alert.notify;

import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.review.LossNotices;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.Problem;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The leader's list of problems, with the channels' statuses in the replicated state.
public record LeaderAlerts(ClusterStore store, ProblemTracker tracker, InstantSource clock)
    implements AlertSource {

  @Override
  public List<AlertChannel> channels() {
    return List.copyOf(store.state().objects(Kinds.ALERT_CHANNEL).values());
  }

  @Override
  public @Nullable List<Problem> problems() {
    if (!tracker.isSettled()) {
      return null;
    }
    var notices = LossNotices.due(store.state(), clock.instant());
    return Stream.concat(tracker.current().stream(), notices.stream()).toList();
  }

  @Override
  public void store(AlertChannel channel, AlertChannelStatus status)
      throws StatusException, InterruptedException {
    var change =
        ChangeSets.update(Kinds.ALERT_CHANNEL, channel.toBuilder().setStatus(status).build());
    var _ = UnaryResponse.await(store.propose(ChangeSets.of(clock.instant(), change)));
  }
}
