package dev.skein.testcluster;

import dev.skein.cli.dev.FakeClocks;
import java.nio.file.Path;
import java.util.Map;

/// Starts daemons with the adjustable [FakeClocks].
public final class FakeTime {

  private FakeTime() {}

  /// The environment in which a daemon reads its clock's offset from a file.
  ///
  /// @throws IllegalStateException if libfaketime is not installed
  public static Map<String, String> environment(Path clock) {
    var library =
        FakeClocks.library()
            .orElseThrow(() ->
                new IllegalStateException(
                    "clocks can't be moved without libfaketime: apt-get install libfaketime"));
    return Map.of(
        "LD_PRELOAD",
        library.toString(),
        "FAKETIME_TIMESTAMP_FILE",
        clock.toString(),
        "FAKETIME_CACHE_DURATION",
        "1",
        // The daemon's tasks must not share the library's memory, nor leave it behind.
        "FAKETIME_DISABLE_SHM",
        "1",
        "DONT_FAKE_MONOTONIC",
        "1",
        // The other mode makes the JVM's waits end late, or never.
        "FAKETIME_FORCE_MONOTONIC_FIX",
        "0");
  }
}
