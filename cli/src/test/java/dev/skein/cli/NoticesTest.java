package dev.skein.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// `dist/Notices.java`, through which `dist/build` passes every bundled library.
@Tag("slow")
class NoticesTest {
  @TempDir Path directory;

  private String notices(String name) throws IOException {
    var bill =
        """
        {"components": [{"group": "org.example", "name": "%s", "version": "1", "purl": "pkg:a",
          "licenses": [{"license": {"id": "BSD-3-Clause"}}]}]}
        """
            .formatted(name);
    return Programs.output(
        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
        "-cp",
        System.getProperty("java.class.path"),
        LauncherTest.REPOSITORY.resolve("dist/Notices.java").toString(),
        Files.writeString(directory.resolve("bill"), bill).toString(),
        Files.createDirectories(directory.resolve("lib")).toString(),
        LauncherTest.REPOSITORY.resolve("dist/licences").toString());
  }

  @Test
  void aLibraryWithoutTheTextOfItsLicenceFailsTheBuild() throws IOException {
    assertThat(notices("re2j")).contains("== re2j.txt", "Russ Cox", "== protobuf-java.txt");
    assertThatThrownBy(() -> notices("novel")).hasMessageContaining("texts of [novel]");
  }
}
