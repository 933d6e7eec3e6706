package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.value.VmValues;
import dev.skein.common.text.Quantity;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.model.vm.Discs;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VmSpec;
import java.util.ArrayList;
import java.util.List;

/// Maps `x-skein.vm`: the hardware, keys, user data and disks of a virtual machine.
record VmKeys(StackMounts mounts) {
  private static final String KEY = SkeinKeys.KEY + ".vm";

  void map(ComposeKey service, ServiceSpec.Builder spec) {
    var given = service.at(KEY);
    var task = spec.getTaskTemplateBuilder().setVm(VmSpec.getDefaultInstance());
    if (given.value() instanceof ComposeValue.Scalar) {
      return;
    }
    var keys = new ArrayList<>(OptionKeys.names(KEY));
    keys.addAll(keys.indexOf("pci_devices"), List.of("keep_disk", "disks", "cdroms"));
    for (var setting : given.allowing(keys).entries()) {
      // Each key is checked alone, so that an error has its line.
      var part = OptionKeys.read(service, KEY + "." + setting.name());
      OfflineSpecCheck.problem(part.getTaskTemplate().getVm()).ifPresent(setting::error);
      spec.mergeFrom(part);
    }
    if (given.has("user_data") && given.has("user_data_file")) {
      given.get("user_data_file").error("conflicts with user_data: keep one of them");
    }
    var container = task.getContainerSpecBuilder();
    keep(given.get("keep_disk"), container, "source", "size");
    for (var each : given.get("disks").items()) {
      var disk = disk(each, "source", "size", "name", "read_only");
      var name = each.get("name").textOr(VmValues.diskName(each.get("source").text()));
      disk.setTarget(Vms.DISK_TARGET + name).setReadOnly(each.get("read_only").isTrue());
      container.addMounts(checked(each, disk));
    }
    var drive = 0;
    for (var each : given.get("cdroms").items()) {
      container.addMounts(Discs.mount(drive++, each.text()));
    }
  }

  /// Maps `x-skein.keep_disk`, which keeps the root of a system container.
  void mapRoot(ComposeKey own, TaskSpec.Builder task) {
    if (own.has("keep_disk") && !own.get("system").isTrue()) {
      own.get("keep_disk").error("is for system containers: set system, or move it below vm");
    } else {
      keep(own.get("keep_disk"), task.getContainerSpecBuilder(), "source");
    }
  }

  private void keep(ComposeKey kept, ContainerSpec.Builder container, String... keys) {
    if (kept.isSet()) {
      container.addMounts(checked(kept, disk(kept, keys).setTarget(Vms.KEPT_TARGET)));
    }
  }

  /// A volume's key, or a mapping with these keys.
  private MountSpec.Builder disk(ComposeKey given, String... keys) {
    var mount = MountSpec.newBuilder().setType(MountType.MOUNT_TYPE_VOLUME);
    var isShort = given.value() instanceof ComposeValue.Scalar;
    var source = isShort ? given.text() : given.allowing(keys).get("source").text();
    if (!source.isEmpty()) {
      mounts.declared(mount.setSource(source));
    }
    if (!isShort) {
      var options = mount.getVolumeOptionsBuilder();
      given.get("size").read(Quantity::bytes).ifPresent(options::setDiskBytes);
    }
    return mount;
  }

  private static MountSpec checked(ComposeKey given, MountSpec.Builder disk) {
    if (!given.hasErrors()) {
      OfflineSpecCheck.problem(disk.build()).ifPresent(given::error);
    }
    return disk.build();
  }
}
