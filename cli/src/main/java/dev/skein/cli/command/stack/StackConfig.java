package dev.skein.cli.command.stack;

import dev.skein.cli.compose.model.Problems;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.ExitCode;
import java.util.List;

/// `skein stack config`
final class StackConfig {
  private StackConfig() {}

  static Leaf leaf() {
    return Leaf.of("[OPTIONS]", "Check a Compose project.")
        .flags(ComposeFlags.FLAGS)
        .examples("skein stack config")
        .does(
            (context, arguments) -> {
              var problems = new Problems();
              ComposeFiles.load(ComposeFlags.options(context, arguments, "", List.of()), problems);
              ComposeFlags.report(context, problems);
              return ExitCode.SUCCESS;
            });
  }
}
