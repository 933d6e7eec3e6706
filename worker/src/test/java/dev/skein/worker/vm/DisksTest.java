package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.process.Programs;
import dev.skein.model.vm.Vms;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DisksTest {
  @TempDir Path directory;

  private String qemuImg(String words) throws IOException {
    var command = new ArrayList<>(List.of("qemu-img"));
    Stream.of(words.split(" ")).forEach(word -> command.add(word.replace("@", directory + "/")));
    return Programs.run("qemu-img", command, "");
  }

  private DiskHeader header() throws Exception {
    return DiskHeader.read(directory.resolve("disk"), "the disk");
  }

  @ParameterizedTest
  @CsvSource({"raw,raw", "qcow2,qcow2", "qcow2 -o compat=0.10,qcow2"})
  @Tag("programs")
  void rawAndQcow2AreRecognized(String options, String format) throws Exception {
    qemuImg("create -f " + options + " @disk 3M");
    assertThat(header()).isEqualTo(new DiskHeader(format, 3 << 20));
  }

  @ParameterizedTest
  @CsvSource({
    "qcow2 -u -F raw -b @base, names a backing file",
    "qcow2 -o data_file=@data, names a data file",
    "qcow, version 1",
    "vmdk, skein image import",
    "vmdk -o subformat=monolithicFlat, format vmdk",
    "vdi, format vdi",
    "vpc, format vhd",
    "vhdx, format vhdx"
  })
  @Tag("programs")
  void otherDisksAreRefused(String options, String reason) throws Exception {
    qemuImg("create -f " + options + " @disk 1M");
    assertThatThrownBy(this::header)
        .isInstanceOf(RuntimeRejection.class)
        .hasMessageContaining(reason);
  }

  @ParameterizedTest
  @ValueSource(longs = {512, (512 << 20) + 512, Vms.DISK_BYTES_MAX})
  @Tag("programs")
  void qemuFindsNoFaultInAnEmptyLayer(long bytes) throws Exception {
    Files.write(directory.resolve("disk"), DiskHeader.emptyLayer(bytes));
    assertThat(qemuImg("check -f qcow2 @disk")).contains("No errors");
    assertThat(header()).isEqualTo(new DiskHeader("qcow2", bytes));
  }

  @Test
  void aDamagedHeaderGivesASizeWithinTheLimitOrARejection() {
    var random = new Random(1);
    var whole = DiskHeader.emptyLayer(1 << 30);
    for (var round = 0; round < 5000; round++) {
      var start = Arrays.copyOf(whole, random.nextInt(10) == 0 ? random.nextInt(512) : 512);
      for (var left = random.nextInt(4); left > 0 && start.length > 0; left--) {
        start[random.nextInt(Math.min(80, start.length))] = (byte) random.nextInt();
      }
      try {
        var header = DiskHeader.parse(start, 1 << 20, "the disk");
        assertThat(header.bytes()).isBetween(512L, Vms.DISK_BYTES_MAX);
        if (header.format().equals("qcow2")) {
          assertThat(ByteBuffer.wrap(start).getLong(8)).as("backing file").isZero();
        }
      } catch (RuntimeRejection e) {
        assertThat(e).hasMessageStartingWith("the disk ");
      }
    }
  }

  private Path file(String path) throws IOException {
    var file = directory.resolve(path);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, "x".repeat(512), ISO_8859_1);
  }

  private List<Path> disks() throws Exception {
    var layers = List.of(directory.resolve("upper"), directory.resolve("lower"));
    return ImageDisks.find("os:1", layers).stream().map(ImageDisks.Base::file).toList();
  }

  @Test
  void theHighestLayersFilesCountInTheOrderOfTheirNames() throws Exception {
    file("lower/disks/b");
    var expected = List.of(file("lower/disk/z"), file("lower/disks/a"), file("upper/disks/b"));
    assertThat(disks()).isEqualTo(expected);
    file("upper/disk/second");
    assertThatThrownBy(this::disks).hasMessageContaining("it has 2 files in /disk");
  }

  @Test
  void linksAreNotFollowed() throws Exception {
    var outside = file("outside/disk");
    var link = Files.createDirectory(directory.resolve("upper")).resolve("disk");
    Files.createSymbolicLink(link, outside.getParent());
    assertThatThrownBy(this::disks).hasMessageContaining("it has 0 files in /disk");
    Files.delete(link);
    Files.createSymbolicLink(Files.createDirectory(link).resolve("a"), outside);
    assertThatThrownBy(this::disks).hasMessage("the file /disk/a of os:1 is no regular file");
  }
}
