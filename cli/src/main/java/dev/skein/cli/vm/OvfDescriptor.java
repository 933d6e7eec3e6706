package dev.skein.cli.vm;

import dev.skein.model.vm.CardName;
import dev.skein.model.vm.ImageIdentity;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.VmSpec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The VM that an OVF descriptor describes, in the hardware that Skein offers. Pure.
public final class OvfDescriptor {
  // The optional settings by which Skein's export says that its SATA and E1000 stand for virtio.
  static final String BUS_KEY = "skein.diskBus";
  static final String CARD_KEY = "skein.networkCard";
  static final String VIRTIO = "virtio";

  // CIM's resource types.
  private static final String PROCESSOR = "3";
  private static final String MEMORY = "4";
  private static final String IDE = "5";
  private static final String ETHERNET = "10";
  private static final Set<String> DISKS = Set.of("17", "19", "31");
  private static final Set<String> CONTROLLERS_AND_SCREEN = Set.of(IDE, "6", "20", "24");
  private static final Map<String, String> DEVICES =
      Map.of(
          "14",
          "floppy drive",
          "15",
          "CD-ROM drive",
          "16",
          "CD-ROM drive",
          "21",
          "serial port",
          "22",
          "parallel port",
          "23",
          "USB controller",
          "35",
          "sound card");

  private static final Map<String, DiskBus> BUSES =
      Map.of(
          "ahci", DiskBus.DISK_BUS_SATA,
          "vmware.sata.ahci", DiskBus.DISK_BUS_SATA,
          "lsilogic", DiskBus.DISK_BUS_SCSI,
          "lsilogicsas", DiskBus.DISK_BUS_SAS,
          "virtualscsi", DiskBus.DISK_BUS_PVSCSI,
          "virtio", DiskBus.DISK_BUS_VIRTIO);

  private static final Map<String, NetworkCard> CARDS =
      Map.ofEntries(
          Map.entry("e1000", NetworkCard.NETWORK_CARD_E1000),
          Map.entry("82540em", NetworkCard.NETWORK_CARD_E1000),
          Map.entry("82543gc", NetworkCard.NETWORK_CARD_E1000),
          Map.entry("82545em", NetworkCard.NETWORK_CARD_E1000),
          Map.entry("e1000e", NetworkCard.NETWORK_CARD_E1000E),
          Map.entry("vmxnet3", NetworkCard.NETWORK_CARD_VMXNET3),
          Map.entry("pcnet32", NetworkCard.NETWORK_CARD_PCNET),
          Map.entry("am79c970a", NetworkCard.NETWORK_CARD_PCNET),
          Map.entry("am79c973", NetworkCard.NETWORK_CARD_PCNET),
          Map.entry("virtio", NetworkCard.NETWORK_CARD_VIRTIO),
          Map.entry("virtio-net", NetworkCard.NETWORK_CARD_VIRTIO));

  private static final Pattern POWER = Pattern.compile("bytes?(?:\\*(2|10)\\^([0-9]{1,2}))?");
  private static final Pattern PREFIX = Pattern.compile("([kmgt])(?:i?b|[a-z]{3}bytes?)");

  private final XmlElement envelope;
  private final XmlElement system;
  private final List<XmlElement> items;
  private final VmSpec.Builder hardware = VmSpec.newBuilder();
  private final ImageIdentity identity;
  private final List<Disk> disks = new ArrayList<>();
  private final Set<String> warnings = new LinkedHashSet<>();

  /// Sizes are in bytes, and 0 if the descriptor has none.
  ///
  /// @param path "" for an empty disk
  /// @param fileSize of all chunks together
  public record Disk(String path, long capacity, long fileSize, boolean isChunked) {}

