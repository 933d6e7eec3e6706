package dev.skein.model.vm;

import com.google.protobuf.ProtocolMessageEnum;
import dev.skein.model.network.Networks;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.VmSpec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// The layout of a virtual machine's image and mounts, and the defaults of its hardware. Pure.
public final class Vms {
  /// The directory of an image that has the disk to boot from, as its only file: KubeVirt's layout.
  public static final String BOOT_DIRECTORY = "disk";

  /// The directory of an image that has its further disks, in the order of their names.
  public static final String DISKS_DIRECTORY = "disks";

  /// The target of the volume that keeps the layers on the image's disks.
  public static final String KEPT_TARGET = "/";

  /// The beginning of the target of a volume that is a further disk. The rest is its serial number.
  public static final String DISK_TARGET = "/dev/";

  /// The beginning of the labels by which an image describes its hardware.
  public static final String LABEL = "dev.skein.vm.";

  /// What a node needs further packages for. Each has the capability `vm: NAME`.
  public static final String TPM = "TPM";

  public static final String SECURE_BOOT = "Secure Boot";

  /// The group of tap devices and of QEMU. Some kernels let only root open a tap without one.
  public static final int TAP_GROUP = 1_899_999_999;

  /// The names of a machine's tap devices begin with this prefix.
  public static final String TAP_PREFIX = "skguest";

  /// How long a node keeps the disk of a task that has ended without a kept disk.
  public static final int DISCARDED_DAYS = 7;

  /// How long a guest may run before it must use its network cards.
  public static final Duration BOOT_MAX = Duration.ofMinutes(5);

  /// The most addresses that a node reports for a card.
  public static final int SEEN_ADDRESSES_MAX = 4;

  public static final int CPUS_MAX = 255;
  public static final long MEMORY_MIN = 32L << 20;
  public static final long MEMORY_MAX = 4L << 40;

  public static final int DISKS_MAX = 16;
  public static final long DISK_BYTES_MAX = 64L << 40;

  /// A fourth place is that of cloud-init's disk.
  public static final int IDE_DISKS_MAX = 3;

  public static final int USER_DATA_BYTES_MAX = 32 << 10;

  /// The longest serial number of a disk.
  public static final int DISK_NAME_CHARACTERS = 20;

  private static final int SSH_KEY_CHARACTERS = 8 << 10;

  /// A line of `authorized_keys`: options, the type, the key and a comment.
  private static final Pattern SSH_KEY =
      Pattern.compile(
          "(?:\\P{Cc}* )?(?:ssh|ecdsa|sk)-[\\w@.-]+[ \t]+AAAA[A-Za-z0-9+/]{32,}={0,2}(?:[ "
              + "\t][\\P{Cc}\t]*)?");

  private static final VmSpec DEFAULTS =
      VmSpec.newBuilder()
          .setCpus(1)
          .setMemoryBytes(512L << 20)
          .setDiskBus(DiskBus.DISK_BUS_VIRTIO)
          .setNetworkCard(NetworkCard.NETWORK_CARD_VIRTIO)
          .build();

  private Vms() {}

  /// Whether the firmware finds the boot disk. Debian's UEFI has no driver for a SCSI controller.
  public static boolean canBoot(VmSpec hardware) {
    return hardware.getFirmware() != Firmware.FIRMWARE_UEFI || !isScsi(hardware.getDiskBus());
  }

  public static boolean isScsi(DiskBus bus) {
    return List.of(DiskBus.DISK_BUS_SCSI, DiskBus.DISK_BUS_SAS, DiskBus.DISK_BUS_PVSCSI)
        .contains(bus);
  }

  /// Why the filled hardware can't have the Secure Boot that it asks for; "" if nothing is wrong.
  public static String secureBootConflict(VmSpec hardware) {
    var type = hardware.getMachineType();
    if (!hardware.getSecureBoot()) {
      return "";
    } else if (hardware.getFirmware() != Firmware.FIRMWARE_UEFI) {
      return "Secure Boot needs UEFI: give --firmware uefi, or --secure-boot=false";
    } else if (hardware.getDiskBus() == DiskBus.DISK_BUS_IDE) {
      return "Secure Boot needs a q35 machine, which has no IDE: give --disk-bus sata";
    }
    return type.isEmpty() || type.startsWith("pc-q35-")
        ? ""
        : "Secure Boot does not work on %s: give a --machine-type pc-q35-VERSION".formatted(type);
  }

