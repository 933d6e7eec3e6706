package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.vm.OvfDescriptor;
import dev.skein.model.vm.Vms;
import net.jqwik.api.Arbitrary;

class OvfPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var item =
        all(
            "<Item><ResourceType>",
            word("3 4 5 6 10 15 20"),
            "</ResourceType><InstanceID>",
            number(1, 3),
            "</InstanceID><VirtualQuantity>",
            number(0, 99_999),
            "</VirtualQuantity>",
            optional(
                "<AllocationUnits>",
                word("byte*2^20 byte*10^99 MegaBytes GB"),
                "</AllocationUnits>"),
            optional(
                "<ResourceSubType>", word("lsilogic AHCI E1000 VmxNet3 x"), "</ResourceSubType>"),
            "</Item>");
    return all(
        "<Envelope><File id='f' href='",
        word("a.vmdk ./a b/c..d"),
        "'/><DiskSection><Disk diskId='d' fileRef='f' capacity='",
        number(0, 1L << 50),
        "'/></DiskSection><VirtualSystem><VirtualHardwareSection>",
        several(item, "\n"),
        optional(
            "<Item><ResourceType>17</ResourceType><HostResource>/disk/d</HostResource><Parent>1</Parent></Item>"),
        "</VirtualHardwareSection></VirtualSystem></Envelope>");
  }

  /// An image can have the hardware as labels, and no path leaves the directory.
  @Override
  boolean check(String input) {
    var ovf =
        Bounded.parse(
            () -> new OvfDescriptor(input.getBytes(UTF_8)), IllegalArgumentException.class);
    ovf.ifPresent(machine -> {
      assertThat(Vms.ofLabels(Vms.labels(machine.hardware()))).isEqualTo(machine.hardware());
      VmdkPropertyTest.assertInside(machine.disks().getFirst().path());
    });
    return ovf.isPresent();
  }
}
