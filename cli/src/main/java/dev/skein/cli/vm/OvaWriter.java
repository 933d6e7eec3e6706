package dev.skein.cli.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.crypto.Sha256;
import dev.skein.host.oci.ArchiveWriter;
import dev.skein.model.vm.CardName;
import dev.skein.proto.v1.DiskBus;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.NetworkCard;
import dev.skein.proto.v1.VmExport;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.DigestOutputStream;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;

/// Writes an exported machine as an OVA in VMware's dialect: the descriptor, the disks, and the
/// manifest. For one archive.
public final class OvaWriter {
  private final VmExport export;
  private final StringBuilder files = new StringBuilder();
  private final StringBuilder disks = new StringBuilder();
  private final StringBuilder networks = new StringBuilder();
  private final StringBuilder devices = new StringBuilder();
  private final StringBuilder manifest = new StringBuilder();
  private int items;

  public OvaWriter(VmExport export) {
    this.export = export;
  }

  /// The name of a disk's file in the archive.
  static String diskFile(VmExport export, int index) {
    return name(export) + "-disk" + (index + 1) + ".vmdk";
  }

  /// It is safe in XML, in a shell and in a tar header.
  private static String name(VmExport export) {
    return "%.80s".formatted(export.getName().replaceAll("^-|[^\\w-]", "_"));
  }

  /// Writes the archive.
  ///
  /// @param in has the files of the export's disks, one after the other
  public void write(InputStream in, OutputStream out) throws IOException {
    add(name(export) + ".ovf", descriptor(), out);
    for (var index = 0; index < export.getDisksCount(); index++) {
      add(diskFile(export, index), export.getDisks(index).getFileBytes(), in, out);
    }
    add(name(export) + ".mf", manifest.toString(), out);
    out.write(new byte[2 * DiskFormat.SECTOR]);
  }

  private void add(String name, String text, OutputStream out) throws IOException {
    var bytes = text.getBytes(UTF_8);
    add(name, bytes.length, new ByteArrayInputStream(bytes), out);
  }

  private void add(String name, long size, InputStream in, OutputStream out) throws IOException {
    // Readers of OVAs know no extended headers, but the binary size of a large file.
    out.write(ArchiveWriter.header(name, (byte) '0', 0, size));
    var hash = Sha256.create();
    copy(in, size, new DigestOutputStream(out, hash));
    out.write(new byte[Math.floorMod(-size, DiskFormat.SECTOR)]);
    manifest.append("SHA256(%s)= %s\n".formatted(name, HexFormat.of().formatHex(hash.digest())));
  }

  /// Copies exactly so many bytes.
  public static void copy(InputStream in, long size, OutputStream out) throws IOException {
    var buffer = new byte[64 << 10];
    for (var left = size; left > 0; ) {
      var count = in.read(buffer, 0, (int) Math.min(left, buffer.length));
      if (count < 0) {
        throw new IOException("the stream has broken off " + left + " bytes before a disk's end");
      }
      out.write(buffer, 0, count);
      left -= count;
    }
  }

  private String descriptor() {
    var hardware = export.getHardware();
    item(3, "Processors", Map.of("VirtualQuantity", hardware.getCpus()));
    var memory = Math.ceilDiv(hardware.getMemoryBytes(), 1 << 20);
    item(4, "Memory", Map.of("AllocationUnits", "byte * 2^20", "VirtualQuantity", memory));
    addDisks();
    addCards();
    if (hardware.getTpm()) {
      item(1, "TPM", Map.of("ResourceSubType", "vmware.vtpm"));
    }
    // VMware and VirtualBox refuse virtio's disks, so the items describe SATA and E1000 instead.
    if (hardware.getDiskBus() == DiskBus.DISK_BUS_VIRTIO) {
      config(OvfDescriptor.BUS_KEY, OvfDescriptor.VIRTIO);
    }
    if (hardware.getNetworkCard() == NetworkCard.NETWORK_CARD_VIRTIO) {
      config(OvfDescriptor.CARD_KEY, OvfDescriptor.VIRTIO);
    }
    config("firmware", hardware.getFirmware() == Firmware.FIRMWARE_UEFI ? "efi" : "bios");
    if (hardware.getSecureBoot()) {
      config("bootOptions.efiSecureBootEnabled", "true");
    }
    var uuid = export.getIdentity().getUuid();
    if (!uuid.isEmpty()) {
      // VMware names the bytes in SMBIOS's order, in which the first three fields are reversed.
      config("uuid", uuid.replaceFirst("(..)(..)(..)(..)-(..)(..)-(..)(..)", "$4$3$2$1-$6$5-$8$7"));
    }
    return """
    <?xml version="1.0" encoding="UTF-8"?>
    <Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1"
        xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"
        xmlns:rasd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData"
        xmlns:vssd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_VirtualSystemSettingData"
        xmlns:vmw="http://www.vmware.com/schema/ovf">
    <References>
    %2$s</References>
    <DiskSection><Info>The disks</Info>
    %3$s</DiskSection>
    <NetworkSection><Info>The networks</Info>
    %4$s</NetworkSection>
    <VirtualSystem ovf:id="%1$s"><Info>A virtual machine</Info><Name>%1$s</Name>
    <OperatingSystemSection ovf:id="102" vmw:osType="otherGuest64"><Info>The guest</Info></OperatingSystemSection>
    <VirtualHardwareSection><Info>The hardware</Info>
    <System><vssd:ElementName>Virtual Hardware Family</vssd:ElementName><vssd:InstanceID>0</vssd:InstanceID>
    <vssd:VirtualSystemType>vmx-14</vssd:VirtualSystemType></System>
    %5$s</VirtualHardwareSection>
    </VirtualSystem>
    </Envelope>
    """
        .formatted(name(export), files, disks, networks, devices);
  }

