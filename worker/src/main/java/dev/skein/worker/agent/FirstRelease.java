package dev.skein.worker.agent;

import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.worker.agent.task.WorkerTask;

/// Completes what a leader of feature level 1 has sent. Its ports answer only at each node's
/// advertised address, and it has no field to say so.
final class FirstRelease {
  private FirstRelease() {}

  /// Leaves the journal as it is if it comes from a later leader, which names the managers' ids.
  static AgentJournal.Memory completed(AgentJournal.Memory memory) {
    var managers = memory.managers();
    if (managers.getAddrsCount() == 0 || managers.getNodeIdsCount() > 0) {
      return memory;
    }
    var mesh = completed(MeshUpdate.newBuilder().addAllServices(memory.mesh()).build());
    var tasks = memory.tasks().stream().map(FirstRelease::completed).toList();
    return new AgentJournal.Memory(tasks, mesh.getServicesList(), memory.networks(), managers);
  }

  private static WorkerTask completed(WorkerTask saved) {
    var assignment = saved.assignment().toBuilder().setAdvertisedOnly(true).build();
    return WorkerTask.idle(assignment, saved.status(), saved.desired());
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
