package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.common.text.LetterCase;
import java.util.Map;
import java.util.TreeMap;

/// The names and labels that make objects part of a stack, as Docker's client writes them.
record StackNamespace(ComposeProject project) {
  String stack() {
    return project.name();
  }

  /// The name in the cluster of a network, volume, secret or config.
  String name(ComposeKey declared) {
    return declared.get("name").textOr(stack() + "_" + declared.name());
  }

  static boolean isExternal(ComposeKey declared) {
    return declared.get("external").isTrue();
  }

  Map<String, String> labels(Map<String, String> own) {
    var labels = new TreeMap<>(own);
    labels.put(ConvertedStack.STACK_LABEL, stack());
    return labels;
  }

  /// The words of a text in lower case, joined by dashes. Images and volumes may have such names.
  static String slug(String text, String otherwise) {
    var slug = LetterCase.lower(text).replaceAll("[^a-z0-9]+", "-").replaceAll("^-|-$", "");
    return slug.isEmpty() ? otherwise : slug;
  }
}
