package dev.skein.host.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonParser;
import dev.skein.common.crypto.Sha256;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ImageArchiveTest {
  private static final String LINK = "-> ";

  @TempDir Path scratch;
  @TempDir Path directory;
  private final List<SpoolFile> spools = new ArrayList<>();

  @AfterEach
  void nothingIsLeftEvenBeforeClosing() throws IOException {
    assertThat(scratch).isEmptyDirectory();
    for (var spool : spools) {
      spool.close();
    }
  }

  private SpoolFile spool(byte[] bytes) throws IOException {
    spools.add(SpoolFile.of(new ByteArrayInputStream(bytes), scratch));
    return spools.getLast();
  }

  private List<PackedImage> read(byte[] bytes) throws IOException {
    return ImageArchive.read(spool(bytes));
  }

  private static byte[] tar(Map<String, String> files) throws IOException {
    var bytes = new ByteArrayOutputStream();
    var writer = new ArchiveWriter(bytes);
    for (var file : files.entrySet()) {
      var content = file.getValue().getBytes(UTF_8);
      if (file.getValue().startsWith(LINK)) {
        writer.link(file.getKey(), file.getValue().substring(LINK.length()));
      } else {
        writer.file(file.getKey(), 0644, content.length, () -> new ByteArrayInputStream(content));
      }
    }
    writer.finish();
    return bytes.toByteArray();
  }

  private static Map<String, String> files(byte[] tar) throws IOException {
    var files = new LinkedHashMap<String, String>();
    try (var in = new TarArchiveInputStream(new ByteArrayInputStream(tar))) {
      for (var entry = in.getNextEntry(); entry != null; entry = in.getNextEntry()) {
        if (!entry.isDirectory()) {
          files.put(entry.getName(), new String(in.readAllBytes(), UTF_8));
        }
      }
    }
    return files;
  }

  private static byte[] gzip(byte[] bytes) throws IOException {
    var packed = new ByteArrayOutputStream();
    try (var out = new GZIPOutputStream(packed)) {
      out.write(bytes);
    }
    return packed.toByteArray();
  }

  private static String digest(String text) {
    return "sha256:" + Sha256.hex(text.getBytes(UTF_8));
  }

  /// As Docker before version 25 writes it: a layer that occurs twice is a link.
  private static Map<String, String> dockers() {
    var config =
        "{\"os\":\"linux\",\"rootfs\":{\"diff_ids\":[\"%s\",\"%s\",\"%1$s\"]}}"
            .formatted(digest("first"), digest("second"));
    var files = new LinkedHashMap<String, String>();
    files.put("a".repeat(120) + "/layer.tar", "first");
    files.put("b/layer.tar", "second");
    files.put("c/layer.tar", LINK + "../" + "a".repeat(120) + "/layer.tar");
    files.put("./config.json", config);
    files.put(
        "manifest.json",
        """
        [{"Config":"config.json","RepoTags":["web:1","docker.io/library/web"],
          "Layers":["%s/layer.tar","b/layer.tar","c/layer.tar"]}]\
        """
            .formatted("a".repeat(120)));
    return files;
  }

  private PackedImage imported(String platform) throws IOException {
    return new ImageImport(platform, List.of()).of(spool(tar(Map.of("file", platform))));
  }

  private PackedImage twoPlatforms() throws IOException {
    return PackedImage.of(
        List.of(
            imported("linux/arm/v7").manifests().getFirst(),
            imported("linux/amd64").manifests().getFirst()));
  }

  private static byte[] written(PackedImage... images) throws IOException {
    var bytes = new ByteArrayOutputStream();
    ArchiveWriter.write(List.of(images), "amd64", bytes);
    return bytes.toByteArray();
  }

  @Test
  void dockersFormatGivesOneDigestInAnyOrderAndCompression() throws IOException {
    var image = read(tar(dockers())).getFirst();
    assertThat(image.tags()).containsExactly("web:1", "web:latest");
    assertThat(image.blobs()).hasSize(4);
    for (var blob : image.manifests().getFirst().layers()) {
      assertThat(Blob.hashed("", blob.content()).digest()).isEqualTo(blob.digest());
    }
    var random = new Random(1);
    for (var round = 0; round < 10; round++) {
      var entries = new ArrayList<>(dockers().entrySet());
      Collections.shuffle(entries, random);
      var shuffled = new LinkedHashMap<String, String>();
      entries.forEach(entry -> shuffled.put(entry.getKey(), entry.getValue()));
      assertThat(read(gzip(tar(shuffled))).getFirst().top().digest())
          .isEqualTo(image.top().digest());
    }
  }

  @Test
  void whatIsWrittenIsReadWithItsDigestsAndTags() throws IOException {
    var first = twoPlatforms().withTags(List.of("web:1", "example.org/team/web:2"));
    var second = imported("linux/s390x");
    var archive = written(first, second);
    for (var file : files(archive).entrySet()) {
      Files.createDirectories(directory.resolve("blobs/sha256"));
      Files.writeString(directory.resolve(file.getKey()), file.getValue());
    }
    for (var images : List.of(read(archive), ImageArchive.read(directory))) {
      assertThat(images.stream().map(image -> image.top().digest() + image.tags()))
          .containsExactly(first.top().digest() + first.tags(), second.top().digest() + "[]");
    }

    var older = files(archive);
    older.remove("index.json");
    assertThat(read(tar(older)).getFirst().top().digest())
        .isEqualTo(imported("linux/amd64").top().digest());
  }

  @Test
  void anIndexKeepsThePlatformsThatAreThere() throws IOException {
    var image = twoPlatforms();
    var files = files(written(image));
    files.remove("blobs/sha256/" + image.manifests().getFirst().blob().hex());
    assertThat(read(tar(files)).getFirst().top().digest())
        .isEqualTo(image.manifests().getLast().blob().digest());

    var layer = image.manifests().getLast().layers().getFirst();
    files.remove("blobs/sha256/" + layer.hex());
    assertRefused(tar(files), layer.digest() + " is missing");
  }

  private void assertRefused(byte[] archive, String reason) {
    assertThatThrownBy(() -> read(archive))
        .isInstanceOf(BadArchiveException.class)
        .hasMessageContaining(reason);
  }

  private static byte[] dockersWith(String name, String content) throws IOException {
    var files = dockers();
    files.put(name, content);
    return tar(files);
  }

  @Test
  void refusalsNameTheirCause() throws IOException {
    var whole = tar(dockers());
    assertRefused("no archive".getBytes(UTF_8), "no tar file");
    assertRefused(Arrays.copyOf(whole, 1538), "cut off");
    assertRefused(Arrays.copyOf(gzip(whole), 100), "gzip data is damaged or cut off");
    assertRefused(HexFormat.of().parseHex("28b52ffd00"), "zstd -dc FILE");
    assertRefused(tar(Map.of("bin/sh", LINK + "/bin/busybox")), "image import");
    assertRefused(dockersWith("../outside", ""), "leads out");
    assertRefused(dockersWith("c/layer.tar", LINK + "../../outside"), "leads out");
    assertRefused(dockersWith("c/layer.tar", LINK + "/outside"), "leads out");
    assertRefused(dockersWith("c/layer.tar", LINK + "layer.tar"), "more than 8 links");
    assertRefused(dockersWith("c/layer.tar", LINK + "none"), "\"c/layer.tar\" of its manifest");
    assertRefused(dockersWith("./config.json", "{}"), "3 layers, but its configuration lists 0");
    assertRefused(dockersWith("manifest.json", "[{"), "manifest.json is not JSON");
    assertRefused(dockersWith("manifest.json", " ".repeat(5 << 20)), "larger than 4 MiB");
  }

  @Test
  void aDirectorysLinksStayWithinIt() throws IOException {
    var layout = Files.createDirectory(directory.resolve("layout"));
    Files.createSymbolicLink(
        layout.resolve("index.json"), Files.writeString(directory.resolve("outside"), "{}"));
    assertThatThrownBy(() -> ImageArchive.read(layout)).hasMessageContaining("leads out");
  }

  @Test
  void damageAnywhereIsReadOrRefused() throws IOException {
    var random = new Random(2);
    var refused = 0;
    for (var sound : List.of(tar(dockers()), written(twoPlatforms()), gzip(tar(dockers())))) {
      for (var round = 0; round < 200; round++) {
        var bytes = Arrays.copyOf(sound, sound.length - random.nextInt(2) * random.nextInt(200));
        for (var count = 0; count < 3; count++) {
          bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
        }
        try (var spool = SpoolFile.of(new ByteArrayInputStream(bytes), scratch)) {
          assertThat(ImageArchive.read(spool)).isNotEmpty();
        } catch (BadArchiveException _) {
          refused++;
        }
      }
    }
    assertThat(refused).isGreaterThan(300);
  }

  @Test
  void anImportTakesDockersChanges() throws IOException {
    var changes =
        List.of(
            "CMD [\"serve\", \"80\"]",
            "entrypoint exec app",
            "ENV A=1 B=\"two words\"\nENV A three more words",
            "LABEL a.b=c",
            "EXPOSE 80 53/udp",
            "USER web",
            "WORKDIR /srv",
            "VOLUME /data");
    var files = tar(Map.of("file", "content"));
    var image = new ImageImport("linux/arm/v7", changes).of(spool(gzip(files)));
    assertThat(image.manifests().getFirst().config().json())
        .isEqualTo(
            JsonParser.parseString(
                """
                {"architecture":"arm","os":"linux","variant":"v7","config":{"Cmd":["serve","80"],
                 "Entrypoint":["/bin/sh","-c","exec app"],"Env":["B=two words","A=three more words"],
                 "Labels":{"a.b":"c"},"ExposedPorts":{"80/tcp":{},"53/udp":{}},"User":"web",
                 "WorkingDir":"/srv","Volumes":{"/data":{}}},
                 "rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}\
                """
                    .formatted(Sha256.hex(files))));
    for (var wrong : List.of("RUN true", "CMD", "EXPOSE 70000", "ENV A", "LABEL a='b")) {
      assertThatThrownBy(() -> new ImageImport("linux/amd64", List.of(wrong)))
          .hasMessageStartingWith("invalid change \"" + wrong + "\": ");
    }
  }
}
