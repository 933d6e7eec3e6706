package dev.skein.system.docs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The links and anchors of a Markdown file.
///
/// @param text without fenced code and comments
record Page(String text) {

  private static final Pattern NO_PROSE =
      Pattern.compile("(?ms)^ *(`{3,}|~{3,}).*?^ *\\1 *$|<!--.*?-->");
  private static final Pattern CODE = Pattern.compile("(`+)(?:[^`\n]|\n(?!\n))+\\1");

  /// What follows `[text](`, a definition's `[name]:`, or `href="` or `src="`.
  private static final Pattern LINK =
      Pattern.compile("(?m)(?:]\\(\\s*<?|^\\[[^]^\n]+]: +<?|\\b(?:href|src)=\")([^\\s)>\"]+)");

  private static final Pattern HEADING = Pattern.compile("(?m)^#{1,6} +(.+?)[ #]*$");
  private static final Pattern NAMED = Pattern.compile("<a (?:id|name)=\"([^\"]+)\"");

  static Page read(Path file) throws IOException {
    return new Page(NO_PROSE.matcher(Files.readString(file)).replaceAll(""));
  }

  /// The targets of its links and images, except those with a scheme such as `https:`.
  List<String> relativeLinks() {
    return groups(LINK, CODE.matcher(text).replaceAll("code"))
        .filter(target -> !target.matches("[a-z]+:.*"))
        .toList();
  }

  /// Its anchors, as GitHub names them: a repeated heading gets `-1`, `-2` and so on.
  Set<String> anchors() {
    var anchors = new HashSet<>(groups(NAMED, text).toList());
    for (var heading : groups(HEADING, text).toList()) {
      var name =
          heading
              .replaceAll("]\\([^)]*\\)", "")
              .toLowerCase(Locale.ROOT)
              .replaceAll("[^\\p{L}\\p{N}_ -]", "")
              .replace(' ', '-');
      var anchor = name;
      for (var repeat = 1; !anchors.add(anchor); repeat++) {
        anchor = name + "-" + repeat;
      }
    }
    return anchors;
  }

  private static Stream<String> groups(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(found -> found.group(1));
  }
}
