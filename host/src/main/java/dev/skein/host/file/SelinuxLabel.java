package dev.skein.host.file;

import dev.skein.host.libc.Libc;
import java.nio.file.Path;

/// The extended attribute in which SELinux keeps a file's label. Where SELinux runs, every new file
/// gets a label, which nobody may remove, and which can't be set to one that the policy lacks.
public final class SelinuxLabel {
  public static final String ATTRIBUTE = "security.selinux";

  private SelinuxLabel() {}

  /// Whether the node labels the new files in a directory, which must be one that the node made.
  public static boolean isAssignedIn(Path directory) {
    return Libc.attempt("getxattr", directory, ATTRIBUTE, 0, 0) > 0;
  }
}
