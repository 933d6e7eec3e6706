package dev.skein.cli.vm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Interrupts;
import dev.skein.cli.image.BuildProgress;
import dev.skein.cli.image.CommandWorkspace;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.ImageImport;
import dev.skein.host.oci.PackedImage;
import dev.skein.model.image.ImageName;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.VmExport;
import dev.skein.testcluster.Ova;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Imports what the real qemu-img and tar have made, and reads the layers with them again.
@Tag("programs")
class ImageImporterTest {
  @TempDir Path files;
  @TempDir Path scratch;
  private final Map<String, String> environment = new HashMap<>(System.getenv());
  private final ByteArrayOutputStream printed = new ByteArrayOutputStream();
  private List<String> changes = List.of();
  private String config = "";
  private List<PackedImage> companions = List.of();

  /// 4 MiB with a boot sector, and data at both ends.
  @BeforeEach
  void makeADisk() throws IOException {
    var data = new byte[256 << 10];
    new Random(1).nextBytes(data);
    write("disk.raw", 4096, data);
    write("disk.raw", (4 << 20) - data.length, data);
    patch("disk.raw", 446, "800000008300000008000000f81f0000");
    patch("disk.raw", 510, "55aa");
  }

  @AfterEach
  void nothingIsLeft() {
    assertThat(scratch).isEmptyDirectory();
  }

  private void write(String file, long at, byte[] bytes) throws IOException {
    try (var out = new RandomAccessFile(files.resolve(file).toFile(), "rw")) {
      out.seek(at);
      out.write(bytes);
    }
  }

  private void patch(String file, long at, String hex) throws IOException {
    write(file, at, HexFormat.of().parseHex(hex));
  }

  private String sh(String script) throws IOException {
    var process =
        new ProcessBuilder("sh", "-ec", script)
            .directory(files.toFile())
            .redirectErrorStream(true)
            .start();
    var output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertThat(process.onExit().join().exitValue()).as("%s: %s", script, output).isZero();
    return output;
  }

  private void convert(String format, String file) throws IOException {
    sh("qemu-img convert -f raw -O %s disk.raw '%s'".formatted(format, file));
  }

  private String imported(String file) throws IOException {
    return imported(file, null);
  }

  /// Writes the layers to `layer0` and so on, and returns the digest and the advice.
  private String imported(String file, @Nullable String format) throws IOException {
    var out = new PrintStream(printed, true, UTF_8);
    var context =
        new CommandContext(
            out, out, environment, () -> Instant.EPOCH, () -> 0, Interrupts.NONE, false, false);
    var activity = new BuildProgress(context, false);
    try (var workspace = new CommandWorkspace()) {
      var result =
          new ImageImporter(
                  new ImportWorkspace(workspace, scratch, environment, activity),
                  activity,
                  new ImageImport("linux/amd64", changes),
                  ImageName.parse("old:1"))
              .read(files.resolve(file), format);
      var manifest = result.image().manifests().getFirst();
      for (var i = 0; i < manifest.layers().size(); i++) {
        try (var layer = Files.newOutputStream(files.resolve("layer" + i))) {
          Blob.copy(manifest.layers().get(i).content(), layer);
        }
      }
      config = manifest.config().json().toString();
      companions = result.companions();
      return result.image().top().digest() + "\n" + String.join("\n", result.advice());
    }
  }

  @Test
  void anIsoBecomesADiscAndBringsAnEmptyDiskThatNeverChanges() throws IOException {
    sh("mkdir cd; cp disk.raw cd; xorrisofs -o setup.iso cd");
    changes = List.of("LABEL dev.skein.vm.cpus=2");
    assertThat(imported("setup.iso"))
        .contains("--keep-disk old,size=20g", "--cdrom old:1 old:empty-disk");
    sh("tar -xOf layer0 disk/disc.iso | cmp - setup.iso");
    // Kept disks lie on this layer.
    assertThat(companions.getFirst().manifests().getFirst().layers().getFirst().digest())
        .isEqualTo("sha256:f0436b7bd2cb58312572119288457c54ca5a6a9d4d10da76caac63f34008ed8a");
  }

