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
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Keeps checks for the feature levels up to the previous release out of the program. A statement
/// may use a level only together with a [Feature], and only newer features exist.
final class VersionCheckTest {
  /// The classes that need levels for another purpose.
  private static final Set<String> EXEMPT =
      Set.of(
          // The mechanism itself
          "FeatureLevels",
          "FeatureLevelPlanner",
          "Admission",
          "NodeRequirements",
          // The migration, and the replay of old log entries
          "Migration",
          "MigrationRoutine",
          "MigrationInterceptor",
          "ImageKind",
          // Refusals of releases that are too old or too new
          "LeaderReleaseCheck",
          "UpgradeSteps",
          "ClusterBackup");

  private static final Pattern COMMENT = Pattern.compile("(?m)^\\s*//.*$");
  private static final Pattern LEVEL =
      Pattern.compile(
          "FeatureLevels(\\.|::)(level|known|OLDEST_PEER)\\b|getFeatureLevel\\b|[fF]eature_?[lL]evel\\b");

  /// Only passes a level on, or shows it.
  private static final Pattern NO_CHECK = Pattern.compile("(?s)(?!.*\\s(<|>|<=|>=|==|!=)\\s).*");

  private static final Pattern KEPT_IN_VARIABLE =
      Pattern.compile(
          "(?s).*\\b(var|int) \\w+ =.*(FeatureLevels\\.(level|known)|getFeatureLevel).*");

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
        "var level = FeatureLevels.level(state.cluster());",
        "return session.featureLevel == FeatureLevels.OLDEST_PEER;",
        "if (Json.number(info, \"Cluster.FeatureLevel\", 0) < 7) {"
      })
  void aCheckIsFoundInEveryForm(String source) {
    assertThat(checks(source)).hasSize(1);
  }

  private static List<String> checks(String source) {
    return Stream.of(COMMENT.matcher(source).replaceAll("").split("[;{}]"))
        .filter(statement -> LEVEL.matcher(statement).find())
        .filter(statement -> !statement.contains("Feature.FEATURE_"))
        .filter(statement ->
            !NO_CHECK.matcher(statement).matches() || KEPT_IN_VARIABLE.matcher(statement).matches())
        .map(String::strip)
        .toList();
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
