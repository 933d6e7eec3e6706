package dev.skein.host.file;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.file.DurableFile;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DurableFileTest {
  @Test
  void threadsMakeDirectoriesBelowOneMissingParent(@TempDir Path root) throws Exception {
    var tasks = new ArrayList<Callable<Path>>();
    for (var number = 0; number < 200; number++) {
      var directory = root.resolve(number / 8 + "/a/b/" + number);
      tasks.add(() -> {
        DurableFile.createDirectories(directory);
        return directory;
      });
    }
    try (var threads = Executors.newFixedThreadPool(8)) {
      for (var made : threads.invokeAll(tasks)) {
        assertThat(made.get()).isDirectory();
      }
    }
  }
}
