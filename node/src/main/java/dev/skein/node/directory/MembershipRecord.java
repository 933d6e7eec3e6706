package dev.skein.node.directory;

import dev.skein.proto.v1.NodeRecord;
import java.io.IOException;
import java.util.function.Consumer;

/// This node's membership and role, in memory and on disk. Thread-safe.
public final class MembershipRecord {

  private final DaemonFiles files;
  private volatile NodeRecord record;

  /// @param record as read from disk, or as the founder or joiner is about to write it
  public MembershipRecord(DaemonFiles files, NodeRecord record) {
    this.files = files;
    this.record = record;
  }

  public NodeRecord get() {
    return record;
  }

  /// Changes the record on disk, then in memory.
  public synchronized void change(Consumer<NodeRecord.Builder> change) throws IOException {
    var changed = record.toBuilder();
    change.accept(changed);
    files.writeRecord(changed.build());
    record = changed.build();
  }
}
