package dev.skein.overlay;

import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.PortConfig;
import java.util.List;
import java.util.Optional;

/// Attaches tasks to the networks of their node. Thread-safe; only [#attach] blocks.
public interface TaskNetwork {

  /// Assigns the task's addresses and ports before it starts. A target that is published on several
  /// ports is one port of the task.
  ///
  /// @throws NetworkRejection when a required port is taken or the node can't make the network; the
  ///     task then holds nothing
  Attachment attach(AttachRequest request) throws NetworkRejection;

  /// Releases what an ended task holds; does nothing for an unknown task.
  void detach(String taskId);

  /// Keeps what a running task got from an earlier daemon.
  void adopt(String taskId, List<PortConfig> ports);

  /// The attachment of a task that has a namespace of its own.
  default Optional<Attachment> ownNetwork(String taskId) {
    return Optional.empty();
  }

  /// Takes the next part of the managers' updates.
  ///
  /// @param applied runs, on any thread, once the tasks follow the update that this part ends; not
  ///     if a later update overtakes it
  default void update(NetworkUpdate part, Runnable applied) {}
}
