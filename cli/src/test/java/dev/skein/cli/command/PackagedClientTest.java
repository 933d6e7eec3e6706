package dev.skein.cli.command;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonParser;
import com.google.protobuf.Message;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.Main;
import dev.skein.cli.command.CommandLineFixture.Result;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.train.FakeDaemon.Answer;
import dev.skein.common.text.UserText;
import dev.skein.host.log.DaemonLogReader;
import dev.skein.template.Template;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

/// Runs the package's launcher with real JVMs, and counts how many it starts.
@Timeout(300)
@Tag("slow")
class PackagedClientTest {
  private static final Result NODES = new Result(0, "n1\n", "");

  @TempDir Path directory;
  private Path home;
  private Path place;
  private CommandLineFixture daemon;

  @BeforeEach
  void install() throws IOException {
    daemon = new CommandLineFixture().on("GET /nodes", "[{\"ID\":\"n1\"}]").on("GET /info", "{}");
    home = directory.resolve("a package");
    place = directory.resolve("skein-client-1");
    program("bin/skein", Files.readString(Path.of("../dist/skein")));
    program(
        "runtime/bin/java",
        "#!/bin/sh\ncase $* in *cli.Main*) echo >>'%s/starts' ;; esac\nexec '%s/bin/java' \"$@\""
            .formatted(directory, System.getProperty("java.home")));
    for (String script : List.of("run.sh", "jvm-flags.sh", "resident.sh")) {
      Files.copy(Path.of("src/main/launch", script), home.resolve(script));
    }
    set("wait_seconds", 120);
    Files.writeString(home.resolve("launch.sh"), "client_cache=client-1.aot");
    Manifest manifest = new Manifest();
    manifest.getMainAttributes().putValue("Manifest-Version", "1.0");
    String classPath =
        Stream.of(
                Main.class,
                JsonParser.class,
                CommandLine.class,
                Template.class,
                UserText.class,
                DaemonLogReader.class,
                ProtoJson.class,
                Message.class)
            .map(type -> type.getProtectionDomain().getCodeSource().getLocation().toString())
            .collect(Collectors.joining(" "));
    manifest.getMainAttributes().putValue("Class-Path", classPath);
    new JarOutputStream(Files.newOutputStream(home.resolve("skein-cli.jar")), manifest).close();
  }

  @AfterEach
  void uninstall() throws Exception {
    Files.delete(home.resolve("skein-cli.jar"));
    daemon.close();
    await(() -> !Files.exists(place));
  }

