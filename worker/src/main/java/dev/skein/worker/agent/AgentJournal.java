package dev.skein.worker.agent;

import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.worker.agent.task.WorkerTask;
import java.util.List;

/// Saves an agent's state for the next agent on its node, so that a restarted daemon can go on even
/// without a manager.
///
/// The last writes may be lost: the runtime knows the running tasks, and the managers the wanted
/// ones. One thread calls the methods. Saving returns at once.
public interface AgentJournal extends AutoCloseable {

  /// An earlier agent's state; empty when there is none.
  record Memory(
      List<WorkerTask> tasks,
      List<MeshService> mesh,
      NetworkUpdate networks,
      ManagerList managers) {

    /// An empty journal.
    public static final Memory EMPTY =
        new Memory(
            List.of(),
            List.of(),
            NetworkUpdate.getDefaultInstance(),
            ManagerList.getDefaultInstance());

    public Memory {
      tasks = List.copyOf(tasks);
      mesh = List.copyOf(mesh);
    }
  }

  /// Reads the saved state. Call it once, before saving anything.
  Memory read();

  void saveTask(WorkerTask task);

  void forgetTask(String taskId);

  void saveMesh(List<MeshService> services);

  void saveNetworks(NetworkTable table);

  void saveManagers(ManagerList managers);

  /// Finishes pending writes.
  @Override
  void close();

  /// A journal that saves nothing, for simulated workers.
  static AgentJournal none() {
    return new AgentJournal() {
      @Override
      public Memory read() {
        return Memory.EMPTY;
      }

      @Override
      public void saveTask(WorkerTask task) {}

      @Override
      public void forgetTask(String taskId) {}

      @Override
      public void saveMesh(List<MeshService> services) {}

      @Override
      public void saveNetworks(NetworkTable table) {}

      @Override
      public void saveManagers(ManagerList managers) {}

      @Override
      public void close() {}
    };
  }
}
