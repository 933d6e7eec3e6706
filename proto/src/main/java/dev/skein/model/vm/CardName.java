package dev.skein.model.vm;

import dev.skein.proto.v1.VmCard;
import java.util.HashSet;
import java.util.List;

/// Where a VM's card must be, so that Linux gives it the name that the guest's settings use. Pure.
///
/// udev names a card `ensN` after the number of its hot-plug slot, and else `enp0sN` after its PCI
/// slot. On i440fx every PCI slot is a hot-plug slot. On q35 only a root port is one.
///
/// @param name `ensN`, `enp0sN`, or "" for a card that may be anywhere
public record CardName(String name, boolean isQ35) {
  /// Slots 1 and 31 have the display and the chipset. A root port's number has 13 bits.
  private static final String NAME =
      "(enp0s([2-9]|[12][0-9]|30)|ens([1-9][0-9]{0,2}|[1-7][0-9]{3}))?";

  private static final int SLOTS = 32;

  /// Splits the names of a VM's cards. Throws [IllegalArgumentException] for an invalid one.
  ///
  /// @param what the setting, for the message
  public static List<String> split(String what, String text) {
    var names = List.of(text.split(",", -1));
    var seen = new HashSet<String>();
    if (names.size() > SLOTS
        || !names.stream().allMatch(name -> isName(name) && (name.isEmpty() || seen.add(name)))) {
      throw new IllegalArgumentException(
          what
              + " must list different names like ens192 or enp0s3, with commas between them: ens1"
              + " to ens7999, or enp0s2 to enp0s30. A guest that uses eth0 needs none");
    }
    return names;
  }

  public static boolean isName(String name) {
    return name.matches(NAME);
  }

  /// The card's slot on the main bus, or 0 if the name demands none.
  public int slot() {
    return port() == 0 && number() > 1 && number() < SLOTS ? number() : 0;
  }

  /// Why the chipset can't give the cards these names; "" if it can. See [#split].
  public static String conflict(String text, boolean isQ35) {
    var names = split("card-names", text).stream().filter(name -> !name.isEmpty()).toList();
    var isMixed = text.contains("ens") && text.contains("enp");
    return isQ35 || (!isMixed && names.stream().allMatch(it -> new CardName(it, false).slot() > 0))
        ? ""
        : ("a machine with IDE or of the type pc-i440fx has either the card names ens2 to ens31 or"
                + " enp0sN: for %s, give --disk-bus sata and a --machine-type pc-q35-VERSION")
            .formatted(text);
  }

  /// The options of the root port that the card needs in its slot, or "".
  public String rootPort(int card) {
    return port() == 0
        ? ""
        : "pcie-root-port,id=port%d,chassis=%d,slot=%d".formatted(card, card + 1, port());
  }

  /// QEMU's arguments that keep ACPI from giving the slots of these cards other numbers.
  public static List<String> arguments(List<VmCard> cards, boolean isQ35) {
    var prefix = isQ35 ? "ens" : "enp";
    var property =
        isQ35
            ? "ICH9-LPC.acpi-pci-hotplug-with-bridge-support=off"
            : "PIIX4_PM.acpi-root-pci-hotplug=off";
    return cards.stream().anyMatch(card -> card.getName().startsWith(prefix))
        ? List.of("-global", property)
        : List.of();
  }

  private int port() {
    return isQ35 && name.startsWith("ens") ? number() : 0;
  }

  private int number() {
    return name.isEmpty() ? 0 : Integer.parseInt(name.substring(name.lastIndexOf('s') + 1));
  }
}
