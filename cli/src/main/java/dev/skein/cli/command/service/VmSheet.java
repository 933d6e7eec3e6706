package dev.skein.cli.command.service;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.format.Human;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.model.Vms;

/// The settings of [VmFlags] in `service inspect --pretty`. Its disks are mounts.
final class VmSheet {
  private VmSheet() {}

  static void show(JsonObject vm, PrettyFields sheet) {
    sheet.section("Virtual Machine");
    sheet.innerIf("CPUs", hardware(vm, "CPUs", "cpus"));
    String memory = hardware(vm, "MemoryBytes", "memory");
    sheet.innerIf("Memory", memory.isEmpty() ? "" : Human.bytes(Long.parseLong(memory)));
    sheet.innerIf("Firmware", hardware(vm, "Firmware", "firmware"));
    sheet.innerIf("Disk Bus", hardware(vm, "DiskBus", "disk-bus"));
    sheet.innerIf("Network Card", hardware(vm, "NetworkCard", "network-card"));
    sheet.innerIf("Machine Type", Json.text(vm, "MachineType"));
    sheet.innerIf("CPU Model", Json.text(vm, "CPUModel"));
    for (String key : Json.texts(vm, "SSHKeys")) {
      sheet.inner("SSH Key", key.replaceFirst("AAAA\\S+(\\S{12})", "…$1"));
    }
    sheet.innerIf("User Data", Json.text(vm, "UserData").length(), count -> count + " characters");
    sheet.innerIf("PCI Devices", String.join(", ", Json.texts(vm, "PCIDevices")));
    sheet.innerIf("QEMU Arguments", String.join(" ", Json.texts(vm, "Arguments")));
  }

  /// The service's own setting, or else its image's.
  private static String hardware(JsonObject vm, String field, String label) {
    JsonElement ofImage = Json.object(vm, "ImageLabels").get(Vms.LABEL + label);
    return vm.has(field) || ofImage == null ? Json.text(vm, field) : ofImage.getAsString();
  }
}
