package dev.skein.worker.image.store;

import dev.skein.proto.v1.RegistryAuth;
import java.io.IOException;
import java.util.List;

/// What the swarm's services want of this node's images. Thread-safe; calls block.
public interface WantedImages {
  /// The login for a task's image; empty if there is none, or the managers don't answer.
  RegistryAuth login(String taskId);

  /// Those of the full names that a service names.
  ///
  /// @throws IOException if that can't be found out
  List<String> named(List<String> images) throws IOException;
}
