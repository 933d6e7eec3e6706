package dev.skein.cli.compose.read;

import dev.skein.cli.compose.model.Place;
import dev.skein.cli.compose.model.Problems;
import dev.skein.cli.compose.model.Project;
import org.jspecify.annotations.Nullable;

/// Reads a project.
public final class ComposeFiles {
  private ComposeFiles() {}

  /// The project without its invalid values; null if nothing useful can be read.
  public static @Nullable Project load(ComposeOptions options, Problems problems) {
    problems.error(new Place(options.workingDirectory().toString(), 0), "", "can't be read yet");
    return null;
  }
}
