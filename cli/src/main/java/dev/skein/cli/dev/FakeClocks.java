package dev.skein.cli.dev;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/// Adjustable clocks, through libfaketime. The library is loaded before a daemon's C library, and
/// reads the offset of the time of day from a file. The monotonic clock stays right.
public final class FakeClocks {

  /// The file in a node's directory with its clock's offset.
  public static final String FILE = "clock";

  private static final List<Path> LIBRARIES =
      List.of(
          Path.of("/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1"),
          Path.of("/usr/lib/aarch64-linux-gnu/faketime/libfaketime.so.1"));

  private FakeClocks() {}

  /// libfaketime, if it is installed.
  public static Optional<Path> library() {
    return LIBRARIES.stream().filter(Files::exists).findFirst();
  }

  /// Sets a clock right.
  public static void reset(Path clock) throws IOException {
    Files.writeString(clock, "+0s\n");
  }
}
