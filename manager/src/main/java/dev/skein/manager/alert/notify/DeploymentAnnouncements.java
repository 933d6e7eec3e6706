package dev.skein.manager.alert.notify;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.DeploymentAnnouncement;
import dev.skein.proto.v1.DeploymentResult;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.function.Supplier;

/// Announces the deployments that have ended to one channel. The last announced revision of each
/// stack is stored in the same write as the message, so a new leader neither announces a deployment
/// again nor skips it. The stacks' histories are the queue. Pure.
final class DeploymentAnnouncements {
  /// So many headlines fit into a message of any format. Further deployments wait for the next one.
  static final int LISTED_MAX = 4;

  private static final int DETAIL_CHARACTERS_MAX = 400;

  private DeploymentAnnouncements() {}

  private record Ended(Stack stack, StackRevision revision) {
    Instant begunAt() {
      return Times.instant(revision.getCreatedAt());
    }
  }

  /// Returns the status with the announcements that are due. The caller may discard the result.
  ///
  /// @param status the channel's status, with the other news of this round
  /// @param blank makes an empty message with a new id
  static AlertChannelStatus next(
      AlertChannel channel,
      AlertChannelStatus status,
      Collection<Stack> stacks,
      Supplier<AlertMessage.Builder> blank) {
    // A stored message may have arrived already, and must keep its id to be recognized.
    if (!channel.getSpec().getDeployments() || channel.getStatus().hasPending()) {
      return status;
    }
    var due = findDue(channel, stacks);
    if (due.isEmpty()) {
      return status;
    }
    var next = status.toBuilder().clearAnnouncedRevisions();
    for (var stack : stacks) {
      if (status.containsAnnouncedRevisions(stack.getId())) {
        next.putAnnouncedRevisions(
            stack.getId(), status.getAnnouncedRevisionsOrThrow(stack.getId()));
      }
    }
    var message = status.hasPending() ? status.getPending().toBuilder() : blank.get();
    for (var ended : due) {
      message.addDeployments(toAnnouncement(ended.stack, ended.revision));
      next.putAnnouncedRevisions(ended.stack.getId(), ended.revision.getNumber());
    }
    return next.setPending(message).build();
  }

  /// Takes the stacks that have waited longest first, and each stack's revisions in their order.
  private static List<Ended> findDue(AlertChannel channel, Collection<Stack> stacks) {
    var since = Times.instant(channel.getCreatedAt());
    var queues = new ArrayList<List<Ended>>();
    for (var stack : stacks) {
      var announced = channel.getStatus().getAnnouncedRevisionsOrDefault(stack.getId(), 0);
      var queue =
          stack.getRevisionsList().stream()
              .filter(revision -> revision.getNumber() > announced && hasEnded(revision))
              .map(revision -> new Ended(stack, revision))
              .filter(ended -> !ended.begunAt().isBefore(since))
              .toList();
      if (!queue.isEmpty()) {
        queues.add(queue);
      }
    }
    queues.sort(Comparator.comparing(queue -> queue.getFirst().begunAt()));
    return queues.stream().flatMap(List::stream).limit(LISTED_MAX).toList();
  }

  /// A revision without a timeout deployed nothing: it only records the stack as it ran.
  private static boolean hasEnded(StackRevision revision) {
    return revision.hasTimeout()
        && (revision.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED
            || revision.getState() == DeploymentState.DEPLOYMENT_STATE_FAILED);
  }

  private static DeploymentAnnouncement toAnnouncement(Stack stack, StackRevision revision) {
    var announcement =
        DeploymentAnnouncement.newBuilder()
            .setStack(stack.getSpec().getName())
            .setRevision(revision.getNumber())
            .setResult(result(revision))
            .setUser(revision.getUser())
            .setUserMessage(revision.getUserMessage())
            .setDetail(UserText.shortened(revision.getMessage(), DETAIL_CHARACTERS_MAX))
            .setRestores(revision.getRestores());
    if (revision.hasCommit()) {
      announcement.setCommit(revision.getCommit());
    }
    return announcement.build();
  }

  private static DeploymentResult result(StackRevision revision) {
    if (revision.getState() == DeploymentState.DEPLOYMENT_STATE_FAILED) {
      return DeploymentResult.DEPLOYMENT_RESULT_FAILED;
    }
    return revision.getRestores() > 0
        ? DeploymentResult.DEPLOYMENT_RESULT_ROLLED_BACK
        : DeploymentResult.DEPLOYMENT_RESULT_DEPLOYED;
  }
}
