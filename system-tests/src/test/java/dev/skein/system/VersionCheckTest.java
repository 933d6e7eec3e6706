package dev.skein.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Feature;
import dev.skein.system.docs.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Keeps checks for the feature levels up to the previous release out of the program. Code may
/// compare a level only with a [Feature], and only newer features exist.
final class VersionCheckTest {
  /// The classes that need fixed levels for another purpose.
  private static final Set<String> EXEMPT =
      Set.of(
          // The migration, and the replay of old log entries
          "Migration",
          "MigrationRoutine",
          "ImageKind",
          // Refusals of releases that are too old or too new
          "FeatureLevels",
          "LeaderReleaseCheck",
          "VersionSkew",
          "HttpConnection",
          "ProxySupervisor");

  private static final Pattern COMMENT = Pattern.compile("(?m)^\\s*//.*$");
  private static final Pattern USES_LEVELS = Pattern.compile("[fF]eature_?[lL]evel");

  /// A level, or a call that returns one.
  private static final String LEVEL =
      "(\\w*[lL]evel(\\((?:[^()]|\\([^()]*\\))*\\))?|known\\(\\w*\\)|Level\", \\d+\\))";

  /// A number, or a constant that is neither this program's level nor a feature.
  private static final String FIXED =
      "(?<![\\w.])(\\d+|(\\w+\\.)?(?!PROGRAM\\b|FEATURE_)[A-Z][A-Z_]+)\\b(?!\\.)";

  private static final String COMPARISON = "\\s+(<|>|<=|>=|===?|!==?)\\s+";
  private static final Pattern CHECK =
      Pattern.compile(LEVEL + COMPARISON + FIXED + "|" + FIXED + COMPARISON + "[\\w.]*" + LEVEL);

  @Test
  void everyFeatureIsNewerThanThePreviousRelease() {
    assertThat(Feature.getDescriptor().getValues())
        .filteredOn(feature -> feature.getNumber() != 0)
        .allMatch(feature -> feature.getNumber() > FeatureLevels.OLDEST_PEER);
    assertThat(FeatureLevels.PROGRAM).isEqualTo(FeatureLevels.OLDEST_PEER + 1);
  }

  @Test
  void noOtherCodeChecksALevel() throws IOException {
    var found = new TreeMap<String, List<String>>();
    for (var file : mainSources()) {
      var name = file.getFileName().toString().replaceFirst("\\.\\w+$", "");
      var checks = checks(Files.readString(file));
      if (!checks.isEmpty() && !EXEMPT.contains(name)) {
        found.put(name, checks);
      }
    }
    assertThat(found)
        .as("all code may assume the previous release's level; see docs/reference/compatibility.md")
        .isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "if (FeatureLevels.level(node) < 13) {",
        "return cluster.getFeatureLevel()\n    >= OWNERS;",
        "var level = FeatureLevels.level(state.cluster()); return level < 12;",
        "return 9 <= FeatureLevels.level(state.cluster());",
        "return session.featureLevel == FeatureLevels.OLDEST_PEER;",
        "if (Json.number(info, \"Cluster.FeatureLevel\", 0) < 7) {"
      })
  void aCheckIsFoundInEveryForm(String source) {
    assertThat(checks(source)).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "if (FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS.getNumber()) {",
        "return cluster.getFeatureLevel() > FeatureLevels.PROGRAM;",
        "return FeatureLevels.level(node) < level;"
      })
  void aComparisonWithANewOrAVariableLevelIsAllowed(String source) {
    assertThat(checks(source)).isEmpty();
  }

  private static List<String> checks(String source) {
    var code = COMMENT.matcher(source).replaceAll("");
    return USES_LEVELS.matcher(code).find()
        ? CHECK.matcher(code).results().map(MatchResult::group).toList()
        : List.of();
  }

  private static List<Path> mainSources() throws IOException {
    try (var modules = Files.list(Checkout.root())) {
      var sources = new ArrayList<Path>();
      for (var main : modules.map(it -> it.resolve("src/main")).filter(Files::exists).toList()) {
        try (var files = Files.walk(main)) {
          files.filter(file -> file.toString().matches(".*\\.(java|tsx?)")).forEach(sources::add);
        }
      }
      assertThat(sources).hasSizeGreaterThan(1_000);
      return sources;
    }
  }
}
