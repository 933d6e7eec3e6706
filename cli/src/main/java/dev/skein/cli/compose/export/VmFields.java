package dev.skein.cli.compose.export;

import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.model.vm.Discs;
import dev.skein.model.vm.Vms;
import java.util.ArrayList;

/// Writes the disks of a service's `x-skein.vm`.
final class VmFields {
  private VmFields() {}

  /// Takes the mounts, which are the machine's disks and discs.
  ///
  /// @param block has the keys of the machine's rows in [ServiceOptions]
  static YamlMapping addDisks(YamlMapping block, UnreadFields task, TopLevelResources declared) {
    // The managers find them again.
    task.at("VM").take("ImageLabels");
    var disks = new ArrayList<YamlMapping>();
    var discs = new ArrayList<String>();
    for (var mount : task.at("ContainerSpec").each("Mounts")) {
      mount.take("Type");
      var target = mount.text("Target");
      if (target.startsWith(Discs.TARGET)) {
        mount.take("ReadOnly");
        discs.add(mount.text("Source"));
        continue;
      }
      var options = mount.at("VolumeOptions");
      var disk =
          new YamlMapping()
              .put("source", declared.volume(mount.text("Source"), options))
              .put("size", options.size("DiskBytes"))
              .put("read_only", mount.take("ReadOnly"));
      if (target.equals(Vms.KEPT_TARGET)) {
        block.put("keep_disk", disk);
      } else {
        disks.add(disk.put("name", target.substring(Vms.DISK_TARGET.length())));
      }
    }
    return block.put("disks", disks).put("cdroms", discs);
  }
}
