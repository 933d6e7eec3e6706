package dev.skein.manager.vm.state;

import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Discs;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.CardReport;
import dev.skein.proto.v1.CardReport.State;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Says why a running guest can't be reached, by its node's report, and what to do. Pure.
///
/// @param card the first card that does not work; null if the guest has found nothing to boot
public record GuestSilence(
    ClusterState state, Service service, Task task, @Nullable CardReport card) {

  /// Returns null unless the task is a silent guest.
  public static @Nullable GuestSilence of(ClusterState state, Task task) {
    return find(state, task, State.STATE_SILENT);
  }

  /// The service's silent guests.
  public static List<GuestSilence> all(ClusterState state, Service service) {
    return find(state, service, State.STATE_SILENT);
  }

  /// The service's guests that still have time to use a card.
  public static List<GuestSilence> booting(ClusterState state, Service service) {
    return find(state, service, State.STATE_UNSPECIFIED);
  }

  /// Returns the task with the cause of its silence as its error, for listings.
  public static Task shown(ClusterState state, Task task) {
    var silence = of(state, task);
    return silence == null
        ? task
        : task.toBuilder()
            .setStatus(task.getStatus().toBuilder().setErr(silence.cause()).clearErrCode())
            .build();
  }

  private static List<GuestSilence> find(ClusterState state, Service service, State wanted) {
    return !Vms.isVm(service.getSpec().getTaskTemplate())
        ? List.of()
        : state.tasksOfService(service.getId()).stream()
            .map(task -> find(state, task, wanted))
            .filter(Objects::nonNull)
            .toList();
  }

  private static @Nullable GuestSilence find(ClusterState state, Task task, State wanted) {
    var service = task.getStatus().hasGuest() ? state.service(task.getServiceId()) : null;
    if (service == null || !TaskStates.isLive(task) || SlotHistory.isLost(task, state)) {
      return null;
    }
    var report = task.getStatus().getGuest();
    if (!report.getBootFailure().isEmpty()) {
      return wanted == State.STATE_SILENT ? new GuestSilence(state, service, task, null) : null;
    }
    // An installer waits for its user before it sets up the network.
    var mayInstall = !Discs.of(service.getSpec().getTaskTemplate()).isEmpty();
    return report.getCardsList().stream()
        .filter(card -> card.getState() == wanted)
        .filter(card -> !mayInstall || card.getAddressesCount() > 0)
        .findFirst()
        .map(card -> new GuestSilence(state, service, task, card))
        .orElse(null);
  }

  /// Whether none of its cards works.
  public boolean isTotal() {
    return task.getStatus().getGuest().getCardsList().stream()
        .noneMatch(each -> each.getState() == State.STATE_WORKS);
  }

  public String sentence() {
    var isEarly = card != null && card.getState() != State.STATE_SILENT;
    return "The guest of %s %s.%s"
        .formatted(
            ServiceStates.replicaName(state, task.getId()),
            cause(),
            isEarly ? " It may still be booting." : "");
  }

  private String cause() {
    if (card == null) {
      var message = task.getStatus().getGuest().getBootFailure();
      return "found nothing to boot, and stopped at '%s'".formatted(message);
    }
    var own = card.getAssigned();
    if (own.isEmpty()) {
      return (card.getAskedDhcp() ? "gets no address by DHCP" : "has sent nothing")
          + " on its LAN card "
          + card.getMacAddress();
    }
    if (card.getAddressesCount() > 0) {
      var others = String.join(", ", card.getAddressesList());
      return "sends from %s instead of its address %s".formatted(others, own);
    }
    return card.getAskedDhcp()
        ? "asks for DHCP, but does not use its address " + own
        : "has not asked for DHCP, and does not answer at its address " + own;
  }

  public String repair() {
    var name = service.getSpec().getName();
    var look = "Look at its screen on the page, or run \"skein console %s\"".formatted(name);
    if (card == null) {
      return ("Try \"skein service update %1$s %2$s\" or another --disk-bus, or boot an installer"
              + " with \"skein service update --cdrom IMAGE --boot-cdrom %2$s\". The page shows"
              + " its screen.")
          .formatted(otherHardware(), name);
    }
    if (card.getAssigned().isEmpty() && card.getAskedDhcp()) {
      return "Check the LAN's DHCP server and the network's parent, or give the guest a static"
          + " address. %s.".formatted(look);
    }
    if (card.getAddressesCount() > 0) {
      return ("Set the guest to DHCP, or let it keep its address on the node's LAN: \"skein network"
              + " create -d macvlan -o parent=INTERFACE lan\" and \"skein service update %s"
              + "--network-add lan %s\".%s")
          .formatted(
              leaving(card),
              name,
              ServiceStates.hasVisitors(service)
                  ? " Clients then reach it there, so remove its ports and routes first."
                  : "");
    }
    return ("%s, and set up its card %s. If it has no driver for the card, try \"skein service"
            + " update --network-card e1000 %s\", and if its settings name another card,"
            + " --card-names NAME.%s")
        .formatted(
            look,
            card.getMacAddress(),
            name,
            card.getAssigned().isEmpty() ? "" : " A static address needs a LAN network.");
  }

  /// The flag that takes the card from its network, so that the next network gets the card.
  private String leaving(CardReport silent) {
    return task.getStatus().getVm().getCardsList().stream()
        .filter(each -> each.getMacAddress().equals(silent.getMacAddress()))
        .map(each -> state.objects(Kinds.NETWORK).get(each.getNetworkId()))
        .filter(Objects::nonNull)
        .map(network -> "--network-rm %s ".formatted(network.getSpec().getName()))
        .findFirst()
        .orElse("");
  }

  /// Both firmwares boot from SATA, but UEFI boots from no SCSI controller.
  private String otherHardware() {
    var hardware = task.getStatus().getVm().getHardware();
    var other = hardware.getFirmware() == Firmware.FIRMWARE_UEFI ? "bios" : "uefi";
    var isScsi = hardware.getDiskBusValue() >= DiskBus.DISK_BUS_SCSI_VALUE;
    return "--firmware " + other + (isScsi ? " --disk-bus sata" : "");
  }
}
