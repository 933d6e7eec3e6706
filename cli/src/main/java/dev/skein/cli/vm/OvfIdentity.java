package dev.skein.cli.vm;

import dev.skein.model.network.Lans;
import dev.skein.model.vm.CardName;
import dev.skein.model.vm.ImageIdentity;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;

/// Reads a machine's UUID, MAC addresses and card names from an OVF descriptor, in VMware's and
/// VirtualBox's forms. Pure.
///
/// SMBIOS has stored a UUID's first three fields little-endian since its version 2.6. Windows
/// always reads them so, and Linux only if the table has that version. The result is the UUID that
/// the guest has read so far, which all guests read from QEMU's table.
///
/// @param system the element `VirtualSystem`
/// @param warnings gets what is invalid, and therefore left out
record OvfIdentity(XmlElement system, Consumer<String> warnings) {
  /// VMware's hardware has had SMBIOS 2.7 since this version, and VirtualBox's still has 2.5.
  private static final String NEW_VMWARE = ".*vmx-(1[3-9]|[2-9][0-9]).*";

  private static final List<Integer> VIRTUALBOX_SLOTS = List.of(3, 8, 9, 10, 16, 17, 18, 19);

  /// The settings of a card with VMware's slot number, and with the name that an export states.
  static final String SLOT_KEY = "slotInfo.pciSlotNumber";

  static final String NAME_KEY = "skein.cardName";

  /// @param cards the items of the network cards
  ImageIdentity read(List<XmlElement> cards) {
    // VirtualBox has the addresses only in its own section.
    var adapters =
        system.all("Adapter").stream()
            .filter(each -> each.is("enabled"))
            .map(each -> each.attribute("MACAddress"))
            .toList();
    var macs = new ArrayList<String>();
    for (var card : cards) {
      var own = macs.size() < adapters.size() ? adapters.get(macs.size()) : "";
      macs.add(mac(own.isEmpty() ? card.text("Address") : own));
    }
    return new ImageIdentity(uuid(), macs);
  }

  /// Returns the names that Linux has given the cards, with commas between them, or "".
  String cardNames(List<XmlElement> cards) {
    var adapters = system.all("Adapter").stream().filter(each -> each.is("enabled")).toList();
    var names = new ArrayList<String>();
    for (var card : cards) {
      var name =
          names.size() < adapters.size()
              ? nameOfAdapter(adapters.get(names.size()))
              : nameOfItem(card);
      names.add(CardName.isName(name) && !names.contains(name) ? name : "");
    }
    return String.join(",", names).replaceFirst(",+$", "");
  }

  /// VirtualBox puts a first card of the model 82545EM where VMware has it.
  private static String nameOfAdapter(XmlElement adapter) {
    var slot = adapter.attribute("slot");
    if (slot.equals("0") && adapter.attribute("type").equals("82545EM")) {
      return "enp0s17";
    }
    return slot.matches("[0-7]") ? "enp0s" + VIRTUALBOX_SLOTS.get(Integer.parseInt(slot)) : "";
  }

  /// The bits above the tenth of VMware's slot number count the functions of a bridge.
  private static String nameOfItem(XmlElement card) {
    var settings = new HashMap<String, String>();
    card.all("Config")
        .forEach(each -> settings.put(each.attribute("key"), each.attribute("value")));
    var text = settings.getOrDefault(SLOT_KEY, "");
    var slot = text.matches("[0-9]{1,4}") ? Integer.parseInt(text) : 0;
    return settings.getOrDefault(NAME_KEY, "ens" + (slot % 1024 + slot / 1024));
  }

  private String mac(String text) {
    try {
      return text.isEmpty()
          ? ""
          : Lans.mac(text.replaceAll("(\\p{XDigit}{2})(?=\\p{XDigit})", "$1:"));
    } catch (IllegalArgumentException e) {
      warnings.accept("the invalid MAC address \"%.80s\" is left out".formatted(text));
      return "";
    }
  }

  private String uuid() {
    // A later one overrides an earlier one.
    var named = new ArrayList<String>();
    system.all("Machine").forEach(each -> named.add(each.attribute("uuid")));
    system.all("Hardware").forEach(each -> named.add(each.attribute("uuid")));
    system.all("Config", "ExtraConfig").stream()
        .filter(each -> each.attribute("key").matches("uuid|uuid\\.bios"))
        .forEach(each -> named.add(each.attribute("value")));
    named.removeIf(String::isEmpty);
    if (named.isEmpty()) {
      return "";
    }
    var digits = named.getLast().replaceAll("[{}\\s-]", "").toLowerCase(Locale.ROOT);
    if (!digits.matches("[0-9a-f]{32}")) {
      warnings.accept("the invalid UUID \"%.80s\" is left out".formatted(named.getLast()));
      return "";
    }
    var isStoredLittle =
        system.all("SmbiosUuidLittleEndian").stream().anyMatch(each -> each.is("enabled"));
    var isReadLittle = isWindows() || system.text("VirtualSystemType").matches(NEW_VMWARE);
    return digits.replaceAll(
        "(..)(..)(..)(..)(..)(..)(..)(..)(.{4})(.{12})",
        isStoredLittle == isReadLittle ? "$1$2$3$4-$5$6-$7$8-$9-$10" : "$4$3$2$1-$6$5-$8$7-$9-$10");
  }

  private boolean isWindows() {
    return system.all("OperatingSystemSection").stream()
        .map(section -> section.attribute("osType") + section.text("OSType"))
        .anyMatch(type -> type.toLowerCase(Locale.ROOT).startsWith("win"));
  }
}
