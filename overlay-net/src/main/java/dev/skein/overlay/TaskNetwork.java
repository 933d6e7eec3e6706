package dev.skein.overlay;

import dev.skein.proto.v1.PortConfig;
import java.util.List;

/// Attaches tasks to the network of their node.
///
/// Thread-safe. [#attach] may block for some milliseconds.
public interface TaskNetwork {

  /// Assigns the task's address and ports before it starts. A target that is published on several
  /// ports is one port of the task.
  ///
  /// @param ports as the managers assigned them; `PORT` is the first
  /// @param keepTargets whether to keep free target ports, because the program may listen on them
  ///     regardless of its variables
  /// @throws NetworkRejection when a required port is taken; the task then holds no port
  Attachment attach(String taskId, List<PortConfig> ports, boolean keepTargets)
      throws NetworkRejection;

  /// Attaches a task that listens where its variables say.
  default Attachment attach(String taskId, List<PortConfig> ports) throws NetworkRejection {
    return attach(taskId, ports, false);
  }

  /// Releases the ports of an ended task; does nothing for an unknown task.
  void detach(String taskId);

  /// Registers the ports that a running task got from an earlier daemon.
  void adopt(String taskId, List<PortConfig> ports);
}
