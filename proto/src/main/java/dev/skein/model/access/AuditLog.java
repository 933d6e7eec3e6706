package dev.skein.model.access;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.AuditRecords;
import java.util.ArrayList;
import java.util.Comparator;

/// One node's audit log. Thread-safe.
public interface AuditLog {
  /// The most records of one answer.
  int TAIL_MAX = 10_000;

  /// Adds the time and the node to a record and appends it. Never fails and never waits for an
  /// fsync.
  void record(AuditRecord.Builder record);

  /// Like [#record], for a failed call from the network. Anybody can cause those, so they are
  /// thinned out and never displace other records.
  void recordFailedCall(AuditRecord.Builder record);

  /// The latest matching records, with warnings about what can't be read. Blocks.
  AuditRecords read(AuditQuery query);

  /// The latest `tail` of `found`, in order of time.
  static AuditRecords latest(AuditRecords.Builder found, int tail) {
    var records = new ArrayList<>(found.getRecordsList());
    records.sort(Comparator.comparing(AuditRecord::getTime, Times::compare));
    return found
        .clearRecords()
        .addAllRecords(records.subList(Math.max(0, records.size() - tail), records.size()))
        .build();
  }
}
