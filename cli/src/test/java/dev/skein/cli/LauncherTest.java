package dev.skein.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs the launcher in a copy of a checkout whose Java is a script that prints its arguments.
@Timeout(180)
class LauncherTest {
  static final Path REPOSITORY = repository();

  @TempDir Path directory;
  private Path checkout;
  private Path jdk;

  private static Path repository() {
    Path module = Path.of("").toAbsolutePath();
    return Files.exists(module.resolve("skein")) ? module : module.resolveSibling("");
  }

  @BeforeEach
  void copy() throws IOException {
    checkout = directory.resolve("check out");
    Path launch = Files.createDirectories(checkout.resolve("cli/src/main/launch"));
    Files.copy(REPOSITORY.resolve("skein"), checkout.resolve("skein"));
    assertThat(checkout.resolve("skein").toFile().setExecutable(true)).isTrue();
    for (String script : List.of("find-jdk.sh", "jvm-flags.sh", "build.sh", "maven.sh", "run.sh")) {
      Files.copy(REPOSITORY.resolve("cli/src/main/launch/" + script), launch.resolve(script));
    }
    Files.writeString(checkout.resolve("pom.xml"), "");
    Files.writeString(checkout.resolve("cli/pom.xml"), "");
    Files.createDirectories(checkout.resolve("dashboard/target"));
    Files.writeString(checkout.resolve("dashboard/package-lock.json"), "");
    jdk = Files.createDirectories(directory.resolve("jdk"));
    Files.createDirectories(jdk.resolve("bin"));
    Files.writeString(jdk.resolve("release"), "JAVA_VERSION=\"25.0.3\"\n");
    script(jdk.resolve("bin/java"), "echo \"java $*\"");
    script(jdk.resolve("bin/javac"), "true");
    Path target = Files.createDirectories(checkout.resolve("cli/target"));
    Files.createFile(
        Files.createDirectories(checkout.resolve("chaos-tests/target")).resolve("skein-chaos.jar"));
    Files.createDirectories(target.resolve("lib"));
    for (String jar : List.of("skein-cli.jar", "lib/gson-1.jar")) {
      Files.createFile(target.resolve(jar));
    }
    Files.writeString(
        target.resolve("launch.sh"),
        "client_cache=\ndaemon_cache=\nbuilt_with='" + jdk + "/bin/java'\n");
  }

