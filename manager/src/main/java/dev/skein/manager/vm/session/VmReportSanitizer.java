package dev.skein.manager.vm.session;

import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.model.image.ImageName;
import dev.skein.model.vm.CpuModels;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.GuestReport;
import dev.skein.proto.v1.KeptDisk;
import dev.skein.proto.v1.VmCard;
import dev.skein.proto.v1.VmSpec;
import dev.skein.proto.v1.VmStatus;
import dev.skein.proto.v1.VmSupport;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;

/// Validates and limits nodes' reports about VMs, by the rules of [ReportSanitizer].
public final class VmReportSanitizer {
  private static final int NAME_CHARS = 64;
  private static final int MACHINE_TYPES = 128;
  private static final int CPU_MODELS = 256;
  private static final int CARDS = 32;
  private static final int GUEST_CARDS = 32;
  private static final int DISKS_BYTES = 64 << 10;

  private VmReportSanitizer() {}

  public static VmSupport support(ReportSanitizer intake, VmSupport told) {
    return VmSupport.newBuilder()
        .setAccelerator(known(told.getAccelerator()))
        .setQemuVersion(name(intake, told.getQemuVersion()))
        .addAllMachineTypes(names(intake, told.getMachineTypesList(), MACHINE_TYPES))
        .addAllCpuModels(names(intake, told.getCpuModelsList(), CPU_MODELS))
        .addAllCpuFlags(CpuModels.FLAGS.stream().filter(told.getCpuFlagsList()::contains).toList())
        .setUefi(told.getUefi())
        .build();
  }

  /// One disk of each image comes first, so that the images stay in use despite the limit.
  public static List<KeptDisk> disks(ReportSanitizer intake, List<KeptDisk> told) {
    var images = new HashSet<String>();
    var ranked = new LinkedHashSet<KeptDisk>();
    told.stream().filter(disk -> images.add(disk.getImage())).forEach(ranked::add);
    ranked.addAll(told);
    var taken = new ArrayList<KeptDisk>();
    var bytes = 0;
    for (var disk : ranked) {
      bytes += disk.getSerializedSize();
      if (bytes > DISKS_BYTES) {
        intake.remark("%d kept disks left out", ranked.size() - taken.size());
        break;
      }
      if (Mounts.isName(disk.getVolume()) && ImageName.isValid(disk.getImage())) {
        taken.add(
            KeptDisk.newBuilder()
                .setVolume(disk.getVolume())
                .setImage(disk.getImage())
                .setOldCopy(disk.getOldCopy())
                .build());
      }
    }
    return taken;
  }

  public static VmStatus status(ReportSanitizer intake, VmStatus told) {
    return VmStatus.newBuilder()
        .setAccelerator(known(told.getAccelerator()))
        .setUuid(intake.line("UUID", told.getUuid(), NAME_CHARS))
        .addAllCards(
            told.getCardsList().stream().limit(CARDS).map(card -> card(intake, card)).toList())
        .setHardware(hardware(intake, told.getHardware()))
        .build();
  }

  private static VmSpec hardware(ReportSanitizer intake, VmSpec told) {
    var taken =
        VmSpec.newBuilder()
            .setCpus((int) intake.amount("CPUs", told.getCpus()))
            .setMemoryBytes(intake.amount("memory", told.getMemoryBytes()))
            .setFirmware(known(told.getFirmware()))
            .setDiskBus(known(told.getDiskBus()))
            .setNetworkCard(known(told.getNetworkCard()))
            .setMachineType(name(intake, told.getMachineType()))
            .setCpuModel(intake.line("CPU model", told.getCpuModel(), CpuModels.CHARACTERS_MAX));
    if (told.getTpm()) {
      taken.setTpm(true);
    }
    if (told.getSecureBoot()) {
      taken.setSecureBoot(true);
    }
    return taken.build();
  }

  private static VmCard card(ReportSanitizer intake, VmCard told) {
    return VmCard.newBuilder()
        .setNetworkId(intake.line("network", told.getNetworkId(), NAME_CHARS))
        .setMacAddress(intake.line("MAC address", told.getMacAddress(), NAME_CHARS))
        .build();
  }

  public static GuestReport guest(ReportSanitizer intake, GuestReport told) {
    var taken = GuestReport.newBuilder().setBootFailure(name(intake, told.getBootFailure()));
    for (var card : told.getCardsList().stream().limit(GUEST_CARDS).toList()) {
      taken
          .addCardsBuilder()
          .setState(known(card.getState()))
          .setMacAddress(name(intake, card.getMacAddress()))
          .setAssigned(name(intake, card.getAssigned()))
          .addAllAddresses(names(intake, card.getAddressesList(), Vms.SEEN_ADDRESSES_MAX))
          .setSent(card.getSent())
          .setAskedDhcp(card.getAskedDhcp());
    }
    return taken.build();
  }

  /// A value of a newer version becomes UNSPECIFIED.
  private static <E extends Enum<E>> E known(E told) {
    return told.name().equals("UNRECOGNIZED")
        ? told.getDeclaringClass().getEnumConstants()[0]
        : told;
  }

  private static List<String> names(ReportSanitizer intake, List<String> told, int max) {
    if (told.size() > max) {
      intake.remark("%d of QEMU's names left out", told.size() - max);
    }
    return told.stream().limit(max).map(each -> name(intake, each)).toList();
  }

  private static String name(ReportSanitizer intake, String told) {
    return intake.line("name of QEMU's", told, NAME_CHARS);
  }
}
