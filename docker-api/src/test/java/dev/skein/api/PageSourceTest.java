package dev.skein.api;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// The dashboard's TypeScript, against the types of the API that this module serves.
@Tag("programs")
class PageSourceTest {
  @Test
  void passesItsLinterTypeCheckerAndUnitTests() throws Exception {
    var target = Files.createDirectories(Path.of("../dashboard/target"));
    Files.writeString(target.resolve("openapi.json"), ApiDocument.JSON.toString());
    var check = new ProcessBuilder("../dashboard/check").redirectErrorStream(true).start();
    var output = new String(check.getInputStream().readAllBytes(), UTF_8);
    assertThat(check.waitFor()).as(output).isZero();
  }
}
