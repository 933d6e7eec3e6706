package dev.skein.cli.command.stack;

import dev.skein.api.backend.ComposeReader;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.model.SourceLocation;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.cli.compose.read.EnvAssignment;
import dev.skein.common.file.TextFile;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.PastedText;
import dev.skein.proto.v1.StackContent;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The two texts of a pasted project, and what they convert to.
record PastedSource(ComposeReader.Target target, String file, String variables) {
  /// The characters that aliases, variables and copies may add up to, on a daemon's small heap.
  private static final int ALLOWANCE = 2 << 20;

  /// The most variables that [#usedOutsideSecrets] tries one by one.
  private static final int TRIALS_MAX = 100;

  static final String TOO_MANY_PARTS = "a value has too many parts: shorten it";

  record Converted(ComposeProject project, ConvertedStack stack) {
    /// All that the stack's deployers can inspect.
    StackContent withoutSecretData() {
      var content = stack.content().toBuilder();
      content.getSecretsBuilderList().forEach(ConfigSpec.Builder::clearData);
      return content.build();
    }
  }

  static PastedSource of(ComposeReader.Target target, PastedText text) throws IOException {
    return new PastedSource(
        target,
        TextFile.read(text.getFileBytes().newInput(), "compose.yaml"),
        TextFile.read(text.getVariablesBytes().newInput(), ".env"));
  }

  static Diagnostics diagnostics() {
    return new Diagnostics(ALLOWANCE);
  }

  /// Returns null if `problems` has errors.
  @Nullable Converted convert(Diagnostics problems) {
    try {
      var project = ComposeFiles.load(options(), problems);
      if (project != null) {
        var stack = ConvertedStack.of(project, problems);
        return problems.errors().isEmpty() ? new Converted(project, stack) : null;
      }
    } catch (Diagnostics.LimitException _) {
      // It is among the errors.
    } catch (StackOverflowError _) {
      // A regular expression can recurse for each part of a value, and must not end the daemon.
      var place = new SourceLocation("compose.yaml", 0);
      problems.error(place, "", TOO_MANY_PARTS);
    }
    return null;
  }

  private ComposeOptions options() {
    return ComposeOptions.pasted(target.stack(), file, variables);
  }

  /// See [ComposeFiles#secretVariables]. Only for texts that convert.
  Map<String, Set<String>> secretVariables() {
    return ComposeFiles.secretVariables(options(), diagnostics());
  }

  /// @throws Diagnostics.LimitException if the variables grow too large
  List<EnvAssignment> assignments() {
    return EnvAssignment.in(variables, diagnostics());
  }

  /// Replaces the value of each assignment, or removes the assignment if it gets null.
  PastedSource withValues(Function<EnvAssignment, @Nullable String> values) {
    var text = new StringBuilder();
    var at = 0;
    for (var each : assignments()) {
      var value = values.apply(each);
      text.append(variables, at, each.start()).append(value == null ? "" : each.prefix() + value);
      at = each.end();
    }
    return new PastedSource(target, file, text + variables.substring(at));
  }

  /// Returns these variables, and all from which their values are built.
  static Set<String> inputs(List<EnvAssignment> assignments, Collection<String> names) {
    var inputs = new TreeSet<>(names);
    for (var each : assignments.reversed()) {
      if (inputs.contains(each.name())) {
        inputs.addAll(each.references());
      }
    }
    return inputs;
  }

  /// Returns those of the variables that affect more than the data of secrets. Compose has many
  /// ways to use a variable, so this changes the values and compares the results.
  List<String> usedOutsideSecrets(Converted converted, Set<String> names) {
    var visible = converted.withoutSecretData();
    return names.isEmpty() || !affect(names, visible)
        ? List.of()
        : names.stream().limit(TRIALS_MAX).filter(name -> affect(Set.of(name), visible)).toList();
  }

  private boolean affect(Set<String> names, StackContent visible) {
    var trial =
        withValues(each -> names.contains(each.name()) ? "'<changed>'" : each.written())
            .convert(diagnostics());
    return trial == null || !trial.withoutSecretData().equals(visible);
  }
}
