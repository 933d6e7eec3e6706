package dev.skein.manager.volume.state;

import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import java.util.List;

/// Compares the files that the mounts of different replicas name. Pure.
public final class WrittenFiles {
  private WrittenFiles() {}

  /// Returns [DataMount#files] for one slot. A node's placeholders are the same for all tasks that
  /// can meet there, so they stay empty.
  public static String of(Service service, DataMount mount, int slot) {
    var task = Task.newBuilder().setSlot(slot).build();
    return TemplateExpander.expanded(mount.files(), service, Node.getDefaultInstance(), task);
  }

  /// Returns the mounts by which `other` writes to the files of a service's mount, judged by the
  /// first replica of each.
  public static List<DataMount> findOverlapping(Service other, Service service, DataMount mount) {
    var files = of(service, mount, 1);
    return DataMount.written(other.getSpec().getTaskTemplate()).stream()
        .filter(each -> NodePaths.overlap(of(other, each, 1), files))
        .toList();
  }
}
