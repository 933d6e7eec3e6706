package dev.skein.chaos;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

/// The dependencies between modules, as ARCHITECTURE.md gives them. Only this module sees them all.
@AnalyzeClasses(
    packages = {
      "dev.skein.state",
      "dev.skein.manager",
      "dev.skein.overlay",
      "dev.skein.ingress",
      "dev.skein.worker",
      "dev.skein.api",
      "dev.skein.node",
      "dev.skein.cli"
    },
    importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {
  @ArchTest
  static final ArchRule modulesDependInOneDirection =
      layeredArchitecture()
          .consideringOnlyDependenciesInLayers()
          .layer("raft-state")
          .definedBy("dev.skein.state..")
          .layer("manager")
          .definedBy("dev.skein.manager..")
          .layer("overlay-net")
          .definedBy("dev.skein.overlay..")
          .layer("ingress-lb")
          .definedBy("dev.skein.ingress..")
          .layer("worker")
          .definedBy("dev.skein.worker..")
          .layer("docker-api")
          .definedBy("dev.skein.api..")
          .layer("node")
          .definedBy("dev.skein.node..")
          .layer("cli")
          .definedBy("dev.skein.cli..")
          .whereLayer("raft-state")
          .mayNotAccessAnyLayer()
          .whereLayer("overlay-net")
          .mayNotAccessAnyLayer()
          .whereLayer("manager")
          .mayOnlyAccessLayers("raft-state")
          .whereLayer("docker-api")
          .mayOnlyAccessLayers("raft-state")
          .whereLayer("ingress-lb")
          .mayOnlyAccessLayers("overlay-net")
          .whereLayer("worker")
          .mayOnlyAccessLayers("overlay-net", "ingress-lb")
          .whereLayer("cli")
          .mayNotBeAccessedByAnyLayer();

  @ArchTest
  static final ArchRule onlyOnePackageKnowsRatis =
      noClasses()
          .that()
          .resideOutsideOfPackage("dev.skein.state.ratis")
          .should()
          .dependOnClassesThat()
          .resideInAPackage("org.apache.ratis..");
}
