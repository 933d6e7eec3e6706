package dev.skein.state;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ChangeSet;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The cluster's state as Raft replicates it: a record is a [ChangeSet], its result an
/// [ChangeOutcome]. Raft's thread applies; everything else may be called from any thread.
public final class ClusterStateMachine implements ReplicatedStateMachine {
  private final CommitFeed feed = new CommitFeed(ClusterState.empty(), StateLimits.WATCH_QUEUE);

  /// The latest state applied here.
  public ClusterState state() {
    return feed.state();
  }

  public Watch watch(Runnable available) {
    return feed.watch(available);
  }

  @Override
  public List<ChangeOutcome> apply(long index, List<byte[]> records) {
    var sets = new ArrayList<ChangeSet>(records.size());
    for (var bytes : records) {
      sets.add(parsed(index, bytes));
    }
    var applied = feed.state().apply(index, sets);
    requireNone(FeatureLevels.objection(applied.state().cluster()));
    feed.publish(applied);
    return applied.outcomes();
  }

  private static ChangeSet parsed(long index, byte[] bytes) {
    try {
      var set = ChangeSet.parseFrom(bytes);
      requireNone(FeatureLevels.objection(set.getFeatureLevel(), set));
      return set;
    } catch (InvalidProtocolBufferException malformed) {
      // Skipping the entry would make this manager's state differ from the others'.
      throw new IllegalStateException("log entry " + index + " is not a change set", malformed);
    }
  }

  private static void requireNone(@Nullable String objection) {
    if (objection != null) {
      throw new IllegalStateException(objection);
    }
  }

  @Override
  public void advance(long index) {
    var state = feed.state();
    if (index > state.index()) {
      feed.publish(state.apply(index, List.of()));
    }
  }

  @Override
  public StateSnapshot snapshot() {
    var state = feed.state();
    return out -> SnapshotCodec.write(state, out);
  }

  @Override
  public int snapshotEntries() {
    var raft = feed.state().clusterOrEmpty().getSpec().getRaft();
    return (int) Math.min(Integer.MAX_VALUE, raft.getSnapshotInterval());
  }

  @Override
  public void restore(long index, InputStream in) throws IOException {
    var state = SnapshotCodec.read(in);
    if (state.index() > index) {
      throw new SnapshotException(
          "the snapshot for index %d holds a state of index %d".formatted(index, state.index()));
    }
    feed.replace(state.index() == index ? state : state.apply(index, List.of()).state());
  }
}
