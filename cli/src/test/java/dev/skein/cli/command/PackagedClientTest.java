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
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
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
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/// Runs the package's launcher with real JVMs, and counts how many it starts.
@Timeout(300)
@Tag("slow")
class PackagedClientTest {
  private static final Result NODES = new Result(0, "n1\n", "");
  private static final String SERVICE =
      "{\"ID\":\"s1\",\"Version\":{\"Index\":1},\"Spec\":{\"Mode\":{\"Replicated\":{}}}}";
  private static final String UPDATE = "POST /services/s1/update";
  private static final String SCALE = "skein service scale -d web=3";
  private static final Result SCALED = new Result(0, "web scaled to 3\n", "");

  @TempDir Path directory;
  private Path home;
  private Path place;
  private CommandLineFixture daemon;

  @BeforeEach
  void install() throws IOException {
    daemon = new CommandLineFixture().on("GET /nodes", "[{\"ID\":\"n1\"}]").on("GET /info", "{}");
    daemon.on("GET /services/", SERVICE).on(UPDATE, "{}");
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

    upgrade();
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
  void aSimpleChangeIsSentOnceAndEndsAsInItsOwnJvm() throws Exception {
    startResident();
    for (String shell : List.of("", "bash --posix */bin/", "umask 777; ")) {
      assertThat(run(0, shell + SCALE)).isEqualTo(SCALED);
    }
    assertThat(run(0, "echo input | { " + SCALE + "; cat; }").out()).endsWith("3\ninput\n");
    run(0, "for n in 1 2 3 4 5 6; do skein service scale -d w$n=$n >w$n & done; wait");
    assertThat(run(0, "cat w1 w6").out()).isEqualTo("w1 scaled to 1\nw6 scaled to 6\n");
    assertThat(count(UPDATE)).isEqualTo(10);

    daemon
        .on("DELETE /services/a", "{\"Warnings\":[\"5: 100%s \\\\c \\\\0072 é\"]}")
        .refuse("DELETE /services/b", 409, "in use")
        .refuse("DELETE /services/c", 504, "no leader");
    for (String line : List.of("service rm a", "service rm b a", "service rm a c")) {
      assertThat(run(0, "skein " + line)).isEqualTo(daemon.run(CommandLineFixture.words(line)));
    }
    assertThat(count("DELETE")).isEqualTo(10);
    assertThat(place.toFile().list()).containsExactlyInAnyOrder("calls", "pid");

    // Each command takes the context from its own environment.
    try (var other = new CommandLineFixture().on("DELETE /services/a", "{}")) {
      run(1, "skein context create other --host " + other.host());
      run(0, "SKEIN_HOST= SKEIN_CONTEXT=other skein service rm a");
      assertThat(other.requestLines()).containsOnlyOnce("DELETE /services/a");
    }
  }

  @Test
  void aChangeThatNeedsItsCallersProcessIsSentOnlyFromThere() throws Exception {
    startResident();
    String token = "SKEIN_TOKEN=skein_" + "k".repeat(25) + "_" + "5e".repeat(32);
    Files.createSymbolicLink(directory.resolve("s"), Path.of(daemon.host().substring(7)));
    for (String variable : List.of(token, "SKEIN_HOST=unix://s", "SKEIN_DEV_ROOT=dev")) {
      assertThat(run(1, variable + " " + SCALE)).isEqualTo(SCALED);
    }
    assertThat(onTerminal(1, SCALE + " api=1", "").code()).isZero();
    daemon.refuse("GET /services/s1", 500, "no progress").refuse("GET /skein/", 500, "no progress");
    assertThat(run(1, "skein service scale web=3").out()).startsWith(SCALED.out());
    assertThat(count(UPDATE)).isEqualTo(6);

    // The pipes don't replace the caller's descriptors.
    daemon.on("POST /secrets/create", "{\"ID\":\"s1\"}");
    run(1, "printf abc >key; skein secret create key /dev/fd/4 4<key");
    assertThat(daemon.body("POST")).contains("YWJj");
  }

  @Test
  void onATerminalAChangeStartsAJvmOnlyToPrompt() throws Exception {
    startResident();
    assertThat(onTerminal(0, SCALE, "").out()).isEqualTo("web scaled to 3\r\n");
    assertThat(count(UPDATE)).isOne();

    // The leader refuses the resident client and the JVM, and accepts once the user has.
    String refusal = "{\"review\":{\"Losses\":[{\"ID\":\"l1\",\"Text\":\"backups end\"}]}}";
    var attempts = new AtomicInteger();
    daemon.on(
        "DELETE /services/a",
        () -> attempts.incrementAndGet() < 3 ? Answer.json(409, refusal) : Answer.json(200, "{}"));
    Result removed = onTerminal(1, "skein service rm a", "y");
    assertThat(removed.code()).isZero();
    assertThat(removed.out()).containsOnlyOnce("backups end").containsOnlyOnce("[y/N]");
    assertThat(attempts).hasValue(3);

    Result kept = onTerminal(1, "skein stack rm --volumes shop", "n");
    assertThat(kept.out()).contains("skein volume recover", "[y/N]", "Nothing was changed.");
    assertThat(count("DELETE /skein/v1/stacks")).isZero();

    daemon
        .on("GET /nodes/n1", "{\"ID\":\"n1\",\"Version\":{\"Index\":1},\"Spec\":{}}")
        .on("POST /skein/v1/nodes/n1/preview", "{\"Warnings\":[\"tasks stop\"]}");
    Result declined = onTerminal(1, "skein node update --availability drain n1", "n");
    assertThat(declined.out()).containsOnlyOnce("tasks stop").contains("Nothing was changed.");
    assertThat(count("POST /nodes/")).isZero();

    // A second attempt would undo somebody else's update.
    daemon.refuse(UPDATE, 500, "update out of sequence");
    assertThat(onTerminal(0, "skein service rollback -d web", "").code()).isOne();
    assertThat(count(UPDATE)).isEqualTo(2);

    // Here --force replaces the tasks, and is no consent.
    daemon.on(UPDATE, () -> Answer.json(409, refusal));
    assertThat(onTerminal(1, "skein service update -d --force web", "n").out())
        .contains("backups end", "[y/N]", "Nothing was changed.");
  }

  @Test
  void afterAFallbackTheResidentClientSendsNoChange() throws Exception {
    ProcessHandle resident = startResident();
    set("wait_seconds", 5);
    var read = hold("GET /services/web", SERVICE);
    Process command = start(SCALE);
    await(() -> count("GET /services/web") == 2);
    read.complete(null);
    assertThat(finish(command)).isEqualTo(SCALED);
    await(() -> !resident.isAlive());
    assertThat(count(UPDATE)).isOne();
  }

  @ParameterizedTest
  @CsvSource({"sh,INT,-", "bash --posix,INT,-", "bash --posix,INT,''", "sh,KILL,''"})
  void noChangeIsSentAfterTheCallerHasGone(String shell, String signal, String group)
      throws Exception {
    ProcessHandle resident = startResident();
    var answers = List.of(hold("GET /services/web", SERVICE), hold("DELETE /services/a", "{}"));
    for (String line : List.of("scale -d web=3", "rm a b")) {
      int before = daemon.requestLines().size();
      Process command =
          start("exec setsid env --default-signal " + shell + " */bin/skein service " + line);
      await(() -> daemon.requestLines().size() > before);
      run(0, "kill -" + signal + " " + group + command.pid());
      assertThat(command.waitFor()).isGreaterThan(128);
    }
    answers.forEach(answer -> answer.complete(null));
    resident.destroy();
    await(() -> !resident.isAlive());
    assertThat(daemon.requestLines())
        .filteredOn(line -> !line.startsWith("GET"))
        .containsExactly("DELETE /services/a");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aChangeIsNotRepeatedIfTheResidentClientDiesOrHangs(boolean dies) throws Exception {
    ProcessHandle resident = startResident();
    set("change_seconds", dies ? 600 : 1);
    var update = hold(UPDATE, "{}");
    Process command = start(SCALE);
    await(() -> count(UPDATE) == 1);
    if (dies) {
      resident.destroyForcibly();
    }
    Result result = finish(command);
    update.complete(null);
    assertThat(result.code()).isEqualTo(124);
    assertThat(result.err()).contains("the outcome is unknown");
    assertThat(count(UPDATE)).isOne();
    await(() -> !resident.isAlive());
    run(0, "rm -rf skein-client-1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"idle", "upgrade", "signal"})
  void theResidentClientFinishesAChangeBeforeItExits(String reason) throws Exception {
    set("idle_seconds", reason.equals("idle") ? 6 : 300);
    ProcessHandle resident = startResident();
    var update = hold(UPDATE, "{}");
    Process command = start(SCALE);
    await(() -> count(UPDATE) == 1);
    if (reason.equals("upgrade")) {
      upgrade();
    } else if (reason.equals("signal")) {
      resident.destroy();
    }
    await(() -> !Files.exists(place.resolve("pid")));
    assertThat(command.waitFor(1, TimeUnit.SECONDS)).isFalse();
    update.complete(null);
    assertThat(finish(command)).isEqualTo(SCALED);
    assertThat(count(UPDATE)).isOne();
  }

  @Test
  @EnabledIfSystemProperty(named = "user.name", matches = "root")
  void asRootACallerWithOtherGroupsMountsOrLoginGetsItsOwnJvm() throws Exception {
    startResident();
    assertThat(run(1, "setpriv --groups 4711 skein node ls -q")).isEqualTo(NODES);
    assertThat(run(1, "unshare --mount skein node ls -q")).isEqualTo(NODES);
    // The audit log would name the wrong user.
    assertThat(run(1, "echo 4711 >/proc/self/loginuid && " + SCALE)).isEqualTo(SCALED);
    assertThat(count(UPDATE)).isOne();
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
    } else if (command instanceof Leaf leaf && leaf.kind() == Command.Kind.READ_ONLY) {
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

  private Result onTerminal(int jvms, String line, String typed) throws Exception {
    String input = typed.isEmpty() ? "true" : "echo " + typed;
    return run(jvms, input + " | script -qec '" + line + "' /dev/null");
  }

  private void upgrade() throws IOException {
    Path jar = home.resolve("skein-cli.jar");
    Files.move(Files.copy(jar, home.resolve("new")), jar, StandardCopyOption.ATOMIC_MOVE);
  }

  /// Delays the daemon's responses to a request until the result is completed.
  private CompletableFuture<Void> hold(String request, String json) {
    var released = new CompletableFuture<Void>().completeOnTimeout(null, 200, TimeUnit.SECONDS);
    daemon.on(request, () -> released.thenApply(_ -> Answer.json(200, json)).join());
    return released;
  }

  private long count(String request) {
    return daemon.requestLines().stream().filter(line -> line.startsWith(request)).count();
  }

  private Result finish(Process command) throws Exception {
    return new Result(
        command.waitFor(),
        Files.readString(directory.resolve("out")),
        Files.readString(directory.resolve("err")));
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
    Result result = finish(start(line));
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
    builder.environment().put("HOME", directory.toString());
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
