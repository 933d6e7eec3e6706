package dev.skein.host.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A process's protection from the kernel's out-of-memory killer. Thread-safe.
///
/// @param file its `oom_score_adj`
public record OomScore(Path file) {

  /// The score of this process.
  public static final OomScore OWN = new OomScore(Path.of("/proc/self/oom_score_adj"));

  /// As dockerd: killed after tasks, and before containerd.
  private static final int PROTECTED = -500;

  /// Children inherit the score. Resetting it while they still have CAP_SYS_RESOURCE also takes
  /// their right to lower it again.
  private static final String RESET =
      "{ echo 0 >/proc/self/oom_score_adj; } 2>/dev/null; exec \"$@\"";

  private static final Logger LOG = LoggerFactory.getLogger(OomScore.class);

  /// Protects the process, unless the administrator has chosen a score or it lacks the right.
  public void protect() {
    try {
      if (value() == 0) {
        Files.writeString(file, Integer.toString(PROTECTED));
      }
    } catch (IOException e) {
      LOG.debug("the daemon is not protected when memory runs out", e);
    }
  }

  /// A command that runs another one without this process's protection.
  public List<String> unprotected(List<String> command) throws IOException {
    return value() >= 0
        ? command
        : Stream.concat(Stream.of("/bin/sh", "-c", RESET, "sh"), command.stream()).toList();
  }

  private int value() throws IOException {
    // Some sandboxes have no such file.
    return Files.exists(file) ? Integer.parseInt(Files.readString(file).strip()) : 0;
  }
}
