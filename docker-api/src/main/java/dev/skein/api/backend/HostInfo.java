package dev.skein.api.backend;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;

/// The facts about the daemon's host, read once.
///
/// @param operatingSystem its full name, as in `Debian GNU/Linux 13 (trixie)`
/// @param processors available to this process
public record HostInfo(String operatingSystem, String kernelVersion, int processors) {
  public static final String OS = System.getProperty("os.name").toLowerCase(Locale.ROOT);

  /// Go's name for the architecture, which Docker's clients compare.
  public static final String ARCHITECTURE =
      switch (System.getProperty("os.arch")) {
        case "x86_64" -> "amd64";
        case "aarch64" -> "arm64";
        case String other -> other;
      };

  /// The platform as Docker's clients write it: `linux/amd64`.
  public static final String PLATFORM = OS + "/" + ARCHITECTURE;

  private static final Path OS_RELEASE = Path.of("/etc/os-release");
  private static final String PRETTY_NAME = "PRETTY_NAME=";

  public static HostInfo read() {
    return new HostInfo(
        prettyName(), System.getProperty("os.version"), Runtime.getRuntime().availableProcessors());
  }

  private static String prettyName() {
    try (var lines = Files.lines(OS_RELEASE)) {
      return lines
          .filter(line -> line.startsWith(PRETTY_NAME))
          .map(line -> line.substring(PRETTY_NAME.length()).replace("\"", ""))
          .findFirst()
          .orElse(OS);
    } catch (IOException e) {
      return OS; // Some distributions lack the file.
    }
  }
}