  /// @throws IllegalArgumentException with the reason for a refusal
  public OvfDescriptor(byte[] descriptor) {
    envelope = XmlElement.parse(DescriptorParser.text(descriptor));
    var systems = envelope.all("VirtualSystem");
    if (systems.size() != 1) {
      throw new IllegalArgumentException(
          "it describes %d machines: export exactly one, as OVF 1 or 2".formatted(systems.size()));
    }
    if (!envelope.all("EncryptedData", "EncryptionSection").isEmpty()) {
      throw new IllegalArgumentException(DescriptorParser.ENCRYPTED);
    }
    system = systems.getFirst();
    items = items();
    readDisks();
    readDevices();
    readVirtio();
    readFirmware();
    fitBus();
    var cards = items.stream().filter(item -> item.text("ResourceType").equals(ETHERNET)).toList();
    var reader = new OvfIdentity(system, warnings::add);
    identity = reader.read(cards);
    hardware.setCardNames(reader.cardNames(cards));
    var conflict =
        CardName.conflict(hardware.getCardNames(), hardware.getDiskBus() != DiskBus.DISK_BUS_IDE);
    if (!conflict.isEmpty()) {
      warnings.add(conflict);
    }
  }

  /// Returns the VM's hardware. A setting that the descriptor lacks is unset.
  public VmSpec hardware() {
    return hardware.build();
  }

  public ImageIdentity identity() {
    return identity;
  }

  /// The boot disk is the first.
  public List<Disk> disks() {
    return disks;
  }

  /// Names the hardware that was replaced or left out.
  public List<String> warnings() {
    return List.copyOf(warnings);
  }

  /// The devices of the default configuration, without the bounds of ranges.
  private List<XmlElement> items() {
    var chosen =
        envelope.all("Configuration").stream()
            .min(Comparator.comparing(each -> !each.is("default")))
            .map(each -> each.attribute("id"))
            .orElse("");
    if (!chosen.isEmpty()) {
      warnings.add("the OVF has several configurations: \"%.80s\" was taken".formatted(chosen));
    }
    return system.all("VirtualHardwareSection").stream()
        .limit(1)
        .flatMap(section -> section.all("Item", "StorageItem", "EthernetPortItem").stream())
        .filter(item -> !item.attribute("bound").matches("min|max"))
        .filter(item -> {
          var wanted = item.attribute("configuration");
          return wanted.isEmpty() || List.of(wanted.split(" ")).contains(chosen);
        })
        .toList();
  }

  private void readDisks() {
    var described =
        envelope.all("DiskSection").stream().flatMap(each -> each.all("Disk").stream()).toList();
    var drives = items.stream().filter(item -> DISKS.contains(item.text("ResourceType"))).toList();
    var count = Math.max(described.size(), drives.size());
    if (described.isEmpty() || count > Vms.DISKS_MAX) {
      throw new IllegalArgumentException(
          "it has %d disks, not 1 to %d".formatted(described.isEmpty() ? 0 : count, Vms.DISKS_MAX));
    }
    var controllers = drives.stream().map(drive -> drive.text("Parent")).toList();
    var named =
        system.all("BootOrderSection").stream().map(each -> each.attribute("instanceId")).toList();
    var ordered = new ArrayList<>(drives);
    ordered.sort(
        Comparator.comparingInt((XmlElement drive) -> controllers.indexOf(drive.text("Parent")))
            .thenComparingLong(drive -> number("a disk's address", drive.text("AddressOnParent"))));
    var bootOrder =
        Comparator.comparing(
                (XmlElement drive) -> diskOf(drive, described).attribute("fileRef").isEmpty())
            .thenComparingLong(
                drive -> Integer.toUnsignedLong(named.indexOf(drive.text("InstanceID"))))
            .thenComparing(drive -> !diskOf(drive, described).is("isBootable"));
    var boot = ordered.stream().min(bootOrder).orElse(null);
    var all = new LinkedHashSet<XmlElement>();
    if (boot != null) {
      all.add(diskOf(boot, described));
      hardware.setDiskBus(bus(boot));
    }
    for (var drive : ordered) {
      all.add(diskOf(drive, described));
      if (bus(drive) != hardware.getDiskBus()) {
        warnings.add("the disks had different controllers: all get that of the boot disk");
      }
    }
    if (all.addAll(described)) {
      warnings.add("the OVF does not attach every disk: the others come last");
    }
    all.forEach(disk -> disks.add(disk(disk)));
    if (disks.getFirst().path().isEmpty()) {
      throw new IllegalArgumentException("it has no disk with a file to boot from");
    }
  }