  @Test
  void aHybridIsoIsBothADiscAndADiskAndOneThatIsCutOffIsRefused() throws IOException {
    sh("mkdir cd; cp disk.raw cd; xorrisofs -o hybrid.iso cd; head -c 1M hybrid.iso >cut.iso");
    patch("hybrid.iso", 510, "55aa");
    write("udf.iso", 16 * 2048, Arrays.copyOf("\0BEA01\1".getBytes(UTF_8), 2048));

    assertThat(imported("hybrid.iso")).contains("--cdrom");
    sh("tar -xOf layer0 disk/disk.qcow2 >got; qemu-img compare -f qcow2 -F raw got hybrid.iso");
    assertThat(imported("hybrid.iso", "raw")).contains("--keep-disk").doesNotContain("--cdrom");
    assertThat(imported("udf.iso")).contains("--cdrom");
    assertRefused("cut.iso", "cut off before its end");
  }

  private void assertHasTheDisk() throws IOException {
    sh("tar -xOf layer0 disk/disk.qcow2 >got; qemu-img compare -f qcow2 -F raw got disk.raw");
  }

  private void assertRefused(String file, String reason) {
    assertThatThrownBy(() -> imported(file))
        .as(file)
        .isInstanceOf(IOException.class)
        .hasMessageContaining(reason);
  }

  private Path ova() throws IOException {
    convert("qcow2", "disk.qcow2");
    return Ova.of(files.resolve("disk.qcow2"), Ova.Controller.SCSI, 256, files);
  }

  @ParameterizedTest
  @CsvSource({
    "VIRTIO, VIRTIO, UEFI", "SATA, E1000E, UEFI", "IDE, PCNET, BIOS",
    "SCSI, E1000, BIOS", "SAS, VMXNET3, BIOS", "PVSCSI, VMXNET3, BIOS"
  })
  void anExportedOvaIsReadBackAndQemuTakesItsCommand(String bus, String card, String firmware)
      throws IOException {
    convert("vmdk -o subformat=streamOptimized", "disk.vmdk");
    sh("qemu-img create -q -f vmdk -o subformat=streamOptimized empty.vmdk 1G");
    var uuid = "01234567-89ab-cdef-0123-456789abcdef";
    var text =
        """
        name: "erp.1"
        hardware {
          cpus: 3 memory_bytes: 100663296 tpm: %5$s secure_boot: %5$s machine_type: "pc-%6$s-7.2"
          disk_bus: DISK_BUS_%1$s network_card: NETWORK_CARD_%2$s firmware: FIRMWARE_%3$s
        }
        identity {
          uuid: "%4$s" plugged: [0, 1] slots { key: "card0" value: 3 }
          cards { mac_address: "02:00:00:00:00:01" } cards { mac_address: "02:00:00:00:00:02" }
        }
        """
            .formatted(
                bus,
                card,
                firmware,
                uuid,
                firmware.equals("UEFI"),
                bus.equals("IDE") ? "i440fx" : "q35");
    var export = TextFormat.parse(text, VmExport.class).toBuilder();
    var stream = new ByteArrayOutputStream();
    for (var file : List.of("disk.vmdk", "empty.vmdk", "disk.vmdk")) {
      export
          .addDisksBuilder()
          .setName("it's, a disk")
          .setCapacityBytes(file.equals("disk.vmdk") ? 4 << 20 : 1 << 30)
          .setFileBytes(Files.copy(files.resolve(file), stream));
    }
    var ova = files.resolve("it's mine.ova");
    try (var out = Files.newOutputStream(ova)) {
      new OvaWriter(export.build()).write(new ByteArrayInputStream(stream.toByteArray()), out);
    }

    imported("it's mine.ova");
    assertHasTheDisk();
    sh("tar -xOf layer2 disks/02.qcow2 >got; qemu-img compare -f qcow2 -F raw got disk.raw");
    var labels = new HashMap<>(Vms.labels(export.getHardware()));
    labels.put("dev.skein.vm.uuid", uuid);
    labels.put("dev.skein.vm.mac-addresses", "02:00:00:00:00:01,02:00:00:00:00:02");
    labels.forEach(
        (key, value) -> assertThat(config).contains("\"%s\":\"%s\"".formatted(key, value)));
    assertThat(printed.toString(UTF_8)).doesNotContain("manifest", "replaced");
    assertThat(sh("tar -tf it*.ova")).startsWith("erp_1.ovf\nerp_1-disk1.vmdk\n");

    // VirtualBox refuses any other subtype of a controller of type 20, and VMware knows no virtio.
    assertThat(sh("tar -xOf it*.ova erp_1.ovf"))
        .doesNotContain(">virtio<")
        .doesNotContainPattern(
            "(?<!>vmware.sata.ahci)</rasd:ResourceSubType>\\s*<rasd:ResourceType>20<");

    var commands = String.join("\n", BootCommands.of(export.build(), ova.toString(), true));
    sh(commands.replace("kvm:tcg", "tcg") + " -S -display none -monitor stdio <<END\nquit\nEND");

    var cut = new ByteArrayInputStream(stream.toByteArray(), 0, stream.size() - 1);
    assertThatThrownBy(() -> new OvaWriter(export.build()).write(cut, new ByteArrayOutputStream()))
        .hasMessageContaining("broken off");
  }

