package dev.skein.api;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import dev.skein.api.http.Request;

/// Each package keeps to its subject.
@AnalyzeClasses(packages = "dev.skein.api", importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {
  private static final String SERVER = "dev.skein.api.http..";
  private static final String ENDPOINTS = "dev.skein.api.endpoint..";
  private static final String JSON = "dev.skein.api.json..";

  /// After a move of their classes, the rules about these packages would check little or nothing.
  @ArchTest
  static void theRulesSeeTheirPackages(JavaClasses classes) {
    assertThat(classes.that(resideInAPackage(SERVER))).hasSizeGreaterThan(20);
    assertThat(classes.that(resideInAPackage(ENDPOINTS))).hasSizeGreaterThan(50);
    assertThat(classes.that(resideInAPackage(JSON))).hasSizeGreaterThan(5);
  }

  @ArchTest
  static final ArchRule theServerKnowsNoEndpointAndNoMessage =
      noClasses()
          .that()
          .resideInAPackage(SERVER)
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(ENDPOINTS, JSON, "dev.skein.proto..");

  @ArchTest
  static final ArchRule theEndpointsKnowNoTransport =
      noClasses()
          .that()
          .resideInAnyPackage(ENDPOINTS, JSON)
          .should()
          .dependOnClassesThat()
          .resideInAPackage("io.netty..");

  @ArchTest
  static final ArchRule theManagerIsReachedOnlyByItsControlApi =
      noClasses().should().dependOnClassesThat().resideInAPackage("dev.skein.manager..");

  @ArchTest
  static final ArchRule theEndpointsSeeOnlyWhatTheyDeclareOfARequest =
      noClasses()
          .that()
          .resideInAPackage(ENDPOINTS)
          .should()
          .dependOnClassesThat()
          .belongToAnyOf(Request.class);
}
