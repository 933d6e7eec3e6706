package dev.skein.worker.agent;

import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import java.util.List;

/// Completes what a leader of feature level 1 has sent. Its ports answer only at each node's
/// advertised address, and it has no field to say so.
final class FirstRelease {
  private FirstRelease() {}

  /// The journal's table. Every later leader names the managers' ids.
  static List<MeshService> table(AgentJournal.Memory memory) {
    var managers = memory.managers();
    return managers.getAddrsCount() > 0 && managers.getNodeIdsCount() == 0
        ? completed(MeshUpdate.newBuilder().addAllServices(memory.mesh()).build()).getServicesList()
        : memory.mesh();
  }

  static MeshUpdate completed(MeshUpdate update) {
    var completed = update.toBuilder();
    completed.getServicesBuilderList().forEach(service -> service.setAdvertisedOnly(true));
    return completed.build();
  }

  static Assignments completed(Assignments assignments) {
    var completed = assignments.toBuilder();
    completed.getUpdatedBuilderList().forEach(task -> task.setAdvertisedOnly(true));
    return completed.build();
  }
}
