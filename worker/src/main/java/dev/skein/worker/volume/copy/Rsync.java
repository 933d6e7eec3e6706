package dev.skein.worker.volume.copy;

import dev.skein.host.file.SelinuxLabel;
import dev.skein.host.libc.Libc;
import dev.skein.host.process.Subprocess;
import dev.skein.host.process.Subprocess.Priority;
import java.nio.file.Path;
import java.util.List;

/// Builds the commands of a [LocalVolumeCopy].
final class Rsync {
  private Rsync() {}

  /// The options that leave SELinux's labels to a node that assigns them in `directory`. Any such
  /// filter replaces rsync's own exclusion of `system.*`, where the ACLs are, which `-A` copies.
  static List<String> labelFilters(Path directory) {
    return Libc.attempt("geteuid") == 0 && SelinuxLabel.isAssignedIn(directory)
        ? List.of("--filter=-x /" + SelinuxLabel.ATTRIBUTE, "--filter=-x /system.**")
        : List.of();
  }

  /// A command that neither the daemon's variables nor a user's `~/.popt` can change.
  static Subprocess command(List<String> words) {
    return Subprocess.of(words).clearEnv().priority(Priority.ORDINARY);
  }
}
