package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// A property test on real daemons. A seed decides the order of ordinary commands, between which a
/// task writes to every kind of mount. After each command, the task must find all that
/// [ComposeModel] keeps. `-Dskein.property.seed=N` runs another sequence.
abstract class ComposeSequenceStory extends ContainerLabStory {
  private static final boolean LONG = Boolean.getBoolean("skein.release");

  /// The task writes beside tracked files, to files that were shipped, and to files of its own.
  private static final List<String> WRITTEN =
      List.of("/src/cache", "/db/shipped", "/db/own", "/app.db", "/named/rows", "/anonymous/rows");

  private enum Step {
    DEPLOY,
    EDIT,
    FRESH_CLONE,
    TOGGLE_OUTER_BIND,
    ROLLBACK,
    RESTART,
    RENAME,
    REMOVE,
    PRUNE
  }

  @TempDir Path project;
  @TempDir Path home;

  private final ComposeModel model = new ComposeModel();
  private Random random;
  private Cli user;
  private String stack;

  /// The service's name in the file, which a rollback does not change.
  private String name = "app";

  private int version;
  private int writes;
  private boolean hasOuterBind;

  static LongStream seeds() {
    var seed = Long.getLong("skein.property.seed");
    return seed != null ? LongStream.of(seed) : LongStream.rangeClosed(1, LONG ? 4 : 1);
  }

  @AfterEach
  void removeTheStack() {
    var _ = manager.run("stack", "rm", stack);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void noWrittenByteDisappearsUnlessTheCommandSaidSo(long seed) throws Exception {
    random = new Random(seed);
    stack = "seed" + seed;
    var host = "unix://" + lab.node("m1").socket();
    user = new Cli(host, home.toString(), Map.of("PATH", System.getenv("PATH")));
    git("init -q");
    write("data/db/shipped", "from the client\n");
    write("app.db", "");
    edit();
    deploy();

    var steps = new ArrayList<Step>();
    for (var round = 0; round < (LONG ? 3 : 1); round++) {
      steps.addAll(List.of(Step.values()));
    }
    Collections.shuffle(steps, random);
    for (var i = 0; i < steps.size(); i++) {
      try {
        writeInTheTask();
        take(steps.get(i));
        assertThat(read("/src /db /app.db /named /anonymous")).containsAll(model.lines(service()));
      } catch (AssertionError e) {
        throw new AssertionError("seed %d, %s: %s".formatted(seed, steps.subList(0, i + 1), e), e);
      }
    }
  }

  private void take(Step step) throws Exception {
    switch (step) {
      case DEPLOY -> deploy();
      case EDIT -> {
        edit();
        deploy();
      }
      case FRESH_CLONE -> {
        git("clean -qfdx");
        deploy();
      }
      case TOGGLE_OUTER_BIND -> {
        hasOuterBind = !hasOuterBind;
        deploy();
      }
      case ROLLBACK -> {
        if (skein("stack history --format {{.Revision}} ?", stack).lines().count() < 2) {
          deploy();
        }
        user.ok("stack", "rollback", stack);
      }
      case RESTART -> user.ok("stack", "restart", stack);
      case RENAME -> {
        name = name.equals("app") ? "next" : "app";
        deploy();
      }
      case REMOVE -> {
        user.ok("stack", "rm", stack);
        model.down();
        if (random.nextBoolean()) {
          prune("");
        }
        deploy();
      }
      case PRUNE -> {
        var service = service();
        skein("service scale ?", service + "=0");
        prune(service);
        skein("service scale ?", service + "=1");
      }
    }
  }

  /// Changes one tracked file, and replaces another by one with a new name.
  private void edit() throws Exception {
    try (var files = Files.list(Files.createDirectories(project.resolve("src")))) {
      for (var file : files.toList()) {
        Files.delete(file);
      }
    }
    write("src/main", "code " + version + "\n");
    write("src/module" + version, "module\n");
    git("add -A src");
  }

  /// Deploys a new version. Tracked files must follow the client, and an outer bind must show what
  /// was written to the inner one.
  private void deploy() throws Exception {
    var image = lab.sandbox().orElseThrow().image();
    var outer = hasOuterBind ? ", \"./data:/data:ro\"" : "";
    var text =
        """
        name: %s
        services:
          %s:
            image: %s
            command: [sleep, "100000"]
            stop_signal: SIGKILL
            restart: always
            network_mode: none
            environment: [VERSION=%d]
            volumes: [./src:/src, ./data/db:/db, ./app.db:/app.db, named:/named, /anonymous%s]
            deploy: {update_config: {monitor: 1ms}}
        volumes: {named: {}}
        """
            .formatted(stack, name, image, ++version, outer);
    var file = write("compose.yaml", text);
    user.ok("stack", "deploy", "--prune", "--accept-losses", "prune", "-c", file.toString());

    var tracked = new ArrayList<String>();
    for (var path : git("ls-files src")) {
      tracked.add("/" + path + ":" + Files.readString(project.resolve(path)).strip());
    }
    assertThat(read("/src"))
        .filteredOn(line -> !line.startsWith("/src/cache:"))
        .containsExactlyInAnyOrderElementsOf(tracked);
    if (hasOuterBind) {
      assertThat(read("/data/db"))
          .hasSameElementsAs(read("/db").stream().map(line -> "/data" + line).toList());
    }
  }

  private void prune(String service) throws Exception {
    for (var node : lab.nodes()) {
      var cli = new Cli("unix://" + node.socket());
      // A node's volumes are in use for as long as it has a container with them.
      Await.soon(node + " has no task", () -> assertThat(node.taskProcesses()).isEmpty());
      cli.ok(words("volume prune --all --force"));
    }
    model.prune(service);
  }

  private void writeInTheTask() {
    var service = service();
    var script = new StringBuilder("set -e");
    for (var path : WRITTEN) {
      if (random.nextInt(3) > 0) {
        var line = "row" + ++writes;
        script.append("; echo %s >>%s".formatted(line, path));
        model.append(service, path, line);
      }
    }
    skein("exec ? sh -c ?", service, script.toString());
  }

  /// All lines of the task's files below some paths, each with its file.
  private List<String> read(String paths) {
    var script = "find %s -type f | xargs grep -H '' /dev/null; true".formatted(paths);
    return skein("exec ? sh -c ?", service(), script).lines().toList();
  }

  /// The stack's only service.
  private String service() {
    return skein("stack services --format {{.Name}} ?", stack);
  }

  private Path write(String path, String text) throws IOException {
    Files.createDirectories(project.resolve(path).getParent());
    return Files.writeString(project.resolve(path), text);
  }

  private List<String> git(String line) throws Exception {
    return Command.run(List.of(words("git -C ? " + line, project.toString())), Map.of())
        .ok()
        .lines();
  }
}
