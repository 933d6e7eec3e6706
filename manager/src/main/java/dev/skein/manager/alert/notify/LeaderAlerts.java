package dev.skein.manager.alert.notify;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.image.outdated.UpdateChecker;
import dev.skein.manager.problem.ProblemTracker;
import dev.skein.manager.review.LossNotices;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.OutdatedImageList;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The leader's list of problems, with the channels' statuses in the replicated state.
public record LeaderAlerts(
    ClusterStore store, ProblemTracker tracker, UpdateChecker updates, InstantSource clock)
    implements AlertSource {
  /// No user waits for the weekly check, so slow registries get time.
  private static final Duration CHECK_LIMIT = Duration.ofMinutes(30);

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
  public Future<OutdatedImageList> checkImages() {
    return updates.check(ReadScope.all(store.state()), CHECK_LIMIT);
  }

  @Override
  public Collection<Stack> stacks() {
    return store.state().objects(Kinds.STACK).values();
  }

  @Override
  public void store(AlertChannel channel, AlertChannelStatus status)
      throws StatusException, InterruptedException {
    var change =
        ChangeSets.update(Kinds.ALERT_CHANNEL, channel.toBuilder().setStatus(status).build());
    var _ = UnaryResponse.await(store.propose(ChangeSets.of(clock.instant(), change)));
  }
}
