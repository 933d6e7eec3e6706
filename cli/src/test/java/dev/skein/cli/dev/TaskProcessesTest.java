package dev.skein.cli.dev;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.ProcFs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TaskProcessesTest {
  @Test
  void aFileInAVolumeNamesNoTask(@TempDir Path data) throws IOException {
    var self = ProcFs.stat(ProcessHandle.current().pid()).orElseThrow();
    var line = "started %1$d %2$d %1$d %2$d\n".formatted(self.pid(), self.startTicks());
    var volume = Files.createDirectories(data.resolve("volumes/db/_data"));
    Files.writeString(volume.resolve("status"), line);
    assertThat(TaskProcesses.of(data)).isEmpty();

    var task = Files.createDirectories(data.resolve("worker/process/tasks/t1"));
    Files.writeString(task.resolve("status"), line);
    assertThat(TaskProcesses.of(data)).contains(self.pid());
  }
}