  private static void script(Path file, String body) throws IOException {
    Files.writeString(file, "#!/bin/sh\n" + body + "\n");
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  private record Result(int code, String output) {}

  private Result run(Path program, Map<String, String> environment, String... words)
      throws Exception {
    List<String> command = new ArrayList<>(List.of(program.toString()));
    command.addAll(List.of(words));
    ProcessBuilder builder = new ProcessBuilder(command).directory(directory.toFile());
    builder.redirectErrorStream(true);
    builder.environment().keySet().removeAll(List.of("SKEIN_JAVA_HOME", "SKEIN_NO_BUILD"));
    builder.environment().putAll(environment);
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    return new Result(process.exitValue(), output);
  }

  @Test
  void theScriptsAreValidShell() throws Exception {
    for (String script :
        List.of(
            "skein",
            "cli/src/main/launch/find-jdk.sh",
            "cli/src/main/launch/jvm-flags.sh",
            "cli/src/main/launch/train-daemon.sh",
            "cli/src/main/launch/prepare.sh")) {
      Result result =
          run(Path.of("/bin/sh"), Map.of(), "-n", REPOSITORY.resolve(script).toString());
      assertThat(result).isEqualTo(new Result(0, ""));
    }
  }

  @Test
  void aClientCommandRunsWithOnlyTheClientsJars() throws Exception {
    Result result = run(checkout.resolve("skein"), Map.of(), "node", "ls");
    assertThat(result.code()).isZero();
    assertThat(result.output())
        .contains("-XX:+UseSerialGC")
        .contains(
            "-cp "
                + checkout
                + "/cli/target/skein-cli.jar:"
                + checkout
                + "/cli/target/lib/gson-1.jar")
        .doesNotContain("lib/*")
        .endsWith("dev.skein.cli.Main node ls\n");
  }

  @Test
  void theDaemonRunsWithAllJarsAndItsOwnSettings() throws Exception {
    Result result = run(checkout.resolve("skein"), Map.of(), "-H", "unix:///x", "daemon", "--x");
    assertThat(result.output())
        .contains(
            "-XX:+ExitOnOutOfMemoryError",
            "--enable-native-access=ALL-UNNAMED",
            "-Djdk.serialFilter=")
        .contains("/cli/target/lib/*", "-Djava.library.path=" + checkout + "/cli/target/native")
        .endsWith("dev.skein.cli.Main -H unix:///x daemon --x\n");
    assertThat(run(checkout.resolve("skein"), Map.of(), "whoami").output()).contains("-Xmx48m");
  }

  @Test
  void aProjectIsReadAsUtf8WithoutALocale() throws Exception {
    script(jdk.resolve("bin/java"), "echo \"$LC_ALL $LC_CTYPE\"");
    var none = Map.of("LC_ALL", "", "LC_CTYPE", "", "LANG", "");
    assertThat(run(checkout.resolve("skein"), none, "stack", "config").output())
        .isEqualTo(" C.UTF-8\n");
    assertThat(run(checkout.resolve("skein"), Map.of("LC_ALL", "C"), "stack", "config").output())
        .isEqualTo("C.UTF-8 C.UTF-8\n");
  }

  @Test
  void onlyChaosCommandsHaveTheirJar() throws Exception {
    assertThat(run(checkout.resolve("skein"), Map.of(), "chaos", "list").output())
        .endsWith("/chaos-tests/target/skein-chaos.jar dev.skein.cli.Main chaos list\n");
    assertThat(run(checkout.resolve("skein"), Map.of(), "daemon").output())
        .doesNotContain("skein-chaos.jar");
  }

  @Test
  void itWorksThroughChainsOfSymbolicLinks() throws Exception {
    Path link = Files.createSymbolicLink(directory.resolve("one"), Path.of("check out/skein"));
    Path second = Files.createSymbolicLink(directory.resolve("two"), link);
    assertThat(run(second, Map.of(), "version").output()).endsWith("dev.skein.cli.Main version\n");
  }

  @Test
  void aNewerSourceIsBuiltFirst() throws Exception {
    Path tools = Files.createDirectories(directory.resolve("tools"));
    script(
        tools.resolve("mvn"),
        "echo \"mvn $*\"; echo '[INFO] Building skein-cli 1 [9/12]'; touch cli/target/launch.sh");
    Map<String, String> path =
        Map.of("PATH", tools + ":" + System.getenv("PATH"), "SKEIN_JAVA_HOME", jdk.toString());
    assertThat(run(checkout.resolve("skein"), path, "version").output()).doesNotContain("building");
    Path source = Files.writeString(checkout.resolve("cli/src/main/New.java"), "");
    Files.setLastModifiedTime(
        source, java.nio.file.attribute.FileTime.fromMillis(System.currentTimeMillis() + 5_000));
    assertThat(run(checkout.resolve("skein"), path, "version").output())
        .contains("skein: building")
        .contains(" s  cli [9/12]");
    assertThat(checkout.resolve("cli/target/build.log")).content().contains("-Dskein.unchecked");
    assertThat(
            run(
                    checkout.resolve("skein"),
                    Map.of("PATH", path.getOrDefault("PATH", ""), "SKEIN_NO_BUILD", "1"),
                    "version")
                .output())
        .doesNotContain("building");
  }

  @Test
  void aBuildWithoutNpmSaysWhatToInstallAndIsRepeatedWithIt() throws Exception {
    Path tools = Files.createDirectories(directory.resolve("tools"));
    for (String name :
        List.of(
            "cat",
            "date",
            "dirname",
            "find",
            "mkdir",
            "readlink",
            "rm",
            "sed",
            "tee",
            "touch",
            "grep",
            "id",
            "stat",
            "uname")) {
      Files.createSymbolicLink(tools.resolve(name), Path.of("/usr/bin", name));
    }
    Files.copy(REPOSITORY.resolve("dashboard/build"), checkout.resolve("dashboard/build"));
    script(tools.resolve("mvn"), "/bin/sh dashboard/build && touch cli/target/launch.sh");
    Map<String, String> path = Map.of("PATH", tools.toString(), "SKEIN_JAVA_HOME", jdk.toString());
    Files.setLastModifiedTime(checkout.resolve("cli/target/launch.sh"), FileTime.fromMillis(0));
    assertThat(run(checkout.resolve("skein"), path, "version").output())
        .contains("the dashboard was left out", "Install Node.js 26")
        .endsWith("Main version\n");
    assertThat(run(checkout.resolve("skein"), path, "version").output()).doesNotContain("building");

    script(tools.resolve("npm"), "exit 1");
    for (var version : List.of("v18.0.0", "v20.0.0")) {
      script(tools.resolve("node"), "[ $1 = --version ] && echo " + version);
      assertThat(run(checkout.resolve("skein"), path, "version").output())
          .contains("Node.js is too old");
      assertThat(run(checkout.resolve("skein"), path, "version").output())
          .doesNotContain("building");
    }
  }

  @Test
  void aFailedBuildShowsItsErrorsAndRunsNothing() throws Exception {
    Path tools = Files.createDirectories(directory.resolve("tools"));
    script(tools.resolve("mvn"), "echo '[INFO] noise'; echo '[ERROR] New.java: broken'; exit 1");
    Files.delete(checkout.resolve("cli/target/skein-cli.jar"));
    Map<String, String> path =
        Map.of("PATH", tools + ":" + System.getenv("PATH"), "SKEIN_JAVA_HOME", jdk.toString());
    Result result = run(checkout.resolve("skein"), path, "version");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.output())
        .contains("[ERROR] New.java: broken", "the build failed")
        .doesNotContain("noise", "dev.skein.cli.Main");
    assertThat(checkout.resolve("cli/target/launch.sh")).doesNotExist();
  }

