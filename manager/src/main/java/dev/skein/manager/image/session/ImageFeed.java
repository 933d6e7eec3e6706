package dev.skein.manager.image.session;

import dev.skein.manager.image.state.RegistryCopies;
import dev.skein.manager.session.feed.FeedOutput;
import dev.skein.manager.session.feed.NodeFeed;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.HoldingsChanged;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Tells nodes when to ask for the images that they are to keep.
public final class ImageFeed implements NodeFeed {
  private final FeedOutput output;

  public ImageFeed(FeedOutput output) {
    this.output = output;
  }

  /// Notifies a node that holds images.
  @Override
  public void assigned(String nodeId, ClusterState state) {
    if (StoredImages.holdings(state, nodeId).findAny().isPresent()
        || RegistryCopies.holdings(state, nodeId).findAny().isPresent()) {
      nudge(nodeId);
    }
  }

  /// Notifies the nodes that have gained or lost an image, or are to copy one.
  @Override
  public void committed(Commit commit) {
    var nodeIds = new TreeSet<String>();
    for (var each : commit.changes()) {
      var change = each.of(Kinds.IMAGE);
      if (change != null) {
        addChanged(change.before(), change.after(), nodeIds);
      }
      var copy = each.of(Kinds.REGISTRY_COPY);
      if (copy != null) {
        addChanged(image(copy.before()), image(copy.after()), nodeIds);
      }
    }
    for (var nodeId : nodeIds) {
      if (commit.after().node(nodeId) != null) {
        nudge(nodeId);
      }
    }
  }

  private static @Nullable Image image(@Nullable RegistryCopy copy) {
    return copy == null ? null : copy.getImage();
  }

  private static void addChanged(@Nullable Image was, @Nullable Image is, Set<String> nodeIds) {
    var before = Objects.requireNonNullElse(was, Image.getDefaultInstance());
    var after = Objects.requireNonNullElse(is, Image.getDefaultInstance());
    before.getHoldersList().stream()
        .filter(holder -> StoredImages.holder(after, holder.getNodeId()).getNodeId().isEmpty())
        .forEach(holder -> nodeIds.add(holder.getNodeId()));
    after.getHoldersList().stream()
        .filter(holder -> holder.getState() != HolderState.HOLDER_STATE_FAILED)
        .filter(holder -> !before.getHoldersList().contains(holder))
        .forEach(holder -> nodeIds.add(holder.getNodeId()));
  }

  private void nudge(String nodeId) {
    output.send(
        nodeId,
        DispatcherMessage.newBuilder().setHoldingsChanged(HoldingsChanged.getDefaultInstance()));
  }
}
