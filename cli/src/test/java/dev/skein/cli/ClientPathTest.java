package dev.skein.cli;

import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.Message;
import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.ExitCode;
import dev.skein.common.text.UserText;
import dev.skein.manager.plan.schedule.Constraint;
import dev.skein.manager.plan.schedule.ConstraintException;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.state.seal.BoringSsl;
import dev.skein.template.Template;
import java.io.File;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import picocli.CommandLine;

/// What makes the client start fast: it knows nothing of the daemon's libraries.
class ClientPathTest {
  /// The packages that start or run daemons. All others belong to the client.
  private static final String[] DAEMON_PACKAGES = {"dev.skein.cli.daemon..", "dev.skein.cli.dev.."};

  /// The commands for stacks and images start with all jars, and may use these classes of the
  /// daemon.
  private static final DescribedPredicate<JavaClass> SHARED_WITH_DAEMON =
      belongToAnyOf(
          OfflineSpecCheck.class, BoringSsl.class, Constraint.class, ConstraintException.class);

  private static final Set<String> PATH_METHODS =
      Set.of("at", "text", "texts", "pairs", "number", "flag", "array", "object", "make", "set");

  /// This list only shrinks.
  private static final String PATH_USERS =
      """
      ApiException Arguments AuditCommand ClusterBackupFlags CommandContext CompletionCommand
      ConfigCommands ContainerOptionTypes DevDemo EngineClient EventsCommand ExecCommand HealthFlags
      ImageCommands ImagePinning InfoCommand Json ListOptionEditor MountOption NetworkCommands
      NetworkCreateCommand NetworkDoctorCommand NetworkFlags NodeCommands NodeInspectCommand
      NodeListCommand NodeLookup NodeRoleCommands OptionType PlacementOptionTypes PortFlags
      PrettyFields ProcessServiceSpec RebalanceCommands RegistryLoginStore RequestTarget
      ScheduleFlags SecretAndConfigFlags SecurityOptionTypes ServiceAutoscaleCommand ServiceCommands
      ServiceCreateCommand ServiceExplainCommand ServiceInspectCommand ServiceListCommand
      ServiceLogsCommand ServiceOption ServicePsCommand ServiceRollbackCommands ServiceScaleCommand
      ServiceSpecEdit ServiceUpdateCommand SpecPart SwarmBackupCommands SwarmCaCommand SwarmCommands
      SwarmUnlockCommands TaskCells TaskListing TemplateRuntime UnknownOutcomeException
      VersionCommand VmFlags VmOptionTypes VolumeCommands
      """;

  /// These read Docker's daemon, whose answers have fields that no message describes.
  private static final String DOCKERS_READERS =
      "ComposeContainers ContainerImages ContainerKeysReader DataLayout SourceStack SourceSurvey"
          + " SwarmServices ";

  /// These read an exported Compose file, which no message describes either.
  private static final String COMPOSE_READERS = "JobFields StepFields";

  private static JavaClasses client() {
    // By path, because the tests of these packages may use whatever they like.
    JavaClasses all = new ClassFileImporter().importPath(Path.of(location(Main.class)));
    return all.that(resideOutsideOfPackages(DAEMON_PACKAGES).and(not(belongToAnyOf(Main.class))));
  }

  @Test
  void theClientKnowsNoneOfTheDaemonsLibraries() {
    JavaClasses client = client();
    assertThat(client).hasSizeGreaterThan(300);
    noClasses()
        .that()
        .resideOutsideOfPackages(
            "dev.skein.cli.compose..", "dev.skein.cli.image..", "dev.skein.cli.vm..")
        .should()
        .dependOnClassesThat(SHARED_WITH_DAEMON)
        .check(client);
    noClasses()
        .should()
        .dependOnClassesThat(
            resideInAnyPackage(
                    "io.grpc..",
                    "io.netty..",
                    "org.slf4j..",
                    "java.util.logging..",
                    "java.net.http..",
                    "dev.skein.api.http..",
                    "dev.skein.api.endpoint..",
                    "dev.skein.manager..",
                    "dev.skein.worker..",
                    "dev.skein.state..",
                    "dev.skein.node..")
                .or(resideInAnyPackage(DAEMON_PACKAGES))
                .and(not(SHARED_WITH_DAEMON)))
        .orShould()
        .dependOnClassesThat()
        .haveFullyQualifiedName("com.google.gson.Gson")
        .check(client);
  }

  /// New code calls the API through [TypedClient]. Take a class off the list when it does.
  @Test
  void onlyTheListedClassesUseJsonPaths() {
    Set<String> users = new TreeSet<>();
    for (JavaClass type : new ClassFileImporter().importPath(Path.of(location(Main.class)))) {
      for (JavaAccess<?> access : type.getAccessesFromSelf()) {
        if (access.getTargetOwner().isEquivalentTo(Json.class)
            && PATH_METHODS.contains(access.getName())) {
          users.add(type.getName().replaceAll(".*\\.|\\$.*", ""));
        }
      }
    }
    assertThat(users)
        .containsExactlyInAnyOrderElementsOf(
            (PATH_USERS + DOCKERS_READERS + COMPOSE_READERS)
                .lines()
                .flatMap(line -> Stream.of(line.split(" ")))
                .toList());
  }

  @Test
  @Timeout(180)
  void aListingNeedsFewLibrariesAndNeitherLoggingNorDescriptors() throws Exception {
    String classes = location(Main.class);
    String gson = location(JsonParser.class);
    String picocli = location(CommandLine.class);
    Process process =
        new ProcessBuilder(
                List.of(
                    Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                    "-Xlog:class+load",
                    "-cp",
                    String.join(
                        File.pathSeparator,
                        classes,
                        gson,
                        picocli,
                        location(Template.class),
                        location(UserText.class),
                        location(Message.class)),
                    "dev.skein.cli.Main",
                    "-H",
                    "unix:///nowhere/s",
                    "node",
                    "ls"))
            .redirectErrorStream(true)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    assertThat(process.exitValue()).isEqualTo(ExitCode.UNREACHABLE);
    assertThat(output)
        .contains("Cannot connect to the Skein daemon at unix:///nowhere/s. Is the daemon running?")
        .contains("dev.skein.cli.command.node.NodeListCommand ")
        .doesNotContain("java.util.logging.LogManager ")
        .doesNotContain("com.google.gson.Gson ")
        .doesNotContain("com.google.protobuf.DescriptorProtos ")
        .doesNotContain("dev.skein.cli.command.service.ServiceCreateCommand ");
  }

  private static String location(Class<?> type) {
    return type.getProtectionDomain().getCodeSource().getLocation().getPath();
  }
}
