package dev.skein.ingress;

import static com.tngtech.archunit.base.DescribedPredicate.greaterThan;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

@AnalyzeClasses(
    packages = "dev.skein.ingress",
    importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {
  @ArchTest
  static final ArchRule theRulesSeeTheWholeModule =
      classes().should().containNumberOfElements(greaterThan(100));

  @ArchTest
  static final ArchRule theMeshKnowsNeitherManagersNorWorkers =
      noClasses()
          .should()
          .dependOnClassesThat()
          .resideInAnyPackage(
              "dev.skein.state..",
              "dev.skein.manager..",
              "dev.skein.worker..",
              "dev.skein.api..",
              "dev.skein.node..",
              "dev.skein.cli..",
              "io.grpc..",
              "org.apache.ratis..");

  /// The proxy's class path has only the jars that `ProxyCommand.JARS` names.
  @ArchTest
  static final ArchRule theProxyHasEveryLibraryThatTheModuleUses =
      classes()
          .should()
          .onlyDependOnClassesThat()
          .resideInAnyPackage(
              "",
              "java..",
              "javax..",
              "jdk..",
              "com.sun..",
              "org.jspecify..",
              "dev.skein.(common|host|ingress|metrics|model|proto)..",
              "io.netty..",
              "com.google.(protobuf|gson)..",
              "org.slf4j..",
              "org.apache.commons.codec..",
              "org.bouncycastle.(asn1|crypto)..");
}
