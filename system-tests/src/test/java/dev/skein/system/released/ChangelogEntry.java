package dev.skein.system.released;

import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The names that one release's entry in the changelog has in backticks.
///
/// @param spans the text of each code span
record ChangelogEntry(List<String> spans) {
  private static final Pattern SPAN = Pattern.compile("`([^`]+)`");

  /// The forms of the entries in the interface lists; the first match applies. An entry has a
  /// `name`, and may have a `value` and an `owner`, which is its command or message.
  private static final List<Pattern> FORMS =
      Stream.of(
              "(?<owner>skein[\\w -]*?) (?<name>--?[\\w-]+)(=(?<value>.*)|: .*)",
              "skein (?<name>[\\w -]+)([,:] .*)?",
              "skein [\\w -]+ (?<name>\\S+)",
              "exit code (?<name>\\d+): .*",
              "[A-Z]+ (?<name>/.*)",
              "(field|enum) \\S+\\.(?<name>\\w+) = .*",
              "/\\S+\\.(?<name>[\\w-]+)(\\[])*: .*",
              "(?<owner>\\w+)\\.(?<name>[\\w-]+)( = \\[?\"(?<value>.*)\"]?|[: ].*)",
              "(?<name>[\\w/]+).*")
          .map(Pattern::compile)
          .toList();

  /// The first entry of a changelog, which describes the release in progress.
  static ChangelogEntry top(String changelog) {
    var entry = changelog.split("(?m)^## ", 3)[1].replaceAll("(?s)```.*?```", "");
    return new ChangelogEntry(
        SPAN.matcher(entry)
            .results()
            .map(span -> span.group(1).replaceAll("\\s+", " ").replaceAll("\\{\\w+", "{name"))
            .toList());
  }

  /// The recorded entries that this build lacks and the changelog does not name.
  List<String> unannounced(List<String> recorded, Collection<String> today) {
    var kept = Set.copyOf(today);
    return recorded.stream()
        .filter(entry -> !kept.contains(entry) && !announces(parse(entry), kept))
        .toList();
  }

  private boolean announces(MatchResult entry, Set<String> today) {
    if (names(entry.group("name")) || names(group(entry, "value"))) {
      return true;
    }
    // A changelog mentions commands for many reasons, so that covers only a removed one's flags.
    var owner = group(entry, "owner");
    var member = Pattern.compile(Pattern.quote(owner) + "[ ,.]");
    return names(owner.replaceFirst("^skein ", ""))
        && today.stream().noneMatch(it -> member.matcher(it).lookingAt());
  }

  /// A name that ends with `_` is the prefix of several variables.
  private boolean names(String name) {
    var end = name.endsWith("_") ? "" : "(?![\\w/-])";
    var word = Pattern.compile("(?<![\\w/-])" + Pattern.quote(name) + end);
    return !name.isEmpty() && spans.stream().anyMatch(word.asPredicate());
  }

  private static MatchResult parse(String entry) {
    for (var form : FORMS) {
      var match = form.matcher(entry);
      if (match.matches()) {
        return match;
      }
    }
    throw new IllegalArgumentException("not an entry of an interface list: " + entry);
  }

  /// Empty if the entry has no such part.
  private static String group(MatchResult entry, String name) {
    return entry.namedGroups().containsKey(name) && entry.start(name) >= 0 ? entry.group(name) : "";
  }
}
