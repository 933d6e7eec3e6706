package dev.skein.cli.dev;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.file.AtomicFile;
import dev.skein.host.process.ProcFs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;

/// Names a process in a file as `PID TICKS@BOOT`, which a later process with that id does not
/// match. The start counts from the boot, so setting the machine's clock does not change a stamp.
public final class ProcessStamp {
  private ProcessStamp() {}

  /// The stamp of a running process.
  public static String of(ProcessHandle process) throws IOException {
    var stat = ProcFs.stat(process.pid());
    return stat.isEmpty()
        ? withDate(process)
        : process.pid() + " " + stat.get().startTicks() + "@" + ProcFs.bootId();
  }

  /// A system without `/proc`, and releases up to 181af078, have the start's date in milliseconds.
  private static String withDate(ProcessHandle process) {
    return process.pid()
        + " "
        + process.info().startInstant().map(Instant::toEpochMilli).orElse(0L);
  }

  /// The process with this stamp, if it still exists.
  public static Optional<ProcessHandle> find(String stamp) throws IOException {
    var words = stamp.split(" ", -1);
    var process =
        words.length == 2 ? ProcessHandle.of(Long.parseLong(words[0])).orElse(null) : null;
    return process != null && (stamp.equals(of(process)) || stamp.equals(withDate(process)))
        ? Optional.of(process)
        : Optional.empty();
  }

  /// The process whose stamp is in a file, if both exist.
  public static Optional<ProcessHandle> read(Path file) throws IOException {
    try {
      return find(Files.readString(file).strip());
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /// Replaces the file atomically, as others may read it at any moment.
  static void write(Path file, ProcessHandle process) throws IOException {
    AtomicFile.write(file, ".new", of(process).getBytes(UTF_8));
  }
}