  /// Xen's drives may have only the disk's id as their own.
  private static XmlElement diskOf(XmlElement drive, List<XmlElement> described) {
    var resource = drive.text("HostResource");
    var id =
        resource.isEmpty()
            ? drive.text("InstanceID")
            : resource.substring(resource.lastIndexOf('/') + 1);
    return described.stream()
        .filter(disk -> disk.attribute("diskId").equals(id) || disk.attribute("fileRef").equals(id))
        .min(Comparator.comparing(disk -> !disk.attribute("diskId").equals(id)))
        .orElseThrow(
            () -> new IllegalArgumentException("it lacks the disk \"%.80s\"".formatted(id)));
  }

  private Disk disk(XmlElement disk) {
    if (!disk.attribute("parentRef").isEmpty()) {
      throw new IllegalArgumentException(DescriptorParser.CHILD);
    }
    var amount = disk.attribute("capacity");
    for (var property : system.all("Property")) {
      amount =
          amount.equals("${" + property.attribute("key") + "}")
              ? property.attribute("value")
              : amount;
    }
    var capacity = bytes("a disk's capacity", amount, disk.attribute("capacityAllocationUnits"), 1);
    var id = disk.attribute("fileRef");
    if (id.isEmpty()) {
      return new Disk("", capacity, 0, false);
    }
    var file =
        envelope.all("File").stream()
            .filter(each -> each.attribute("id").equals(id))
            .findFirst()
            .orElseThrow(
                () -> new IllegalArgumentException("it lacks the file \"%.80s\"".formatted(id)));
    return new Disk(
        DescriptorParser.inside(file.attribute("href")),
        capacity,
        number("a file's size", file.attribute("size")),
        number("a chunk's size", file.attribute("chunkSize")) > 0);
  }

  private DiskBus bus(XmlElement drive) {
    var parent = drive.text("Parent");
    var controller =
        items.stream()
            .filter(item -> !parent.isEmpty() && item.text("InstanceID").equals(parent))
            .findFirst();
    if (controller.isEmpty()) {
      // Xen's exports name no controller, because Xen always emulates IDE.
      return system.text("VirtualSystemType").matches("(hvm|xen)-.*")
          ? DiskBus.DISK_BUS_IDE
          : replaced("disk controller", "", DiskBus.DISK_BUS_SATA);
    }
    var model = controller.get().text("ResourceSubType");
    if (controller.get().text("ResourceType").equals(IDE)) {
      return DiskBus.DISK_BUS_IDE;
    }
    var isVirtio = model.matches("(?i)virtio-?scsi");
    return known(model, BUSES)
        .orElseGet(() ->
            replaced(
                "disk controller",
                model,
                isVirtio ? DiskBus.DISK_BUS_VIRTIO : DiskBus.DISK_BUS_SATA));
  }

  /// An appliance may list all the models that it runs on.
  private static <T> Optional<T> known(String models, Map<String, T> known) {
    return Stream.of(models.toLowerCase(Locale.ROOT).split("[\\s,]+"))
        .flatMap(model -> Stream.ofNullable(known.get(model)))
        .findFirst();
  }

