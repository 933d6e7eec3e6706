package dev.skein.cli.compose.read;

import static dev.skein.cli.compose.read.ValueAccess.child;
import static dev.skein.cli.compose.read.ValueAccess.entries;

import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.common.text.LetterCase;
import java.util.List;
import java.util.regex.Pattern;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.ScalarNode;

/// Recognizes `x-skein` and its misspellings, which would pass for the extensions of other tools.
final class SkeinExtension {
  private static final Pattern SPELLINGS =
      Pattern.compile(
          "x[-_. ]*(?:"
              // The letters in any order.
              + "(?=.*s)(?=.*k)(?=.*e)(?=.*i)(?=.*n).{5}"
              // One letter is wrong or missing.
              + "|.?kein|s.?ein|sk.?in|ske.?n|skei.?"
              // One letter too many.
              + "|.skein|s.kein|sk.ein|ske.in|skei.n|skein."
              // A path, as the manual writes it.
              + "|skein[.:].*)");

  private SkeinExtension() {}

  static boolean hasBackup(Node extension) {
    return extension instanceof MappingNode mapping
        && mapping.getValue().stream()
            .anyMatch(
                it -> it.getKeyNode() instanceof ScalarNode key && key.getValue().equals("backup"));
  }

  /// Gives an included project's top-level backup to its own services, because the including
  /// project takes nothing else from its top level.
  static void passToServices(LoadContext context, ComposeValue project) {
    var top = child(project, "x-skein");
    entries(top)
        .forEach((key, value) -> {
          if (!key.equals("backup")) {
            context.error(
                value.place(), "x-skein." + key, "has no effect here: write it under a service");
          }
        });
    var backup = child(top, "backup");
    if (backup == null) {
      return;
    }
    for (var section : List.of("services", "jobs")) {
      for (var service : entries(child(project, section)).values()) {
        context.spend(backup);
        entries(service).putIfAbsent(ComposeProject.INCLUDED_BACKUP, backup);
      }
    }
  }

  static boolean resembles(String key) {
    return SPELLINGS.matcher(LetterCase.lower(key)).matches();
  }
}