  /// Hides this machine's JDKs, and returns a directory for the `PATH` whose Java is too old.
  private Path toolsWithoutJdk() throws IOException {
    Path tools = Files.createDirectories(directory.resolve("bare"));
    script(tools.resolve("java"), "echo 'openjdk version \"17.0.1\"' >&2");
    for (String tool : List.of("sh", "find", "readlink", "mkdir", "cat")) {
      Path real = Path.of("/bin", tool);
      Files.createSymbolicLink(
          tools.resolve(tool), Files.exists(real) ? real : Path.of("/usr/bin", tool));
    }
    // The candidates under fixed paths are this machine's own; the test takes them out of the copy.
    Path finder = checkout.resolve("cli/src/main/launch/find-jdk.sh");
    Files.writeString(
        finder, Files.readString(finder).replace("/usr/lib/jvm/*25* /opt/*jdk*25*", ""));
    return tools;
  }

  @Test
  void aJreRunsTheProgramButDoesNotBuildIt() throws Exception {
    Files.delete(jdk.resolve("bin/javac"));
    var jre =
        Map.of(
            "PATH", toolsWithoutJdk().toString(),
            "HOME", directory.toString(),
            "JAVA_HOME", "",
            "SKEIN_JAVA_HOME", jdk.toString(),
            "SKEIN_NO_BUILD", "1");
    assertThat(run(checkout.resolve("skein"), jre, "version").output()).startsWith("java ");

    Files.delete(checkout.resolve("cli/target/skein-cli.jar"));
    assertThat(run(checkout.resolve("skein"), jre, "version").output())
        .startsWith("skein: needs a JDK 25 and found none");
  }

  @Test
  void withoutAJdkItSaysInOneLineWhatToInstall() throws Exception {
    Path tools = toolsWithoutJdk();
    Files.delete(jdk.resolve("bin/java"));
    var bare =
        Map.of(
            "PATH",
            tools.toString(),
            "JAVA_HOME",
            "",
            "HOME",
            directory.toString(),
            "SKEIN_NO_BUILD",
            "1");
    Result result = run(checkout.resolve("skein"), bare, "version");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.output())
        .startsWith("skein: needs a JDK 25 and found none: install one")
        .contains("sdk install java 25")
        .hasLineCount(1);

    script(tools.resolve("apt-cache"), "[ \"$2\" = openjdk-25-jdk-headless ]");
    assertThat(run(checkout.resolve("skein"), bare, "version").output())
        .endsWith(": sudo apt-get install openjdk-25-jdk-headless\n");
  }
}
