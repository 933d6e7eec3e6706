package dev.skein.tools.junit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/// The tests that the arguments of `tools/junit` choose.
///
/// A pattern is `Class`, `Class$Nested` or either with `#method`. The class may have the end of its
/// package before it, `*` stands for any text, and `+` separates alternatives. A leading `!` leaves
/// the matching tests out. `--fast` and `--slow` divide the tests by [#SLOW_TAGS].
public final class Selection {

  /// A test with one of these tags needs root, over five seconds, or more than a JDK.
  public static final Set<String> SLOW_TAGS = Set.of("root", "slow", "programs");

  private record Name(
      String text, Pattern outer, Pattern nested, Pattern method, boolean isWholeClass) {
    static Name parse(String text) {
      var parts = text.split("#", 2);
      var classes = parts[0].replace("/**/", "/*").replace('/', '.').split("\\$", 2);
      return new Name(
          text,
          Pattern.compile("(.*\\.)?" + regex(classes[0])),
          Pattern.compile(classes.length == 1 ? ".*" : regex(classes[1]) + "(\\$.*)?"),
          Pattern.compile(parts.length == 1 ? ".*" : regex(parts[1])),
          classes.length == 1 && parts.length == 1);
    }

    private static String regex(String glob) {
      return "(" + Pattern.quote(glob).replace("*", "\\E.*\\Q").replace("+", "\\E|\\Q") + ")";
    }

    boolean matches(String className, String methodName) {
      var classes = className.split("\\$", 2);
      return outer.matcher(classes[0]).matches()
          && nested.matcher(classes.length == 1 ? "" : classes[1]).matches()
          && method.matcher(methodName).matches();
    }
  }

  private final List<Name> included = new ArrayList<>();
  private final List<Name> excluded = new ArrayList<>();
  private final boolean onlyFast;
  private final boolean onlySlow;
  private final boolean namesClasses;

  /// @throws IllegalArgumentException if an option is unknown
  public Selection(List<String> arguments) {
    onlyFast = arguments.contains("--fast");
    onlySlow = arguments.contains("--slow");
    for (var word : arguments) {
      if (word.startsWith("!")) {
        excluded.add(Name.parse(word.substring(1)));
      } else if (!word.startsWith("-")) {
        included.add(Name.parse(word));
      } else if (!word.matches("--fast|--slow|--are-fast|--release|-D.+=.*")) {
        throw new IllegalArgumentException("unknown option " + word);
      }
    }
    namesClasses = !included.isEmpty();
    if (!namesClasses) {
      included.add(Name.parse("*"));
    }
  }

  /// Returns whether the tests are chosen for being fast, and not by their names.
  public boolean isBySpeed() {
    return onlyFast && !namesClasses;
  }

  /// Returns the names of a module's top-level classes that may have a chosen test, in order.
  /// `system-tests` includes the tests of `chaos-tests`, so that all stories have the same set-up.
  public List<String> classes(Path module) throws IOException {
    var classes = new ArrayList<>(ownClasses(module));
    if (module.endsWith("system-tests")) {
      classes.addAll(0, ownClasses(module.resolveSibling("chaos-tests")));
    }
    return classes;
  }

  private List<String> ownClasses(Path module) throws IOException {
    var root = module.resolve("src/test/java");
    if (!Files.isDirectory(root)) {
      return List.of();
    }
    try (var files = Files.walk(root)) {
      return files
          .map(file -> root.relativize(file).toString())
          .filter(file -> file.endsWith("Test.java"))
          .map(file -> file.replaceFirst("\\.java$", "").replace('/', '.'))
          .filter(this::mayChoose)
          .sorted()
          .toList();
    }
  }

  /// Returns the including patterns that name any of these top-level classes.
  List<String> patternsFor(List<String> classes) {
    return included.stream()
        .filter(name -> classes.stream().anyMatch(name.outer().asMatchPredicate()))
        .map(Name::text)
        .toList();
  }

  private boolean mayChoose(String outer) {
    return included.stream().anyMatch(name -> name.outer().matcher(outer).matches())
        && excluded.stream().noneMatch(name -> name.isWholeClass() && name.matches(outer, ""));
  }

  /// Returns whether a test is chosen. A nested class has its binary name.
  public boolean chooses(String className, String method, Set<String> tags) {
    var isFast = Collections.disjoint(tags, SLOW_TAGS);
    return !(isFast ? onlySlow : onlyFast)
        && included.stream().anyMatch(name -> name.matches(className, method))
        && excluded.stream().noneMatch(name -> name.matches(className, method));
  }
}
