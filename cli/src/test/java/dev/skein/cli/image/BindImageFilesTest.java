package dev.skein.cli.image;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.StandardProtocolFamily;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BindImageFilesTest {
  @TempDir Path directory;

  private static BindImageFiles files(Path source) throws IOException {
    return new BindImageFiles(new BindImage("site", source));
  }

  private List<String> entries(Path source) throws IOException {
    var entries = new ArrayList<String>();
    try (var packed = files(source).pack(directory);
        var tar = new TarArchiveInputStream(packed.content().open(), "UTF-8")) {
      for (var each = tar.getNextEntry(); each != null; each = tar.getNextEntry()) {
        entries.add(
            "%s %o %s".formatted(each.getName(), each.getMode(), each.getLinkName()).strip());
      }
    }
    return entries;
  }

  private String digest(Path source) throws IOException {
    try (var packed = files(source).pack(directory)) {
      return BindImageFiles.image(packed).top().digest();
    }
  }

  private Path site(String name, int umask) throws IOException {
    var site = Files.createDirectory(directory.resolve(name));
    Files.setAttribute(site, "unix:mode", 0777 & ~umask);
    Files.setAttribute(Files.writeString(site.resolve("run"), "2"), "unix:mode", 0777 & ~umask);
    var page = Path.of(URI.create(site.toUri() + "caf%C3%A9"));
    Files.setAttribute(Files.writeString(page, "1"), "unix:mode", 0666 & ~umask);
    Files.setAttribute(Files.createDirectory(site.resolve("uploads")), "unix:mode", 01777);
    Files.createSymbolicLink(site.resolve("up"), Path.of("../" + "elsewhere"));
    return site;
  }

  @Test
  void theSameContentIsTheSameImageEverywhere() throws IOException {
    var site = site("one", 022);
    assertThat(entries(site))
        .containsExactly("./ 755", "café 644", "run 755", "up 777 ../elsewhere", "uploads/ 1777");
    var link = Files.createSymbolicLink(directory.resolve("link"), site("two", 022));
    assertThat(List.of(digest(site), digest(link)))
        .containsOnly("sha256:159979809967ac9398436d60e072729f3b5edc133da5f4453b3376f599ca1a3e");
    assertThat(entries(site.resolve("run"))).containsExactly("file 755");
    assertThat(entries(site("private", 077))).contains("./ 700", "café 600", "run 700");
  }

  @Test
  void whatIsLeftOutOrRiskyIsNamed() throws IOException {
    var site = site("one", 022);
    var before = digest(site);
    Files.writeString(Files.createDirectory(site.resolve(".git")).resolve("HEAD"), "main");
    try (var server = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      server.bind(UnixDomainSocketAddress.of(site.resolve("socket")));
    }
    assertThat(digest(site)).isEqualTo(before);
    Files.writeString(site.resolve(".env"), "A=1");
    assertThat(files(site).warnings())
        .satisfiesExactly(
            line -> assertThat(line).contains(".env is shipped unencrypted"),
            line -> assertThat(line).contains(".git is not shipped"),
            line -> assertThat(line).contains("socket is not shipped"));
  }

  @Test
  void onlyFindersOwnFileIsLeftOutWithoutAWord() throws IOException {
    var site = site("one", 022);
    var before = digest(site);
    Files.writeString(site.resolve(".DS_Store"), "\0\0\0\1Bud1 the icons' places");
    assertThat(digest(site)).isEqualTo(before);
    var folder = Files.createDirectory(site.resolve("uploads/.DS_Store"));
    Files.writeString(folder.resolve(".DS_Store"), "the user's notes");
    assertThat(entries(site)).anyMatch(entry -> entry.startsWith("uploads/.DS_Store/.DS_Store "));
  }

  @Test
  void tooMuchIsRefusedWithoutReadingIt() throws IOException {
    try (var sparse = new RandomAccessFile(directory.resolve("large").toFile(), "rw")) {
      sparse.setLength(1L << 36);
    }
    assertThatThrownBy(() -> files(directory))
        .hasMessageContainingAll("more than 100 MiB", "named volume");
  }
}