  private void readDevices() {
    var cards = 0;
    for (var item : items) {
      var type = item.text("ResourceType");
      var amount = item.text("VirtualQuantity");
      if (type.equals(PROCESSOR)) {
        hardware.setCpus(
            (int)
                within(
                    "the number of processors",
                    number("the number of processors", amount),
                    1,
                    Vms.CPUS_MAX));
      } else if (type.equals(MEMORY)) {
        var bytes = bytes("the memory", amount, item.text("AllocationUnits"), 1 << 20);
        hardware.setMemoryBytes(
            within(
                    "the memory in MiB",
                    Math.ceilDiv(bytes, 1 << 20),
                    Vms.MEMORY_MIN >> 20,
                    Vms.MEMORY_MAX >> 20)
                << 20);
      } else if (type.equals(ETHERNET) && ++cards == 1) {
        hardware.setNetworkCard(card(item.text("ResourceSubType")));
      } else if (type.equals(ETHERNET)) {
        warnings.add(
            "network card %1$d is left out unless the service has %1$d networks".formatted(cards));
      } else if (item.text("ResourceSubType").equals("vmware.vtpm")) {
        hardware.setTpm(true);
      } else if (!DISKS.contains(type) && !CONTROLLERS_AND_SCREEN.contains(type)) {
        leftOut(
            "the "
                + DEVICES.getOrDefault(
                    type, "device \"%.80s\"".formatted(item.text("ElementName"))));
      }
    }
    if (!system.all("Property").isEmpty()) {
      leftOut("the OVF environment, with the appliance's properties,");
    }
  }

  /// VirtualBox writes E1000 into the item of a virtio card, and the true model into its own
  /// section.
  private NetworkCard card(String subtype) {
    var model =
        system.all("Adapter").stream()
            .filter(adapter -> adapter.is("enabled"))
            .map(adapter -> adapter.attribute("type"))
            .findFirst()
            .filter(type -> !type.isEmpty())
            .orElse(subtype);
    return known(model, CARDS)
        .orElseGet(() -> replaced("network card", model, NetworkCard.NETWORK_CARD_E1000));
  }

  private void readVirtio() {
    if (hardware.getDiskBus() == DiskBus.DISK_BUS_SATA && standsForVirtio(BUS_KEY)) {
      hardware.setDiskBus(DiskBus.DISK_BUS_VIRTIO);
    }
    if (hardware.getNetworkCard() == NetworkCard.NETWORK_CARD_E1000 && standsForVirtio(CARD_KEY)) {
      hardware.setNetworkCard(NetworkCard.NETWORK_CARD_VIRTIO);
    }
  }

  private boolean standsForVirtio(String key) {
    return system.all("Config").stream()
        .anyMatch(
            each -> each.attribute("key").equals(key) && each.attribute("value").equals(VIRTIO));
  }

  private void readFirmware() {
    // VMware's settings, Xen's and VirtualBox's, each as key=value.
    var settings = new ArrayList<String>();
    for (var each : system.all("Config", "ExtraConfig")) {
      settings.add(each.attribute("key") + "=" + each.attribute("value"));
    }
    for (var each : system.all("VirtualSystemOtherConfigurationData")) {
      settings.addAll(List.of(each.text("Value").split(";")));
    }
    for (var each : system.all("Firmware", "TrustedPlatformModule")) {
      settings.add(each.name() + "=" + each.attribute("type"));
    }
    for (var setting : settings) {
      switch (setting.strip().toLowerCase(Locale.ROOT)) {
        case "firmware=bios" -> hardware.setFirmware(Firmware.FIRMWARE_BIOS);
        case "firmware=efi", "firmware=uefi", "firmware=efi64", "firmware=efidual" ->
            hardware.setFirmware(Firmware.FIRMWARE_UEFI);
        case "firmware=efi32" ->
            hardware.setFirmware(replaced("firmware", "EFI32", Firmware.FIRMWARE_UEFI));
        case "uefi.secureboot.enabled=true",
            "bootoptions.efisecurebootenabled=true",
            "secureboot=true" ->
            hardware.setSecureBoot(true);
        case "vtpm=true",
            "trustedplatformmodule=v1_2",
            "trustedplatformmodule=v2_0",
            "trustedplatformmodule=host",
            "trustedplatformmodule=swtpm" ->
            hardware.setTpm(true);
        default -> {}
      }
    }
    if (hardware.getFirmware() == Firmware.FIRMWARE_UEFI) {
      leftOut("the firmware's list of boot entries");
    } else {
      // The setting stays behind in a machine that has been switched to a BIOS.
      hardware.clearSecureBoot();
    }
    if (hardware.getSecureBoot()) {
      warnings.add("Secure Boot gets the node's standard keys: enroll the guest's own keys again");
    }
    if (hardware.getTpm()) {
      warnings.add(
          "the machine gets a new, empty TPM 2.0, without the old TPM's keys: a disk that the TPM"
              + " unlocks, as with BitLocker, asks for its recovery key");
    }
    if (system.text("VirtualSystemType").startsWith("xen-")) {
      warnings.add(
          "this is a paravirtual Xen guest: it boots only if its disk has a boot loader and a"
              + " kernel");
    }
  }