  @Test
  void everyFormatIsRecognizedByItsContentAndKeepsItsData() throws IOException {
    var buses =
        Map.of(
            "raw",
            "virtio",
            "qcow2 -c",
            "virtio",
            "vmdk",
            "sata",
            "vmdk -o subformat=streamOptimized",
            "sata",
            "vmdk -o subformat=monolithicFlat",
            "sata",
            "vmdk -o subformat=twoGbMaxExtentSparse",
            "sata",
            "vdi",
            "sata",
            "vpc",
            "ide",
            "vpc -o subformat=fixed",
            "ide",
            "vhdx",
            "ide");
    for (var format : buses.entrySet()) {
      convert(format.getKey(), "my, disk.tar");
      assertThat(imported("my, disk.tar"))
          .as(format.getKey())
          .contains("--firmware bios --disk-bus " + format.getValue());
      assertHasTheDisk();
    }
    assertThat(sh("tar --numeric-owner -tvf layer0"))
        .matches("drwxr-xr-x 107/107 .* disk/\n-r--r--r-- 107/107 .* disk/disk.qcow2\n");
  }

  @Test
  void anOvaGivesTheSameImageHoweverItIsPacked() throws IOException {
    ova();
    var image = imported("machine.ova");
    assertThat(image)
        .contains("--cpus 1 --memory 256m --firmware bios --disk-bus scsi --network-card e1000")
        .endsWith(
            "skein service create --name old --vm --keep-disk old --restart-condition on-failure"
                + " old:1");
    assertThat(config).contains("\"dev.skein.vm.disk-bus\":\"scsi\"");
    assertHasTheDisk();
    assertThat(imported("machine.ovf")).isEqualTo(image);
    sh("gzip -k machine.ova; mkdir vm; cp machine.ovf machine.vmdk vm; tar -cf folder.ova vm");
    assertThat(imported("machine.ova.gz")).isEqualTo(image);
    assertThat(imported("folder.ova")).isEqualTo(image);
    sh(
        """
        gzip <machine.vmdk | split -b 200000 -d -a 9 - 'a b.gz.'
        sed 's/"machine.vmdk"/"a%20b.gz" ovf:compression="gzip" ovf:chunkSize="200000"/' machine.ovf >chunks.ovf
        tar -cf chunks.ova a?b.gz.* chunks.ovf
        """);
    assertThat(imported("chunks.ova")).isEqualTo(image);
  }

  /// VMware and VirtualBox write the place of the tables into a footer, and qemu-img does not.
  @Test
  void aStreamWithAFooterIsReadWithinItsOva() throws IOException {
    ova();
    var end = Files.size(files.resolve("machine.vmdk"));
    sh("head -c 512 machine.vmdk >header; truncate -s +1536 machine.vmdk");
    patch("machine.vmdk", end, "01000000000000000000000003");
    write("machine.vmdk", end + 512, Files.readAllBytes(files.resolve("header")));
    patch("machine.vmdk", 56, "ffffffffffffffff");
    sh("tar -cf machine.ova machine.vmdk machine.ovf");
    imported("machine.ova");
    assertHasTheDisk();
  }

  @Test
  void furtherDisksGetLayersOfTheirOwn() throws IOException {
    ova();
    sh(
        """
        rm machine.mf
        sed -i 's|</DiskSection>|<Disk ovf:diskId="b" ovf:capacity="107374182400"/>&|' machine.ovf
        """);
    assertThat(imported("machine.ovf")).contains("with 2 disks");
    assertThat(sh("tar -xOf layer1 disks/01.qcow2 >got; qemu-img info -f qcow2 got"))
        .contains("100 GiB");
  }

