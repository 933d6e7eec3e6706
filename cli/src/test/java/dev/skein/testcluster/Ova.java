package dev.skein.testcluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.crypto.Sha256;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// Makes an OVA of a disk, laid out as VMware exports one. It needs qemu-img and tar.
public final class Ova {
  /// Emulated controllers of disks.
  public enum Controller {
    SATA(20, "vmware.sata.ahci"),
    IDE(5, "PIIX4"),
    SCSI(6, "lsilogic");

    private final int type;
    private final String model;

    Controller(int type, String model) {
      this.type = type;
      this.model = model;
    }
  }

  private Ova() {}

  /// Writes `machine.ova` for a machine with one processor, BIOS and an e1000. The files
  /// `machine.ovf`, `machine.mf` and `machine.vmdk` stay beside it.
  public static Path of(Path qcow2, Controller controller, int memoryMib, Path directory)
      throws IOException {
    return of(qcow2, descriptor(controller, memoryMib), directory);
  }

  /// The same with another [#descriptor].
  public static Path of(Path qcow2, String descriptor, Path directory) throws IOException {
    run(
        directory,
        "qemu-img",
        "convert",
        "-f",
        "qcow2",
        "-O",
        "vmdk",
        "-o",
        "subformat=streamOptimized",
        qcow2.toAbsolutePath().toString(),
        "machine.vmdk");
    Files.writeString(directory.resolve("machine.ovf"), descriptor);
    var manifest = new StringBuilder();
    for (var name : List.of("machine.ovf", "machine.vmdk")) {
      manifest.append(
          "SHA256(%s)= %s\n"
              .formatted(name, Sha256.hex(Files.readAllBytes(directory.resolve(name)))));
    }
    Files.writeString(directory.resolve("machine.mf"), manifest);
    run(
        directory,
        "tar",
        "--format=ustar",
        "-cf",
        "machine.ova",
        "machine.ovf",
        "machine.mf",
        "machine.vmdk");
    return directory.resolve("machine.ova");
  }

  /// The OVF of such a machine.
  public static String descriptor(Controller controller, int memoryMib) {
    return """
    <?xml version="1.0" encoding="UTF-8"?>
    <Envelope xmlns="http://schemas.dmtf.org/ovf/envelope/1"
        xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1"
        xmlns:rasd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData"
        xmlns:vmw="http://www.vmware.com/schema/ovf">
      <References><File ovf:id="file1" ovf:href="machine.vmdk"/></References>
      <DiskSection>
        <Disk ovf:diskId="disk1" ovf:fileRef="file1" ovf:capacity="1" ovf:capacityAllocationUnits="byte * 2^30"/>
      </DiskSection>
      <VirtualSystem ovf:id="machine">
        <VirtualHardwareSection>
          <Item>
            <rasd:InstanceID>1</rasd:InstanceID>
            <rasd:ResourceType>3</rasd:ResourceType>
            <rasd:VirtualQuantity>1</rasd:VirtualQuantity>
          </Item>
          <Item>
            <rasd:AllocationUnits>byte * 2^20</rasd:AllocationUnits>
            <rasd:InstanceID>2</rasd:InstanceID>
            <rasd:ResourceType>4</rasd:ResourceType>
            <rasd:VirtualQuantity>%d</rasd:VirtualQuantity>
          </Item>
          <Item>
            <rasd:InstanceID>3</rasd:InstanceID>
            <rasd:ResourceSubType>%s</rasd:ResourceSubType>
            <rasd:ResourceType>%d</rasd:ResourceType>
          </Item>
          <Item>
            <rasd:AddressOnParent>0</rasd:AddressOnParent>
            <rasd:HostResource>ovf:/disk/disk1</rasd:HostResource>
            <rasd:InstanceID>4</rasd:InstanceID>
            <rasd:Parent>3</rasd:Parent>
            <rasd:ResourceType>17</rasd:ResourceType>
          </Item>
          <Item>
            <rasd:InstanceID>5</rasd:InstanceID>
            <rasd:ResourceSubType>E1000</rasd:ResourceSubType>
            <rasd:ResourceType>10</rasd:ResourceType>
          </Item>
          <vmw:Config ovf:required="false" vmw:key="firmware" vmw:value="bios"/>
        </VirtualHardwareSection>
      </VirtualSystem>
    </Envelope>
    """
        .formatted(memoryMib, controller.model, controller.type);
  }

  private static void run(Path directory, String... command) throws IOException {
    var process =
        new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true).start();
    var output = new String(process.getInputStream().readAllBytes(), UTF_8);
    if (process.onExit().join().exitValue() != 0) {
      throw new IOException(String.join(" ", command) + " failed: " + output);
    }
  }
}
