package dev.skein.ingress.process;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AccessLogTest {
  @Test
  void aFullFileReplacesItsPredecessor(@TempDir Path directory) {
    var file = directory.resolve("access.log");
    var log = new AccessLog(file, 10);
    for (var line : new String[] {"first line", "second", "third", "fourth"}) {
      log.add(line);
      log.flush();
    }
    assertThat(file).hasContent("fourth");
    assertThat(directory.resolve("access.log.1")).hasContent("second\nthird");
  }
}
