package dev.skein.system.sim;

import java.util.Locale;

/// A directory that a simulated task has mounted.
///
/// @param source the name or path; the target, for an anonymous volume
record SimulatedMount(Storage storage, String source, Markers directory) {
  enum Storage {
    VOLUME,
    ANONYMOUS_VOLUME,
    HOST_PATH,
    SHARE
  }

  String describe() {
    return storage.name().toLowerCase(Locale.ROOT).replace('_', ' ') + " " + source;
  }
}