  private void addDisks() {
    var bus = export.getHardware().getDiskBus();
    // VirtualBox has only one SATA controller.
    var ports =
        switch (bus) {
          case DISK_BUS_IDE -> 2;
          case DISK_BUS_SCSI, DISK_BUS_SAS, DISK_BUS_PVSCSI -> 7;
          default -> 30;
        };
    var controller = 0;
    for (var index = 0; index < export.getDisksCount(); index++) {
      var disk = export.getDisks(index);
      files.append(
          "<File ovf:id=\"file%d\" ovf:href=\"%s\" ovf:size=\"%d\"/>\n"
              .formatted(index, diskFile(export, index), disk.getFileBytes()));
      disks.append(
          ("<Disk ovf:diskId=\"disk%1$d\" ovf:fileRef=\"file%1$d\" ovf:capacity=\"%2$d\""
               + " ovf:format=\"http://www.vmware.com/interfaces/specifications/vmdk.html#streamOptimized\"/>\n")
              .formatted(index, disk.getCapacityBytes()));
      if (index % ports == 0) {
        controller =
            switch (bus) {
              case DISK_BUS_IDE -> controller(5, "PIIX4", index / ports);
              case DISK_BUS_SCSI -> controller(6, "lsilogic", index / ports);
              case DISK_BUS_SAS -> controller(6, "lsilogicsas", index / ports);
              case DISK_BUS_PVSCSI -> controller(6, "VirtualSCSI", index / ports);
              default -> controller(20, "vmware.sata.ahci", index / ports);
            };
      }
      var file = "ovf:/disk/disk" + index;
      var drive =
          Map.of("HostResource", file, "Parent", controller, "AddressOnParent", index % ports);
      item(17, "Disk " + (index + 1), drive);
    }
  }

  private int controller(int type, String model, int number) {
    return item(type, "Controller " + number, Map.of("ResourceSubType", model, "Address", number));
  }

  private void addCards() {
    var model =
        switch (export.getHardware().getNetworkCard()) {
          case NETWORK_CARD_E1000E -> "E1000E";
          case NETWORK_CARD_VMXNET3 -> "VmxNet3";
          case NETWORK_CARD_PCNET -> "PCNet32";
          default -> "E1000";
        };
    for (int number : export.getIdentity().getPluggedList().stream().sorted().toList()) {
      var network = "Network " + (number + 1);
      networks.append(
          "<Network ovf:name=\"%1$s\"><Description>%1$s</Description></Network>\n"
              .formatted(network));
      var mac = export.getIdentity().getCards(number).getMacAddress();
      var card = Map.of("ResourceSubType", model, "Address", mac, "Connection", network);
      item(10, "Network card " + (number + 1), card, place(number));
    }
  }

  /// The settings by which the guest finds a card under the same name after an import.
  private Map<String, String> place(int number) {
    var name = export.getIdentity().getCards(number).getName();
    if (name.isEmpty() || !CardName.isName(name)) {
      var slot = export.getIdentity().getSlotsOrDefault("card" + number, 0);
      return Map.of(OvfIdentity.NAME_KEY, (BootCommands.isQ35(export) ? "enp0s" : "ens") + slot);
    }
    return name.startsWith("ens")
        ? Map.of(OvfIdentity.SLOT_KEY, name.substring("ens".length()))
        : Map.of(OvfIdentity.NAME_KEY, name);
  }

  private int item(int type, String name, Map<String, ?> settings) {
    return item(type, name, settings, Map.of());
  }

  /// Adds a device of one of CIM's resource types, and returns its id.
  private int item(int type, String name, Map<String, ?> settings, Map<String, String> configs) {
    // The schema demands this order.
    var all = new TreeMap<String, Object>(settings);
    all.putAll(Map.of("ElementName", name, "InstanceID", ++items, "ResourceType", type));
    devices.append(type == 1 ? "<Item ovf:required=\"false\">\n" : "<Item>\n");
    all.forEach(
        (key, value) -> devices.append("  <rasd:%1$s>%2$s</rasd:%1$s>\n".formatted(key, value)));
    configs.forEach(this::config);
    devices.append("</Item>\n");
    return items;
  }

  private void config(String key, String value) {
    devices.append(
        "<vmw:Config ovf:required=\"false\" vmw:key=\"%s\" vmw:value=\"%s\"/>\n"
            .formatted(key, value));
  }
}
