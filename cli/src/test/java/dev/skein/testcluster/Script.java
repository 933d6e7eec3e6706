package dev.skein.testcluster;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Runs the launcher as a user does.
public final class Script {

  private Script() {}

  /// Runs a command and waits for its end.
  ///
  /// @param environment variables added to this process's own
  public static Outcome run(Path script, Map<String, String> environment, String... words)
      throws IOException, InterruptedException {
    var line = new ArrayList<>(List.of(script.toString()));
    line.addAll(List.of(words));
    var all = new HashMap<>(environment);
    all.put("SKEIN_NO_BUILD", "1");
    return Command.run(line, all);
  }
}
