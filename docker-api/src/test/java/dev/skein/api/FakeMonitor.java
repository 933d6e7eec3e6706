package dev.skein.api;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.AuditRecords;
import dev.skein.proto.v1.LabPulse;
import dev.skein.proto.v1.LastKnown;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/// A daemon that measures nothing, and keeps its audit log in memory.
final class FakeMonitor implements DaemonMonitor {
  final List<AuditRecord> records = new CopyOnWriteArrayList<>();
  volatile List<DaemonMonitor.Check> readiness = List.of();
  volatile LabPulse pulse = LabPulse.getDefaultInstance();

  @Override
  public void record(AuditRecord.Builder record) {
    records.add(record.build());
  }

  @Override
  public void recordFailedCall(AuditRecord.Builder record) {
    record(record);
  }

  @Override
  public AuditRecords audit(AuditQuery query) {
    return AuditRecords.newBuilder().addAllRecords(records).build();
  }

  @Override
  public LabPulse pulse() {
    return pulse;
  }

  @Override
  public LastKnown lastKnown() {
    return LastKnown.newBuilder().setNodeCount(3).build();
  }

  @Override
  public String metrics() {
    return "";
  }

  @Override
  public List<DaemonMonitor.Check> liveness() {
    return List.of();
  }

  @Override
  public List<DaemonMonitor.Check> readiness() {
    return readiness;
  }
}