  /// Why the node can't give a machine its TPM or Secure Boot; "" if it can.
  public static String securityLack(VmSpec hardware, NodeDescription node) {
    if (hardware.getTpm() && !offers(node, TPM)) {
      return "it offers no TPM: install the package swtpm there";
    }
    return hardware.getSecureBoot() && !offers(node, SECURE_BOOT)
        ? "it has no firmware with Secure Boot: install the package ovmf there"
        : "";
  }

  /// The name of a node's capability for [#TPM] or [#SECURE_BOOT].
  public static String capability(String feature) {
    return RuntimeKind.VM.id() + ": " + feature;
  }

  private static boolean offers(NodeDescription node, String feature) {
    return node.getCapabilitiesList().stream()
        .anyMatch(each -> each.getAvailable() && each.getName().equals(capability(feature)));
  }

  public static boolean isVm(TaskSpec spec) {
    return spec.getRuntime().equals(RuntimeKind.VM.id());
  }

  /// Whether its tasks keep their state on a disk of their own: machines and system containers.
  public static boolean hasDisk(TaskSpec spec) {
    return isVm(spec) || spec.getContainerSpec().getSystem();
  }

  /// Whether the service's tasks keep their disks although it names no volume for them. Two tasks
  /// can't share a disk, so a start-first service of an earlier release continues to discard them.
  public static boolean keepsDisks(Service service) {
    var spec = service.getSpec();
    return hasDisk(spec.getTaskTemplate())
        && !AnonymousVolumes.areDiscarded(spec)
        && !Mode.of(spec).isJob()
        && !spec.hasSchedule()
        && !service.hasOneOff()
        && !startsFirst(spec);
  }

  /// Whether updates or rollbacks run two tasks of a replica at once.
  public static boolean startsFirst(ServiceSpec spec) {
    return spec.getUpdateConfig().getOrder() == UpdateOrder.UPDATE_ORDER_START_FIRST
        || spec.getRollbackConfig().getOrder() == UpdateOrder.UPDATE_ORDER_START_FIRST;
  }

  public static boolean isKept(MountSpec mount) {
    return mount.getTarget().equals(KEPT_TARGET);
  }

  /// The volume that keeps the disk of a machine or the root of a system container, or "".
  public static String keptVolume(ContainerSpec spec) {
    var kept = spec.getMountsList().stream().filter(Vms::isKept);
    return kept.map(MountSpec::getSource).findFirst().orElse("");
  }

  /// Whether it is a system container with a kept root.
  public static boolean keepsRoot(ContainerSpec spec) {
    return spec.getSystem() && !keptVolume(spec).isEmpty();
  }

  /// The mounts that lie within the container's root.
  public static List<MountSpec> withoutRoot(ContainerSpec spec, List<MountSpec> mounts) {
    return mounts.stream().filter(mount -> !(keepsRoot(spec) && isKept(mount))).toList();
  }

  /// The spec, with the image's labels and then the defaults for what it leaves unset. Throws
  /// [IllegalArgumentException] for an invalid label.
  public static VmSpec filled(VmSpec spec, Map<String, String> imageLabels) {
    var filled =
        DEFAULTS.toBuilder()
            .mergeFrom(ofLabels(imageLabels))
            .mergeFrom(ofLabels(spec.getImageLabelsMap()))
            .mergeFrom(spec);
    if (filled.getFirmware() == Firmware.FIRMWARE_UNSPECIFIED) {
      filled.setFirmware(filled.getSecureBoot() ? Firmware.FIRMWARE_UEFI : Firmware.FIRMWARE_BIOS);
    }
    return filled.clearImageLabels().build();
  }

  /// The hardware of an admitted machine, as far as the managers know it.
  public static VmSpec hardware(TaskSpec spec) {
    return filled(spec.getVm(), Map.of());
  }

  /// What a task of any runtime reserves: a machine its guest's memory, unless its spec names
  /// another amount.
  public static Resources reservations(TaskSpec spec) {
    var given = spec.getResources().getReservations();
    return isVm(spec) && given.getMemoryBytes() == 0
        ? given.toBuilder().setMemoryBytes(hardware(spec).getMemoryBytes()).build()
        : given;
  }

  /// The cards of a machine's task, each with its network and its fixed MAC address, if any.
  public static List<GuestCard> cards(AssignedTask task) {
    var cards = new ArrayList<GuestCard>();
    for (var attachment : task.getTask().getAttachmentsList()) {
      var id = attachment.getNetworkId();
      var isLan =
          task.getSpec().getNetworksList().stream()
              .anyMatch(network -> network.hasLan() && network.getTarget().equals(id));
      var card = GuestCard.newBuilder().setNetworkId(id).setLan(isLan);
      cards.add(card.setMac(attachment.getMacAddress()).build());
    }
    var isBridged =
        cards.isEmpty()
            ? !Networks.joins(task.getSpec(), Networks.NONE)
            : Networks.joins(task.getSpec(), Networks.BRIDGE);
    if (isBridged && cards.stream().allMatch(GuestCard::getLan)) {
      cards.add(GuestCard.newBuilder().setNetworkId(Networks.BRIDGE).build());
    }
    return cards;
  }