  @Test
  void theResidentClientAnswersOnlyWhatAJvmOfTheCallerWouldAnswerAlike() throws Exception {
    startResident();
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(place)))
        .isEqualTo("rwx------");
    daemon.on("GET /tasks/big", "{\"ID\":\"" + "é".repeat(100_000) + "\"}");
    for (String line :
        List.of(
            "",
            "node ls",
            "service create --help",
            "__complete node ''",
            "__complete nothing",
            "task inspect big",
            "node ls --format '%s $HOME * {{.ID}}.\n\n'")) {
      assertThat(run(0, "skein " + line)).isEqualTo(daemon.run(CommandLineFixture.words(line)));
    }
    assertThat(run(0, "bash --posix */bin/skein node ls -q")).isEqualTo(NODES);
    assertThat(run(0, "echo input | { skein node ls -q; cat; }").out()).isEqualTo("n1\ninput\n");
    assertThat(run(0, "{ skein task inspect big; echo $? >&2; } | :").err()).isEqualTo("0\n");

    // Writing to a file that is open for reading fails, as on a full disk.
    Result lost = new Result(1, "", "skein: cannot write the output: is the disk full?\n");
    assertThat(run(0, "skein node ls 1<out")).isEqualTo(lost);
    assertThat(run(1, "SKEIN_NO_RESIDENT=1 skein node ls 1<out")).isEqualTo(lost);

    assertThat(run(1, "SKEIN_HOST=/nowhere skein node ls").code()).isEqualTo(125);
    assertThat(run(1, "SKEIN_NO_RESIDENT=1 skein node ls -q")).isEqualTo(NODES);
    String token = "skein_" + "k".repeat(25) + "_" + "5e".repeat(32);
    assertThat(run(1, "SKEIN_TOKEN=" + token + " skein node ls -q")).isEqualTo(NODES);
    assertThat(run(1, "cp -a 'a package' other; other/bin/skein node ls -q")).isEqualTo(NODES);
    daemon.on("POST /secrets/create", "{\"ID\":\"s1\"}");
    assertThat(run(1, "printf abc | skein secret create key -").out()).isEqualTo("s1\n");
    assertThat(daemon.requestLines()).containsOnlyOnce("POST /secrets/create");
    assertThat(daemon.body("POST")).contains("YWJj");

    // An upgrade replaces the jar.
    Path jar = home.resolve("skein-cli.jar");
    Files.move(Files.copy(jar, home.resolve("new")), jar, StandardCopyOption.ATOMIC_MOVE);
    await(() -> !Files.exists(place));
  }

  @Test
  void aCommandOutlivesTheResidentClientAndTheNextOneEndsWhenIdle() throws Exception {
    ProcessHandle resident = startResident();
    daemon.on(
        "GET /nodes",
        () -> {
          resident.destroyForcibly();
          return Answer.json(200, "[{\"ID\":\"n1\"}]");
        });
    set("wait_seconds", 1);
    assertThat(run(1, "skein node ls -q")).isEqualTo(NODES);
    assertThat(run(0, "flock skein-client-1 true").code()).isZero();

    set("idle_seconds", 1);
    assertThat(run(1, "skein node ls -q")).isEqualTo(NODES);
    await(() -> !Files.exists(place));
  }

  @Test
  @EnabledIfSystemProperty(named = "user.name", matches = "root")
  void asRootACallerWithOtherGroupsOrMountsGetsItsOwnJvm() throws Exception {
    startResident();
    assertThat(run(1, "setpriv --groups 4711 skein node ls -q")).isEqualTo(NODES);
    assertThat(run(1, "unshare --mount skein node ls -q")).isEqualTo(NODES);
  }

  @Test
  @EnabledIfSystemProperty(named = "user.name", matches = "root")
  void asRootADirectoryOfAnotherUserIsNeverUsed() throws Exception {
    run(0, "mkdir skein-client-1; touch skein-client-1/theirs; chown 4711 skein-client-1");
    assertThat(run(0, "skein __resident").code()).isNotZero();
    Files.delete(place.resolve("theirs"));
    Files.delete(place);
  }

  @Test
  void readOnlyCommandsOnlyRead() {
    daemon.on("GET /", "{}");
    runReadOnly(CommandTree.root(), "");
    assertThat(daemon.requestLines())
        .hasSizeGreaterThan(20)
        .allMatch(line -> line.startsWith("GET "));
  }

  private void runReadOnly(Command command, String line) {
    if (command instanceof Group group) {
      group.entries().forEach(each -> runReadOnly(each.command().get(), line + " " + each.name()));
    } else if (command instanceof Leaf leaf && leaf.readOnly()) {
      daemon.run(CommandLineFixture.words(line + " name".repeat(leaf.argumentsMin())));
    }
  }

  @Test
  void aClosedInputIsEmpty() throws Exception {
    daemon.on("POST /secrets/create", "{\"ID\":\"s1\"}");
    var create = "SKEIN_NO_RESIDENT=1 skein secret create key - ";
    assertThat(run(1, create + "<&-")).isEqualTo(run(1, create + "</dev/null"));
  }

  @Test
  void theUnlockKeyIsNotEchoedWhenTheOutputIsRedirected() throws Exception {
    daemon
        .on("GET /info", "{\"Swarm\":{\"LocalNodeState\":\"locked\"}}")
        .on("POST /swarm/unlock", "");
    Process terminal = start("script -qefc 'skein swarm unlock >/dev/null && stty -a' /dev/null");
    try {
      await(() -> Files.readString(directory.resolve("out")).contains("Enter unlock key: "));
      terminal.getOutputStream().write("SWMKEY-1-abc\n".getBytes(UTF_8));
      terminal.getOutputStream().flush();
      assertThat(terminal.waitFor()).isZero();
    } finally {
      terminal.destroy();
    }
    assertThat(directory.resolve("out")).content().doesNotContain("SWMKEY").contains(" echo ");
    assertThat(daemon.body("POST")).contains("\"SWMKEY-1-abc\"");
  }

  private ProcessHandle startResident() throws Exception {
    assertThat(run(1, "flock lock skein node ls -q")).isEqualTo(NODES);
    Path pid = place.resolve("pid");
    await(() -> Files.exists(pid) && Files.size(pid) > 0);
    assertThat(run(0, "flock -n lock true").code()).as("the caller's lock is free").isZero();
    return ProcessHandle.of(Long.parseLong(Files.readString(pid).strip())).orElseThrow();
  }

  private Result run(int jvms, String line) throws Exception {
    Path starts = Files.writeString(directory.resolve("starts"), "");
    Result result =
        new Result(
            start(line).waitFor(),
            Files.readString(directory.resolve("out")),
            Files.readString(directory.resolve("err")));
    assertThat(Files.size(starts)).as("JVMs for %s: %s", line, result.err()).isEqualTo(jvms);
    return result;
  }

  private Process start(String line) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder("sh", "-c", line)
            .directory(directory.toFile())
            .redirectOutput(directory.resolve("out").toFile())
            .redirectError(directory.resolve("err").toFile());
    builder.environment().clear();
    builder.environment().put("PATH", home.resolve("bin") + ":" + System.getenv("PATH"));
    builder.environment().put("XDG_RUNTIME_DIR", directory.toString());
    builder.environment().put("SKEIN_HOST", daemon.host());
    return builder.start();
  }

  private void program(String name, String text) throws IOException {
    Path file = home.resolve(name);
    Files.createDirectories(file.resolveSibling(""));
    assertThat(Files.writeString(file, text).toFile().setExecutable(true)).isTrue();
  }

  private void set(String limit, int seconds) throws IOException {
    Path script = home.resolve("resident.sh");
    Files.writeString(script, Files.readString(script) + limit + "=" + seconds + "\n");
  }

  private static void await(Callable<Boolean> condition) throws Exception {
    Await.soon("the condition holds", () -> assertThat(condition.call()).isTrue());
  }
}
