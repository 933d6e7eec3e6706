package dev.skein.cli.dev;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.NeedsRoot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProcessStampTest {
  private final ProcessHandle self = ProcessHandle.current();

  /// Another command, which prints whether it finds the process of a stamp.
  static final class Finder {
    private Finder() {}

    public static void main(String[] arguments) throws IOException {
      System.out.println(ProcessStamp.find(arguments[0]).isPresent());
    }
  }

  /// Setting the clock changes the date of the boot in `/proc/stat`.
  @Test
  @NeedsRoot
  void aProcessIsFoundAfterTheClockWasSet(@TempDir Path directory) throws Exception {
    var table = Files.readString(Path.of("/proc/stat"));
    var changed = directory.resolve("stat");
    Files.writeString(changed, table.replaceFirst("btime [0-9]+", "btime 1700000000"));

    var found =
        Programs.output(
            "unshare",
            "--mount",
            "sh",
            "-c",
            "mount --bind \"$0\" /proc/stat && exec \"$@\"",
            changed.toString(),
            self.info().command().orElseThrow(),
            "-cp",
            System.getProperty("java.class.path"),
            Finder.class.getName(),
            ProcessStamp.of(self));

    assertThat(found).isEqualTo("true");
  }

  @Test
  void aProcessWithTheSameIdButAnotherStartOrBootIsNotFound() throws Exception {
    var stamp = ProcessStamp.of(self);

    assertThat(ProcessStamp.find(stamp)).contains(self);
    assertThat(ProcessStamp.find(stamp.replace("@", "0@"))).isEmpty();
    assertThat(ProcessStamp.find(stamp.replace(ProcFs.bootId(), UUID.randomUUID().toString())))
        .isEmpty();
  }

  @Test
  void theStampOfAnEarlierReleaseIsFound() throws Exception {
    var date = self.info().startInstant().orElseThrow().toEpochMilli();

    assertThat(ProcessStamp.find(self.pid() + " " + date)).contains(self);
    assertThat(ProcessStamp.find(self.pid() + " " + (date + 10))).isEmpty();
  }
}