  /// The MAC address of a card behind its task's router, unless the machine has one of its own. All
  /// machines share these addresses.
  public static String routedMac(int card) {
    return "52:54:00:53:4b:%02x".formatted(card);
  }

  /// Whether the text is one public key.
  public static boolean isSshKey(String line) {
    return line.length() <= SSH_KEY_CHARACTERS && SSH_KEY.matcher(line).matches();
  }

  /// The hardware that an image's labels name. Throws [IllegalArgumentException] for an invalid
  /// one.
  public static VmSpec ofLabels(Map<String, String> labels) {
    // These labels are no hardware, but are refused in the same places.
    var _ = ImageIdentity.of(labels);
    var spec = VmSpec.newBuilder();
    labels.forEach((name, value) -> {
      var what = "the image's label " + name;
      switch (name) {
        case LABEL + "cpus" -> spec.setCpus((int) number(what, value, 1, CPUS_MAX));
        case LABEL + "memory" -> spec.setMemoryBytes(number(what, value, MEMORY_MIN, MEMORY_MAX));
        case LABEL + "firmware" -> spec.setFirmware(named(what, value, Firmware.values()));
        case LABEL + "disk-bus" -> spec.setDiskBus(named(what, value, DiskBus.values()));
        case LABEL + "network-card" ->
            spec.setNetworkCard(named(what, value, NetworkCard.values()));
        case LABEL + "card-names" ->
            spec.setCardNames(String.join(",", CardName.split(what, value)));
        case LABEL + "tpm" -> spec.setTpm(isTrue(what, value));
        case LABEL + "secure-boot" -> spec.setSecureBoot(isTrue(what, value));
        default -> {}
      }
    });
    return spec.build();
  }

  /// The reverse of [#ofLabels].
  public static Map<String, String> labels(VmSpec spec) {
    var labels = new TreeMap<String, String>();
    labels.put(LABEL + "cpus", Integer.toString(spec.getCpus()));
    labels.put(LABEL + "memory", Long.toString(spec.getMemoryBytes()));
    labels.put(LABEL + "firmware", name(spec.getFirmware()));
    labels.put(LABEL + "disk-bus", name(spec.getDiskBus()));
    labels.put(LABEL + "network-card", name(spec.getNetworkCard()));
    labels.put(LABEL + "card-names", spec.getCardNames());
    labels.put(LABEL + "tpm", Boolean.toString(spec.getTpm()));
    labels.put(LABEL + "secure-boot", Boolean.toString(spec.getSecureBoot()));
    labels.values().removeAll(List.of("", "0", "unspecified", "false"));
    return labels;
  }

  /// The word for a firmware, bus, card or accelerator in flags, files and labels.
  public static String name(Enum<?> value) {
    return value.name().substring(value.name().lastIndexOf('_') + 1).toLowerCase(Locale.ROOT);
  }

  /// The reverse of [#name]. Throws [IllegalArgumentException] with the choices.
  ///
  /// @param what the setting, for the message
  public static <E extends Enum<E> & ProtocolMessageEnum> E named(
      String what, String word, E[] values) {
    // Protobuf puts UNSPECIFIED first and UNRECOGNIZED last.
    var choices = Arrays.asList(values).subList(1, values.length - 1);
    return choices.stream()
        .filter(choice -> name(choice).equalsIgnoreCase(word))
        .findFirst()
        .orElseThrow(() ->
            new IllegalArgumentException(
                "%s must be one of %s"
                    .formatted(
                        what, choices.stream().map(Vms::name).collect(Collectors.joining(", ")))));
  }

  private static boolean isTrue(String what, String text) {
    if (!text.matches("true|false")) {
      throw new IllegalArgumentException(what + " must be true or false");
    }
    return text.equals("true");
  }

  private static long number(String what, String text, long min, long max) {
    var value = text.matches("[0-9]{1,18}") ? Long.parseLong(text) : -1;
    if (value < min || value > max) {
      throw new IllegalArgumentException(
          "%s must be a number from %d to %d".formatted(what, min, max));
    }
    return value;
  }
}