  private void fitBus() {
    var bus = hardware.getDiskBus();
    if (bus == DiskBus.DISK_BUS_IDE && disks.size() > Vms.IDE_DISKS_MAX) {
      hardware.setDiskBus(
          replaced(
              "disk controller", "IDE with " + disks.size() + " disks", DiskBus.DISK_BUS_SATA));
    } else if (!Vms.canBoot(hardware.build())
        || (bus == DiskBus.DISK_BUS_IDE && hardware.getSecureBoot())) {
      hardware.setDiskBus(replaced("disk controller", Vms.name(bus), DiskBus.DISK_BUS_SATA));
    } else if (bus == DiskBus.DISK_BUS_SCSI) {
      warnings.add(
          "the LSI Logic controller becomes a 53C895A, which needs another driver: if the guest"
              + " finds no disk, use --disk-bus sata");
    }
  }

  private void leftOut(String what) {
    warnings.add(what + " is left out");
  }

  private <E extends Enum<E>> E replaced(String what, String model, E other) {
    warnings.add(
        model.isEmpty()
            ? "the OVF names no model of the %s: it becomes %s".formatted(what, Vms.name(other))
            : "the %s %.80s is replaced by %s, which the guest must support"
                .formatted(what, model, Vms.name(other)));
    return other;
  }

  private long within(String what, long value, long min, long max) {
    var allowed = Math.clamp(value, min, max);
    if (allowed != value) {
      warnings.add("%s is %d instead of %d".formatted(what, allowed, value));
    }
    return allowed;
  }

  /// Parses a number, and returns 0 for "".
  private static long number(String what, String text) {
    if (!text.matches("[0-9]{0,18}")) {
      throw new IllegalArgumentException("%s, \"%.80s\", is no whole number".formatted(what, text));
    }
    return text.isEmpty() ? 0 : Long.parseLong(text);
  }

  /// @param units such as `byte * 2^20`, `MegaBytes` or `GB`
  private static long bytes(String what, String amount, String units, long unitByDefault) {
    var plain = units.replaceAll("\\s", "").toLowerCase(Locale.ROOT);
    var power = POWER.matcher(plain);
    var prefix = PREFIX.matcher(plain);
    double unit = unitByDefault;
    if (power.matches()) {
      unit =
          power.group(1) == null
              ? 1
              : Math.pow(Integer.parseInt(power.group(1)), Integer.parseInt(power.group(2)));
    } else if (prefix.matches()) {
      unit = Math.pow(1024, "kmgt".indexOf(prefix.group(1)) + 1);
    } else if (!plain.isEmpty()) {
      throw new IllegalArgumentException(
          "%s has the unknown unit \"%.80s\"".formatted(what, units));
    }
    return (long) (unit * (double) number(what, amount));
  }
}
