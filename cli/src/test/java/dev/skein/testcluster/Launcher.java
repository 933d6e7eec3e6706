package dev.skein.testcluster;

import java.nio.file.Files;
import java.nio.file.Path;

/// Finds the checkout's `skein` script, which users start.
public final class Launcher {

  private Launcher() {}

  /// The script. The program must be packaged already, so that no test triggers a build.
  public static Path script() {
    for (var at = Path.of("").toAbsolutePath(); at != null; at = at.getParent()) {
      var script = at.resolve("skein");
      if (Files.isExecutable(script) && Files.exists(at.resolve("pom.xml"))) {
        if (!Files.exists(at.resolve("cli/target/launch.sh"))) {
          throw new AssertionError("the program is not packaged: run tools/build");
        }
        return script;
      }
    }
    throw new AssertionError("no skein script above " + Path.of("").toAbsolutePath());
  }
}
