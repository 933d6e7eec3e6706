package dev.skein.cli.command.service;

import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.format.Human;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.model.Vms;
import dev.skein.proto.v1.VmSpec;
import java.util.Map;

/// The settings of [VmFlags] in `service inspect --pretty`. A machine's disks are mounts.
final class VmSheet {
  private VmSheet() {}

  static void show(JsonObject template, PrettyFields sheet) {
    if (!(template.get("VM") instanceof JsonObject json)) {
      return;
    }
    VmSpec vm = Vms.filled(ProtoJson.fromAnswer(json, VmSpec.getDefaultInstance()), Map.of());
    sheet.heading("Virtual Machine");
    sheet.inner("CPUs", Integer.toString(vm.getCpus()));
    sheet.inner("Memory", Human.bytes(vm.getMemoryBytes()));
    sheet.inner("Firmware", Vms.name(vm.getFirmware()));
    sheet.inner("Disk Bus", Vms.name(vm.getDiskBus()));
    sheet.inner("Network Card", Vms.name(vm.getNetworkCard()));
    sheet.innerIf("Machine Type", vm.getMachineType());
    sheet.innerIf("CPU Model", vm.getCpuModel());
    for (String key : vm.getSshKeysList()) {
      sheet.inner("SSH Key", key.replaceFirst("AAAA\\S+(\\S{12})", "…$1"));
    }
    sheet.innerIf("User Data", vm.getUserDataBytes().size(), Human::bytes);
    sheet.innerIf("PCI Devices", String.join(", ", vm.getPciDevicesList()));
    sheet.innerIf("QEMU Arguments", String.join(" ", vm.getArgumentsList()));
  }
}
