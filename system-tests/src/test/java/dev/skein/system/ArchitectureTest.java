package dev.skein.system;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.core.importer.Location;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/// The dependencies between modules and packages, as ARCHITECTURE.md gives them. Only this module
/// sees them all.
@AnalyzeClasses(
    packages = "dev.skein",
    importOptions = {
      ImportOption.DoNotIncludeTests.class,
      ArchitectureTest.NotTestJar.class,
      ArchitectureTest.NotGenerated.class
    })
class ArchitectureTest {
  /// What a module may use, by the word after `dev.skein`.
  private static final Map<String, Set<String>> USES =
      Map.ofEntries(
          Map.entry("common", Set.of()),
          Map.entry("model", Set.of()),
          Map.entry("template", Set.of()),
          Map.entry("metrics", Set.of()),
          Map.entry("host", Set.of()),
          Map.entry("state", Set.of("metrics")),
          Map.entry("overlay", Set.of("host")),
          Map.entry("ingress", Set.of("host", "metrics")),
          Map.entry("manager", Set.of("host", "state", "metrics", "template")),
          Map.entry("api", Set.of("state", "metrics", "host")),
          Map.entry("worker", Set.of("overlay", "ingress", "host", "metrics", "template")));

  /// These modules combine the others, and Maven refuses a circle among them.
  private static final Set<String> COMBINING = Set.of("node", "cli", "chaos");

  private static final Set<String> FEATURES =
      Set.of(
          "service", "stack", "volume", "route", "image", "vm", "access", "capacity", "dashboard");

  /// A rule about a package that was moved, or that is not on the class path, would check nothing.
  @ArchTest
  static void theRulesSeeEveryModule(JavaClasses classes) {
    assertThat(classes).hasSizeGreaterThan(2_000);
    assertThat(classes.stream().map(type -> type.getPackageName().split("\\.", -1)[2]).distinct())
        .containsExactlyInAnyOrderElementsOf(
            Stream.concat(USES.keySet().stream(), COMBINING.stream()).toList());
  }

  @ArchTest
  static void modulesDependInOneDirection(JavaClasses classes) {
    USES.forEach((module, allowed) ->
        noClasses()
            .that()
            .resideInAPackage("dev.skein." + module + "..")
            .should()
            .dependOnClassesThat(
                DescribedPredicate.describe(
                    "belong to other modules than " + allowed,
                    type -> isForeign(type.getPackageName(), module, allowed)))
            .check(classes));
  }

  @ArchTest
  static final ArchRule theCommonPartsKnowNoModel =
      noClasses()
          .that()
          .resideInAPackage("dev.skein.common..")
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage("dev.skein.model..", "dev.skein.proto..");

  @ArchTest
  static final ArchRule packagesFormNoCircle =
      slices().matching("dev.skein.(**)").should().beFreeOfCycles();

  @ArchTest
  static void simpleNamesAreUniqueInEachModule(JavaClasses classes) {
    assertThat(
            classes.stream()
                .filter(type -> type.isTopLevelClass() && !type.getName().endsWith("package-info"))
                .map(
                    type -> type.getPackageName().split("\\.", -1)[2] + " " + type.getSimpleName()))
        .doesNotHaveDuplicates();
  }

  @ArchTest
  static void theSchedulerKnowsOnlyTheStateOfFeatures(JavaClasses classes) {
    var scheduler = resideInAPackage("dev.skein.manager.plan.schedule..");
    var features =
        FEATURES.stream().map(noun -> "dev.skein.manager." + noun + "..").toArray(String[]::new);
    assertThat(classes.that(scheduler)).hasSizeGreaterThan(20);
    for (var feature : features) {
      assertThat(classes.that(resideInAPackage(feature))).as(feature).hasSizeGreaterThan(5);
    }
    noClasses()
        .that(scheduler)
        .should()
        .dependOnClassesThat(
            resideInAnyPackage(features).and(resideOutsideOfPackage("dev.skein.manager.*.state")))
        .check(classes);
  }

  @ArchTest
  static final ArchRule onlyOnePackageKnowsRatis =
      noClasses()
          .that()
          .resideOutsideOfPackage("dev.skein.state.ratis..")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("org.apache.ratis..");

  private static boolean isForeign(String name, String module, Set<String> allowed) {
    var words = name.split("\\.", -1);
    return name.startsWith("dev.skein.")
        && !Set.of("proto", "common", "model", "containerd").contains(words[2])
        && !words[2].equals(module)
        && !allowed.contains(words[2]);
  }

  static final class NotGenerated implements ImportOption {
    @Override
    public boolean includes(Location location) {
      return !location.contains("/dev/skein/proto/")
          && !location.contains("/dev/skein/containerd/");
    }
  }

  static final class NotTestJar implements ImportOption {

    @Override
    public boolean includes(Location location) {
      // The module "tools" runs the tests.
      return !location.contains("-tests.jar") && !location.contains("/dev/skein/tools/");
    }
  }
}
