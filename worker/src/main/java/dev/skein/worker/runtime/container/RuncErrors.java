package dev.skein.worker.runtime.container;

import java.io.IOException;
import java.util.regex.Pattern;

/// Adds the fix to errors of runc whose cause is outside the node. Pure.
final class RuncErrors {
  /// Since 1.3.3, runc opens sysctls in a way that AppArmor takes for an access to `/sys`.
  private static final Pattern SYSCTL_DENIED =
      Pattern.compile("open sysctl \\S+ file: reopen fd \\d+: permission denied");

  private RuncErrors() {}

  static IOException explain(IOException failure) {
    var text = String.valueOf(failure.getMessage());
    return SYSCTL_DENIED.matcher(text).find()
        ? new IOException(
            "if this node is an LXC container, its AppArmor profile blocks runc: update its host to"
                + " lxc-pve 6.0.5-2 or Incus 6.19, and restart the node ("
                + text
                + ")",
            failure)
        : failure;
  }
}
