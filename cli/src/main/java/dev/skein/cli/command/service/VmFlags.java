package dev.skein.cli.command.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.option.ListOptionEditor;
import dev.skein.cli.option.ServiceOption;
import dev.skein.cli.option.SpecPart;
import dev.skein.cli.option.VmOptions;
import dev.skein.cli.value.TemplateRuntime;
import dev.skein.cli.value.VmValues;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.vm.Discs;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// The flags of a virtual machine's disks, and the rules that span a machine's flags.
final class VmFlags {
  private static final Flag KEEP_DISK =
      Flag.of(
          "keep-disk",
          "volume",
          "Name the volume for the disk of a VM or system container: VOLUME[,size=SIZE]",
          VmValues::keptDisk);

  private static final Flag DISK =
      Flag.list(
              "disk",
              "disk",
              "Attach an additional disk: source=VOLUME,size=SIZE[,name=NAME][,readonly]")
          .reading(VmValues::disk);

  private static final Flag CDROM =
      Flag.list("cdrom", "image", "Attach a CD-ROM image; an update replaces all current discs")
          .reading(VmValues::disc);

  /// What containers have in place of an option.
  private static final Map<String, String> EQUIVALENTS =
      Map.of(
          "cpus", "--limit-cpu",
          "memory", "--limit-memory",
          "keep-disk", "--mount",
          "disk", "--mount",
          "pci-device", "--device",
          "user-data", "--config",
          "ssh-key", "--config");

  private VmFlags() {}

  static List<Flag> create() {
    return List.of(KEEP_DISK, DISK, CDROM);
  }

  static List<Flag> update() {
    List<Flag> flags = new ArrayList<>(List.of(KEEP_DISK, CDROM));
    flags.add(Flag.bool("eject", "Remove all CD-ROM drives and disable --boot-cdrom"));
    flags.add(Flag.bool("keep-disk-rm", "Disable --keep-disk without deleting its volume"));
    flags.addAll(
        ServiceOption.addAndRemove(
            DISK,
            "Add a disk, replacing any with the same name:"
                + " source=VOLUME,size=SIZE[,name=NAME][,readonly]",
            "Detach a disk by name or volume, keeping the volume"));
    return flags;
  }

  /// Applies the given options to a spec. Only a system container shares one: the kept disk.
  static void apply(JsonObject spec, Arguments arguments) {
    if (TemplateRuntime.of(Json.object(spec, "TaskTemplate")) == RuntimeKind.VM) {
      JsonObject vm = Json.make(spec, "TaskTemplate.VM");
      if (arguments.is("eject")) {
        vm.remove("BootCDROM");
      }
      VmOptions.ROWS.edit(spec, arguments);
      // User data is the user's own text, whatever it says.
      JsonElement auto = Json.of(VmOptions.AUTO);
      vm.entrySet()
          .removeIf(field -> !field.getKey().equals("UserData") && field.getValue().equals(auto));
    } else {
      VmOptions.ROWS.given(arguments).forEach(VmFlags::refuse);
      boolean isSystem = Json.flag(spec, SpecPart.CONTAINER.path("System"));
      Stream.concat(create().stream(), update().stream())
          .map(Flag::name)
          .filter(name -> arguments.has(name) && !(isSystem && name.startsWith("keep-disk")))
          .forEach(VmFlags::refuse);
    }
    JsonArray mounts = Json.array(spec, SpecPart.CONTAINER.path("Mounts"));
    disks(mounts.asList(), arguments);
    discs(mounts.asList(), arguments);
    if (!mounts.isEmpty()) {
      Json.set(spec, SpecPart.CONTAINER.path("Mounts"), mounts);
    }
  }

  /// Adds a machine's settings to `sheet`, with their defaults. Its disks appear as mounts.
  static void show(JsonObject spec, PrettyFields sheet) {
    if (Json.at(spec, "TaskTemplate.VM") instanceof JsonObject json) {
      VmSpec vm = Vms.filled(ProtoJson.fromAnswer(json, VmSpec.getDefaultInstance()), Map.of());
      JsonObject filled = new JsonObject();
      Json.set(filled, "TaskTemplate.VM", ProtoJson.toJson(vm));
      VmOptions.ROWS.show("Virtual Machine", filled, sheet);
    }
  }

  private static void refuse(String flag) {
    String other = EQUIVALENTS.get(flag.replaceFirst("-(add|rm)$", ""));
    throw new UsageException(
        "--%s is only for virtual machines, which are created with --vm%s"
            .formatted(flag, other == null ? "" : "; containers have " + other));
  }

  private static void disks(List<JsonElement> mounts, Arguments arguments) {
    if (arguments.is("keep-disk-rm")
        && !mounts.removeIf(mount -> target(mount).equals(Vms.KEPT_TARGET))) {
      arguments.warn("--keep-disk-rm removes nothing: the service has no kept disk");
    }
    arguments.remove(
        "disk-rm",
        gone ->
            mounts.removeIf(mount ->
                target(mount).equals(Vms.DISK_TARGET + gone)
                    || (target(mount).startsWith(Vms.DISK_TARGET)
                        && Json.of(gone).equals(mount.getAsJsonObject().get("Source")))));
    mounts.addAll(arguments.all("disk", JsonObject.class));
    for (String flag : List.of("keep-disk", "disk-add")) {
      for (JsonObject disk : arguments.all(flag, JsonObject.class)) {
        ListOptionEditor.put(mounts, disk, VmFlags::target);
      }
    }
  }

  private static void discs(List<JsonElement> mounts, Arguments arguments) {
    List<String> images = arguments.texts("cdrom");
    if ((arguments.is("eject") || !images.isEmpty())
        && !mounts.removeIf(mount -> target(mount).startsWith(Discs.TARGET))
        && images.isEmpty()) {
      arguments.warn("--eject removes nothing: the service has no disc");
    }
    for (int drive = 0; drive < images.size(); drive++) {
      mounts.add(ProtoJson.toJson(Discs.mount(drive, images.get(drive))));
    }
  }

  private static String target(JsonElement mount) {
    return mount.getAsJsonObject().get("Target").getAsString();
  }
}
