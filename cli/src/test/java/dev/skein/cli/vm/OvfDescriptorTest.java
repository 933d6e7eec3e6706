package dev.skein.cli.vm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.model.vm.ImageIdentity;
import dev.skein.model.vm.Vms;
import dev.skein.testcluster.Ova;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OvfDescriptorTest {
  private static final String PLAIN = Ova.descriptor(Ova.Controller.SATA, 64);

  /// @param fields `Name=value`
  private static String item(String element, String... fields) {
    var item = new StringBuilder("<" + element + ">");
    for (var field : fields) {
      item.append(field.replaceFirst("(\\w+)=(.*)", "<rasd:$1>$2</rasd:$1>"));
    }
    return item + "</" + element.split(" ", 2)[0] + ">";
  }

  /// The disks `a` and `b` have files, and `c` is empty.
  private static OvfDescriptor machine(String sections, String... hardware) {
    return parse(
        """
        <ovf:Envelope>
          <ovf:References><ovf:File ovf:id="fa" ovf:href="a"/><ovf:File ovf:id="fb" ovf:href="./b"/></ovf:References>
          <ovf:DiskSection>
            <ovf:Disk ovf:diskId="c" ovf:capacity="2" ovf:capacityAllocationUnits="byte * 10^9"/>
            <ovf:Disk ovf:diskId="a" ovf:fileRef="fa"/><ovf:Disk ovf:diskId="b" ovf:fileRef="fb" xenovf:isBootable="true"/>
          </ovf:DiskSection>
          <ovf:VirtualSystem><ovf:VirtualHardwareSection>%s</ovf:VirtualHardwareSection>%s</ovf:VirtualSystem>
        </ovf:Envelope>
        """
            .formatted(String.join("", hardware), sections));
  }

  private static OvfDescriptor parse(String text) {
    return new OvfDescriptor(text.getBytes(UTF_8));
  }

  /// Processors, bus, firmware, memory and card, as far as they are set.
  private static String hardware(OvfDescriptor ovf) {
    return String.join(" ", Vms.labels(ovf.hardware()).values());
  }

  @Test
  void vmwareNamesItsBootDiskAndHasDevicesThatAreReplaced() {
    var ovf =
        machine(
            "<vmw:BootOrderSection vmw:instanceId='8' vmw:type='disk'/>",
            item("Item", "ResourceType=3", "AllocationUnits=hertz * 10^6", "VirtualQuantity=4"),
            item("Item ovf:bound='max'", "ResourceType=3", "VirtualQuantity=64"),
            item("Item", "ResourceType=4", "AllocationUnits=byte * 2^30", "VirtualQuantity=1"),
            item("Item", "ResourceType=6", "InstanceID=3", "ResourceSubType=VirtualSCSI"),
            item(
                "Item",
                "ResourceType=17",
                "Parent=3",
                "AddressOnParent=10",
                "HostResource=ovf:/disk/c"),
            item(
                "Item",
                "ResourceType=17",
                "Parent=3",
                "AddressOnParent=2",
                "HostResource=ovf:/disk/b"),
            item(
                "Item",
                "ResourceType=17",
                "Parent=3",
                "AddressOnParent=3",
                "HostResource=ovf:/disk/a",
                "InstanceID=8"),
            item("Item", "ResourceType=15"),
            item("Item", "ResourceType=10", "ResourceSubType=VmxNet3"),
            item("Item", "ResourceType=10", "ResourceSubType=E1000"),
            item("Item", "ResourceType=1", "ResourceSubType=vmware.vtpm"),
            "<vmw:Config vmw:key='firmware' vmw:value='efi'/>",
            "<vmw:Config vmw:key='bootOptions.efiSecureBootEnabled' vmw:value='true'/>");
    assertThat(hardware(ovf)).isEqualTo("4 sata uefi 1073741824 vmxnet3 true true");
    assertThat(ovf.disks()).extracting(OvfDescriptor.Disk::path).containsExactly("a", "b", "");
    assertThat(ovf.disks().getLast().capacity()).isEqualTo(2_000_000_000);
    assertThat(String.join("\n", ovf.warnings()))
        .contains("pvscsi is replaced by sata", "CD-ROM", "network card 2")
        .contains("without the old TPM's keys", "Secure Boot gets the node's standard keys");
  }

  @Test
  void secureBootCountsOnlyWithUefiAndLeavesIde() {
    var controller = item("Item", "ResourceType=5", "InstanceID=3");
    var disk = item("Item", "ResourceType=17", "Parent=3", "HostResource=ovf:/disk/a");
    var secure = "<vmw:ExtraConfig vmw:key='uefi.secureBoot.enabled' vmw:value='TRUE'/>";
    var firmware = "<vmw:Config vmw:key='firmware' vmw:value='efi'/>";
    assertThat(hardware(machine("", controller, disk, secure))).isEqualTo("ide");
    assertThat(hardware(machine("", controller, disk, secure, firmware)))
        .isEqualTo("sata uefi true");
  }

  @Test
  void anApplianceThatListsSeveralModelsGetsTheFirstThatIsEmulated() {
    var ovf =
        machine(
            "",
            item("Item", "ResourceType=6", "InstanceID=3", "ResourceSubType=buslogic, lsilogicsas"),
            item("Item", "ResourceType=17", "Parent=3", "HostResource=ovf:/disk/a"),
            item("Item", "ResourceType=10", "ResourceSubType=VMXNET3 virtio"));
    assertThat(hardware(ovf)).isEqualTo("sas vmxnet3");
    assertThat(ovf.warnings()).noneMatch(warning -> warning.contains("replaced"));
  }

  @Test
  void virtualBoxHasFirmwareAndCardInItsOwnSection() {
    var ovf =
        machine(
            """
            <vbox:Machine><Hardware><Firmware type="EFI"/><TrustedPlatformModule type="v2_0"/>
              <Network><Adapter slot="0" type="Am79C973"/><Adapter slot="1" enabled="true" type="virtio"/></Network>
            </Hardware></vbox:Machine>
            """,
            item("Item", "ResourceType=4", "AllocationUnits=MegaBytes", "VirtualQuantity=64"),
            item("Item", "ResourceType=20", "InstanceID=5", "ResourceSubType=AHCI"),
            item("StorageItem", "ResourceType=17", "Parent=5", "HostResource=/disk/a"),
            item("EthernetPortItem", "ResourceType=10", "ResourceSubType=E1000"));
    assertThat(hardware(ovf)).isEqualTo("enp0s8 sata uefi 67108864 virtio true");
    assertThat(ovf.disks()).extracting(OvfDescriptor.Disk::path).containsExactly("a", "", "b");
    assertThat(String.join("\n", ovf.warnings())).contains("TPM", "does not attach every disk");
  }

  @ParameterizedTest
  @CsvSource({
    "vmx-11, debian8_64Guest, uuid, 564DA6D2-1706-6343-dc2d-9959b533a7b3, 564da6d2-1706-6343",
    "vmx-13, debian8_64Guest, uuid, 564da6d2-1706-6343-dc2d-9959b533a7b3, d2a64d56-0617-4363",
    "vmx-11, windows8Server64Guest, uuid, 564da6d2-1706-6343-dc2d-9959b533a7b3, d2a64d56-0617-4363",
    "vmx-07, otherGuest, uuid.bios, 56 4d a6 d2 17 06 63 43-dc 2d 99 59 b5 33 a7 b3,"
        + " 564da6d2-1706-6343"
  })
  void aGuestOfVmwareReadsTheUuidThatItHasRead(
      String version, String system, String key, String value, String read) {
    var ovf =
        machine(
            "<OperatingSystemSection vmw:osType='%s'/>".formatted(system),
            item("System", "VirtualSystemType=" + version),
            item("Item", "ResourceType=17", "Address=0", "HostResource=/disk/a"),
            item("Item", "ResourceType=10", "AddressOnParent=7", "Address=00:50:56:AB:00:01"),
            item("Item", "ResourceType=10"),
            item("EthernetPortItem", "ResourceType=10", "Address=00-0c-29-00-00-03"),
            "<vmw:Config vmw:key='%s' vmw:value='%s'/>".formatted(key, value));
    assertThat(ovf.identity())
        .isEqualTo(ImageIdentity.of(ovf.identity().labels()))
        .isEqualTo(
            new ImageIdentity(
                read + "-dc2d-9959b533a7b3",
                List.of("00:50:56:ab:00:01", "", "00:0c:29:00:00:03")));
  }

  @ParameterizedTest
  @CsvSource({
    "Debian_64, false, 00112233-4455-6677",
    "Debian_64, true, 33221100-5544-7766",
    "Windows10_64, false, 33221100-5544-7766",
    "Windows10_64, true, 00112233-4455-6677"
  })
  void aGuestOfVirtualBoxReadsTheUuidThatItHasRead(String system, boolean little, String read) {
    var ovf =
        machine(
            """
            <OperatingSystemSection><vbox:OSType>%s</vbox:OSType></OperatingSystemSection>
            <vbox:Machine uuid="{ffffffff-4455-6677-8899-aabbccddeeff}">
              <Hardware uuid="{00112233-4455-6677-8899-aabbccddeeff}">
                <BIOS><SmbiosUuidLittleEndian enabled="%s"/></BIOS>
                <Network><Adapter slot="0" enabled="true" MACAddress="080027AABB01"/>
                  <Adapter slot="1" MACAddress="080027AABB02"/>
                  <Adapter slot="2" enabled="true" MACAddress="080027AABB03"/></Network>
            </Hardware></vbox:Machine>
            """
                .formatted(system, little),
            item("Item", "ResourceType=17", "HostResource=/disk/a"),
            item("Item", "ResourceType=10"),
            item("Item", "ResourceType=10"));
    assertThat(ovf.identity())
        .isEqualTo(
            new ImageIdentity(
                read + "-8899-aabbccddeeff", List.of("08:00:27:aa:bb:01", "08:00:27:aa:bb:03")));
  }

  @Test
  void anInvalidUuidOrMacAddressIsLeftOutWithAWarning() {
    var ovf =
        machine(
            "<vbox:Machine uuid='{1,serial=x}'/>",
            item("Item", "ResourceType=17", "HostResource=/disk/a"),
            item("Item", "ResourceType=10", "Address=01:00:5e:00:00:01"));
    assertThat(ovf.identity().labels()).isEmpty();
    assertThat(String.join("\n", ovf.warnings())).contains("invalid UUID", "invalid MAC address");
    assertThatThrownBy(() -> Vms.ofLabels(Map.of("dev.skein.vm.uuid", "1,serial=x")))
        .hasMessageContaining("dev.skein.vm.uuid must be a UUID");
    assertThatThrownBy(() -> Vms.ofLabels(Map.of("dev.skein.vm.mac-addresses", ",x")))
        .hasMessageContaining("dev.skein.vm.mac-addresses has an invalid MAC address 'x'");
  }

  @Test
  void xenNamesNoControllerAndMarksItsBootDisk() {
    var ovf =
        machine(
            "",
            item("System", "VirtualSystemType=hvm-3.0-unknown"),
            item("Item", "ResourceType=3", "VirtualQuantity=300"),
            item("Item", "ResourceType=19", "InstanceID=a", "AddressOnParent=0"),
            item("Item", "ResourceType=19", "InstanceID=b", "AddressOnParent=1"),
            item("Item", "ResourceType=10"),
            item(
                "xenovf:VirtualSystemOtherConfigurationData Name='HVM_boot_params'",
                "Value=order=cd;firmware=uefi;"));
    assertThat(hardware(ovf)).isEqualTo("255 ide uefi e1000");
    assertThat(ovf.disks()).extracting(OvfDescriptor.Disk::path).containsExactly("b", "a", "");
    assertThat(ovf.warnings()).contains("the number of processors is 255 instead of 300");
  }

  @Test
  void onlyTheDefaultConfigurationCounts() {
    var ovf =
        parse(
            PLAIN
                .replace(
                    "</References>",
                    "</References><Configuration ovf:id='big'/><Configuration ovf:id='small'"
                        + " ovf:default='true'/>")
                .replace(
                    "<vmw:Config",
                    item(
                            "Item ovf:configuration='tiny small'",
                            "ResourceType=3",
                            "VirtualQuantity=2")
                        + item(
                            "Item ovf:configuration='big'", "ResourceType=3", "VirtualQuantity=8")
                        + "<vmw:Config"));
    assertThat(ovf.hardware().getCpus()).isEqualTo(2);
  }

  @Test
  void theEncodingFollowsFromTheBytes() {
    var text = PLAIN.replace("machine.vmdk", "bü.vmdk");
    for (var charset : List.of(UTF_16, UTF_16LE, ISO_8859_1)) {
      assertThat(new OvfDescriptor(text.getBytes(charset)).disks().getFirst().path())
          .isEqualTo("bü.vmdk");
    }
    assertThat(parse("\uFEFF" + PLAIN.replace("UTF-8", "utf-16")).warnings()).isEmpty();
  }

  @Test
  void whatCannotBeImportedIsNamed() {
    Map.of(
            PLAIN.replace("<Envelope", "<!DOCTYPE a [<!ENTITY b 'c'>]><Envelope"), "DTD",
            PLAIN.replace("</Envelope>", ""), "malformed in line",
            PLAIN.replace("</Envelope>", "<VirtualSystem/></Envelope>"), "2 machines",
            PLAIN.replace("</Envelope>", "<xenc:EncryptedData/></Envelope>"), "encrypted",
            PLAIN.replace("</DiskSection>", "<Disk/>".repeat(16) + "</DiskSection>"), "17 disks",
            PLAIN.replace("<Disk ", "<Disk ovf:parentRef='x' "), "only the changes",
            PLAIN.replace("2^20", "pages"), "unknown unit",
            PLAIN.replace("/disk1", "/disk9"), "lacks the disk \"disk9\"",
            "<a>".repeat(5000), "depth")
        .forEach(
            (text, reason) -> assertThatThrownBy(() -> parse(text)).hasMessageContaining(reason));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          <vmw:Config vmw:key='slotInfo.pciSlotNumber' vmw:value='192'/>  | ens192
          <vmw:Config vmw:key='slotInfo.pciSlotNumber' vmw:value='1184'/> | ens161
          <vmw:Config vmw:key='slotInfo.pciSlotNumber' vmw:value='-1'/>   | ''
          <vmw:Config vmw:key='skein.cardName' vmw:value='enp0s7'/>       | enp0s7
          <vmw:Config vmw:key='skein.cardName' vmw:value='a,bus=b'/>      | ''
          <Adapter slot='0' enabled='true' type='82540EM'/>               | enp0s3
          <Adapter slot='0' enabled='true' type='82545EM'/>               | enp0s17
          <Adapter slot='1' enabled='true' type='82545EM'/>               | enp0s8
          """)
  void aCardKeepsTheNameThatItsSlotGaveIt(String setting, String name) {
    var card = "<rasd:ResourceType>10</rasd:ResourceType>";

    var read = new OvfDescriptor(PLAIN.replace(card, card + setting).getBytes(UTF_8));

    assertThat(read.hardware().getCardNames()).isEqualTo(name);
  }
}
