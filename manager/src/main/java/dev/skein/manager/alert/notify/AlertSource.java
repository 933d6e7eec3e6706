package dev.skein.manager.alert.notify;

import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.OutdatedImageList;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.Stack;
import io.grpc.StatusException;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/// What a [Notifier] tells the channels, and where it keeps what it has told them.
public interface AlertSource {
  /// Returns the channels that it serves, each with its status.
  List<AlertChannel> channels();

  /// Returns the problems, with their causes first; null while they are unknown.
  @Nullable List<Problem> problems();

  /// Begins to check the services' images for updates, without blocking; null if this source can't.
  default @Nullable Future<OutdatedImageList> checkImages() {
    return null;
  }

  /// Returns the stacks whose deployments it announces.
  default Collection<Stack> stacks() {
    return List.of();
  }

  /// Stores the status of a channel, and blocks for a bounded time.
  void store(AlertChannel channel, AlertChannelStatus status)
      throws StatusException, InterruptedException;
}
