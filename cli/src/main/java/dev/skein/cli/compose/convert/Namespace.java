package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.Project;
import dev.skein.model.LetterCase;
import java.util.Map;
import java.util.TreeMap;

/// The names and labels that make objects part of a stack, as Docker's client writes them.
record Namespace(String stack, Project project) {
  static final String LABEL = "com.docker.stack.namespace";
  static final String IMAGE_LABEL = "com.docker.stack.image";

  /// The name in the cluster of a network, volume, secret or config.
  String name(Setting declared) {
    var name = declared.get("name").text();
    if (isExternal(declared)) {
      return name.isEmpty() ? declared.name() : name;
    }
    var usual = name.isEmpty() || name.equals(project.name() + "_" + declared.name());
    return usual ? stack + "_" + declared.name() : name;
  }

  static boolean isExternal(Setting declared) {
    return declared.get("external").isTrue();
  }

  Map<String, String> labels(Map<String, String> own) {
    var labels = new TreeMap<>(own);
    labels.put(LABEL, stack);
    return labels;
  }

  /// The words of a text in lower case, joined by dashes. Images and volumes may have such names.
  static String slug(String text, String otherwise) {
    var slug = LetterCase.lower(text).replaceAll("[^a-z0-9]+", "-").replaceAll("^-|-$", "");
    return slug.isEmpty() ? otherwise : slug;
  }
}