  @Test
  void aDiskThatOnlyUefiCanBootGetsUefi() throws IOException {
    write("disk.raw", 512, "EFI PART".getBytes(UTF_8));
    patch("disk.raw", 1024, "28732ac11ff8d211ba4b00a0c93ec93b");
    assertThat(imported("disk.raw")).contains("--firmware uefi");
    patch("disk.raw", 0, "eb6390");
    assertThat(imported("disk.raw")).contains("--firmware bios");
    changes = List.of("LABEL dev.skein.vm.firmware=uefi");
    assertThat(imported("disk.raw")).contains("--firmware uefi");
  }

  @Test
  void disksThatNeedOtherFilesOrAKeyAreRefused() throws IOException {
    sh(
        """
        qemu-img create -f qcow2 -b disk.raw -F raw backed
        qemu-img create -f qcow2 -o data_file=data external 1M
        qemu-img create -f qcow2 encrypted 1M
        qemu-img create -f vmdk parent 1M
        qemu-img create -f vmdk -b parent -F vmdk child
        qemu-img create -f vmdk -b parent -F vmdk -o subformat=twoGbMaxExtentSparse split
        qemu-img create -f vdi vdi 1M
        qemu-img create -f vpc vhd 1M
        qemu-img create -f vhdx vhdx 1M
        qemu-img create -f qcow2 huge 5T
        """);
    patch("encrypted", 35, "02");
    patch("vdi", 0x4c, "04");
    patch("vhd", 63, "04");
    patch("vhdx", (3 << 20) + (64 << 10) + 4, "02");
    for (var file : List.of("backed", "child", "split", "vdi", "vhd", "vhdx")) {
      assertRefused(file, "only the changes to another disk");
    }
    assertRefused("external", "data in another file");
    assertRefused("encrypted", "encrypted");
    assertRefused("huge", "up to 4TiB");
    patch("parent", 12, "0000000000000000");
    assertRefused("parent", "no sparse vmdk file with data of its own");
    assertThat(imported("backed", "raw")).contains("--vm");
    assertThat(printed.toString(UTF_8)).contains("no partition table");
  }

  @Test
  void pathsMustStayBesideTheirDescriptor() throws IOException {
    sh("mkdir in in/directory; ln -s ../disk.raw in/link; ln -s .. in/up");
    var paths =
        List.of(
            "../disk.raw",
            files + "/disk.raw",
            "file:disk.raw",
            "..\\disk.raw",
            "link",
            "up/disk.raw",
            "directory",
            "%2e%2e/disk.raw");
    for (var path : paths) {
      Files.writeString(
          files.resolve("in/vmdk"), "# Disk DescriptorFile\nRW 8 FLAT \"%s\" 0\n".formatted(path));
      Files.writeString(
          files.resolve("in/ovf"),
          Ova.descriptor(Ova.Controller.IDE, 64).replace("machine.vmdk", path));
      assertRefused("in/vmdk", "it names");
      assertRefused("in/ovf", "it names");
    }
    ova();
    sh(
        "cd in; tar -Pcf ../up.ova ../machine.ovf ../machine.vmdk; ln -s ../machine.vmdk; tar -cf"
            + " ../link.ova machine.vmdk -C .. machine.ovf");
    assertRefused("up.ova", "leads out of it");
    assertRefused("link.ova", "as a regular file");
  }

  @Test
  void disksThatAreCutOffAreRefused() throws IOException {
    for (var format :
        List.of(
            "raw",
            "qcow2",
            "vmdk",
            "vmdk -o subformat=streamOptimized",
            "vdi",
            "vpc",
            "vpc -o subformat=fixed",
            "vhdx")) {
      convert(format, "cut");
      sh("truncate -s 400K cut");
      assertThatThrownBy(() -> imported("cut"))
          .as(format)
          .hasMessageMatching("(?s).*(cut off|truncated).*");
    }
    convert("vmdk -o subformat=monolithicFlat", "a.vmdk");
    sh("truncate -s 1M a-flat.vmdk");
    assertRefused("a.vmdk", "a-flat.vmdk: it is cut off");
  }

