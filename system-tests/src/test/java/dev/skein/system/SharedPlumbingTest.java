package dev.skein.system;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import dev.skein.common.time.RealTime;
import java.nio.channels.FileChannel;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/// Keeps one implementation each of awaiting a program, renaming atomically and syncing a file.
@AnalyzeClasses(
    packages = "dev.skein",
    importOptions = {
      ImportOption.DoNotIncludeTests.class,
      ArchitectureTest.NotTestJar.class,
      ArchitectureTest.NotGenerated.class
    })
class SharedPlumbingTest {
  /// These classes stream a process's output, or supervise the process while it runs.
  private static final String PROCESS_SUPERVISORS =
      """
      BuilderProgram CommandWorkspace Conntrack DiskSnapshot FileSystemFreeze ImportWorkspace
      LocalVolumeCopy NamespaceMount ProbeProcess ProcessExec QemuImg ResticProcess ScriptRun
      SshCommands
      """;

  /// These classes sync a channel through which they write or verify a file.
  private static final String CHANNEL_OWNERS =
      """
      BackupDirectory BackupFile BlobStore ExtractedFileWriter DiskCheck DoctorHostChecks PathHandle
      InodeTable RemovedLogData
      """;

  @ArchTest
  static void programsAreAwaitedThroughSubprocess(JavaClasses classes) {
    assertThat(users(classes, Process.class, "waitFor", "onExit"))
        .contains("Subprocess")
        .isSubsetOf(words("Subprocess " + PROCESS_SUPERVISORS));
  }

  @ArchTest
  static void filesAreRenamedThroughAtomicFile(JavaClasses classes) {
    assertThat(users(classes, StandardCopyOption.class, "ATOMIC_MOVE"))
        .containsExactly("AtomicFile");
  }

  @ArchTest
  static void filesAreSyncedThroughDurableFile(JavaClasses classes) {
    assertThat(users(classes, FileChannel.class, "force"))
        .contains("DurableFile")
        .isSubsetOf(words("DurableFile " + CHANNEL_OWNERS));
  }

  /// The build's list of forbidden calls exempts any annotation of this name.
  @ArchTest
  static final ArchRule thereIsOneRealTimeAnnotation =
      classes().that().haveSimpleName("RealTime").should().be(RealTime.class);

  /// Returns the top-level classes that use one of the members. The chaos tools are exempt, since
  /// they hold processes and files in faulty states on purpose.
  private static Set<String> users(JavaClasses classes, Class<?> owner, String... members) {
    var users = new TreeSet<String>();
    for (var type : classes) {
      for (JavaAccess<?> access : type.getAccessesFromSelf()) {
        if (access.getTargetOwner().isEquivalentTo(owner)
            && List.of(members).contains(access.getName())
            && !type.getPackageName().startsWith("dev.skein.chaos")) {
          users.add(type.getName().replaceAll(".*\\.|\\$.*", ""));
        }
      }
    }
    return users;
  }

  private static List<String> words(String text) {
    return List.of(text.strip().split("\\s+", -1));
  }
}