  @Test
  void damagedAndOversizedAppliancesAreRefused() throws IOException {
    ova();
    sh("head -c 100000 machine.ova >cut.ova; xz -0 <machine.ova | head -c 9000 >cut.xz");
    assertRefused("cut.ova", "cut off within machine.vmdk");
    assertRefused("cut.xz", "cannot unpack cut.xz");
    patch("machine.vmdk", 200_000, "00000000");
    assertRefused("machine.ovf", "machine.vmdk: its checksum is not the manifest's");
    sh("rm machine.mf");
    assertRefused("machine.ovf", "machine.vmdk: qemu-img: error while reading");
    sh("head -c 70M /dev/zero | zstd >machine.vmdk; sed -i s/2^30/2^20/ machine.ovf");
    assertRefused("machine.ovf", "unpacks to more than 66MiB");
    sh("truncate -s 5M machine.ovf");
    assertRefused("machine.ovf", "larger than 4 MiB");
  }

  @Test
  void whatIsMissingOrUnsupportedIsNamed() throws IOException {
    sh(
        "printf 'VMA\\0' >vma; echo hello >text; mkdir Ref:1; touch ova.xml Ref:1/0; tar -cf xva"
            + " ova.xml Ref:1");
    convert("vmdk -o subformat=twoGbMaxExtentSparse", "a.vmdk");
    assertRefused("a-s001.vmdk", "import the descriptor");
    assertRefused("vma", "vma extract");
    assertRefused("xva", "XVA");
    assertRefused("text", "--format raw");
    environment.put("PATH", files.toString());
    assertRefused("disk.raw", "apt install qemu-utils");
  }

  @Test
  void aRootFileSystemIsTheLayerAsItIs() throws IOException {
    sh("mkdir -p root/etc root/rootfs; touch root/etc/a root/b.ovf; tar -C root -cf root.tar .");
    var image = imported("root.tar");
    assertThat(image).doesNotContain("Run it");
    assertThat(files.resolve("layer0")).hasSameBinaryContentAs(files.resolve("root.tar"));
    for (var program : List.of("gzip", "bzip2", "xz", "zstd")) {
      sh(program + " <root.tar >packed");
      assertThat(imported("packed")).isEqualTo(image);
    }
    sh("mkdir root/etc/vzdump; touch root/etc/vzdump/pct.conf; tar -C root -cf vzdump.tar .");
    assertThat(imported("vzdump.tar"))
        .endsWith("--system --keep-disk old --restart-condition on-failure old:1");
  }

  @Test
  void anExportOfIncusLosesOnlyItsDirectory() throws IOException {
    sh(
        """
        mkdir -p backup/container/rootfs/bin; touch backup/index.yaml backup/container/metadata.yaml
        cd backup/container/rootfs
        long=bin/$(printf 'long%.0s' $(seq 40))
        echo program >$long; chmod 4755 $long; ln $long hard; ln -s /$long soft; touch "$(printf 'caf\\351')"
        for i in 1 2 3 4 5 6; do echo $i | dd of=sparse bs=64k seek=$i status=none; done
        """);
    var list = "tar --numeric-owner -tvf ";
    for (var format : List.of("gnu", "posix")) {
      var pack = "tar --sparse --sort=name --owner=1234 --group=56 --format=" + format;
      var expected = sh(pack + " -C backup/container/rootfs -c . | " + list + "-");
      sh(pack + " -cf backup.tar backup; " + pack + " -C backup/container -cf image.tar .");
      for (var file : List.of("backup.tar", "image.tar")) {
        assertThat(imported(file))
            .endsWith("--system --keep-disk old --restart-condition on-failure old:1");
        assertThat(sh(list + "layer0")).isEqualTo(expected);
        sh("tar -xOf layer0 ./sparse | cmp - backup/container/rootfs/sparse");
      }
    }
    // A capability is binary.
    sh(
        "tar --format=posix --pax-option=SCHILY.xattr.security.capability:=MARK -cf backup.tar"
            + " backup");
    var archive = files.resolve("backup.tar");
    Files.writeString(
        archive, Files.readString(archive, ISO_8859_1).replace("MARK", "\1\0\n\377"), ISO_8859_1);
    imported("backup.tar");
    assertThat(Files.readString(files.resolve("layer0"), ISO_8859_1))
        .contains("security.capability=\1\0\n\377\n");
    imported("backup.tar", "rootfs");
    assertThat(files.resolve("layer0")).hasSameBinaryContentAs(archive);
  }
}
