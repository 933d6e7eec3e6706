package dev.skein.cli.command;

import static dev.skein.cli.command.CommandLineFixture.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.framework.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The commands and options that messages suggest. The sources are the only list of all messages.
class AdviceTest {
  private static final List<String> MODULES =
      List.of(
          "cli",
          "docker-api",
          "ingress-lb",
          "manager",
          "node",
          "overlay-net",
          "proto",
          "raft-state",
          "worker");
  private static final Pattern LITERAL = Pattern.compile("\"((?:[^\"\\\\\n]++|\\\\.)*+)\"");

  /// A command begins a text, or follows a quote, a colon or an indentation. Two such texts are no
  /// commands.
  private static final Pattern COMMAND =
      Pattern.compile("(?:^|['\"`]|: |  )skein (?!is |stream)([a-z][^'\"`,;:()\\\\]*)");

  private static final Pattern OPTION =
      Pattern.compile("(?<![\\w-])--([a-z][a-z-]*[a-z])(?![\\w-])");

  @Test
  void everySuggestedCommandExistsWithItsOptions() throws IOException {
    var commands = new ArrayList<String>();
    for (var message : messages()) {
      COMMAND.matcher(message).results().forEach(match -> commands.add(match.group(1)));
    }
    assertThat(commands).hasSizeGreaterThan(100).filteredOn(line -> !exists(line)).isEmpty();
  }

  private static boolean exists(String line) {
    var words = new ArrayList<>(List.of(line.split(" -- ", 2)[0].strip().split(" +")));
    Command command = CommandTree.root();
    if (words.getFirst().equals("chaos")) {
      // Its commands are in another module.
      return true;
    }
    while (command instanceof Command.Group group) {
      if (words.isEmpty() || !words.getFirst().matches("[a-z][a-z-]*")) {
        // The message fills in the rest.
        return true;
      }
      var entry = Program.find(group, words.removeFirst());
      if (entry == null) {
        return false;
      }
      command = entry.command().get();
    }
    return options(command).containsAll(optionsIn(String.join(" ", words)));
  }

  private static List<String> optionsIn(String text) {
    return OPTION.matcher(text).results().map(match -> match.group(1)).toList();
  }

  private static Set<String> options(Command command) {
    var names = new HashSet<>(Set.of("help"));
    switch (command) {
      case Command.Group group ->
          group.entries().forEach(entry -> names.addAll(options(entry.command().get())));
      case Command.Leaf leaf -> leaf.flags().forEach(flag -> names.add(flag.name()));
    }
    return names;
  }

  @Test
  void everyOptionThatAMessageTellsToUseExists() throws IOException {
    var advice = Pattern.compile("\\b(?:[Uu]se|[Gg]ive|with|by|[Ss]ee|add|or|and) (--\\S+)");
    var known = options(CommandTree.root());
    Program.GLOBAL.forEach(flag -> known.add(flag.name()));
    // An option of `docker run`, whose requests the daemon also answers.
    known.add("rm");
    var suggested = new HashSet<String>();
    for (var message : messages()) {
      advice
          .matcher(message)
          .results()
          .forEach(match -> suggested.addAll(optionsIn(match.group(1))));
    }
    assertThat(suggested)
        .hasSizeGreaterThan(20)
        .filteredOn(name -> !known.contains(name))
        .isEmpty();
  }

  /// The daemon does not know whether a spec comes from `service create` or `service update`.
  @Test
  void theDaemonNamesAListOptionOfServiceCreateOnlyWithItsFormForServiceUpdate()
      throws IOException {
    var service = (Command.Group) command(CommandTree.root(), "service");
    var ofUpdate = options(command(service, "update"));
    var rejected = options(command(service, "create"));
    rejected.removeIf(name -> ofUpdate.contains(name) || !ofUpdate.contains(name + "-add"));
    assertThat(rejected).contains("backup-include", "constraint");
    assertThat(messages(List.of("manager", "proto", "worker")))
        .filteredOn(message -> message.contains(" "))
        .filteredOn(message ->
            optionsIn(message).stream()
                .anyMatch(
                    name -> rejected.contains(name) && !message.contains("--" + name + "-add")))
        .isEmpty();
  }

  private static Command command(Command.Group group, String name) {
    return Objects.requireNonNull(Program.find(group, name)).command().get();
  }

  private static List<String> messages() throws IOException {
    return messages(MODULES);
  }

  private static List<String> messages(List<String> modules) throws IOException {
    var messages = new ArrayList<String>();
    for (var module : modules) {
      try (var files = Files.walk(Path.of("..", module, "src/main/java"))) {
        for (var file : files.filter(Files::isRegularFile).toList()) {
          var source =
              Files.readString(file).replaceAll("(?m)^ *//.*", "").replaceAll("\"\\s*\\+ \"", "");
          LITERAL.matcher(source).results().forEach(match -> messages.add(match.group(1)));
        }
      }
    }
    return messages;
  }

  @Test
  void thePrintedJoinCommandGivesADaemonOfALocalClusterAnAddressOfItsOwn(@TempDir Path root)
      throws IOException {
    try (var skein = new CommandLineFixture()) {
      skein
          .environment("SKEIN_DEV_ROOT", root.toString())
          .on("GET /info", "{\"Swarm\":{\"NodeID\":\"n1\"}}")
          .on("GET /nodes/n1", "{\"ManagerStatus\":{\"Addr\":\"127.77.0.1:2377\"}}")
          .on("GET /swarm", "{\"JoinTokens\":{\"Manager\":\"token\"}}")
          .on("POST /swarm/join", "");
      var printed = skein.run("swarm", "join-token", "manager").out();
      var join =
          printed
              .lines()
              .filter(line -> line.startsWith("    skein "))
              .findFirst()
              .orElseThrow()
              .replace("skein", "");
      assertThat(skein.run(words(join)).code()).isZero();
      assertThat(skein.body("POST")).contains("\"ListenAddr\":\"127.78.");

      var node = Files.createDirectory(root.resolve("w1"));
      Files.writeString(node.resolve("address"), "127.77.0.4");
      var socket =
          Files.createSymbolicLink(
              node.resolve("s"), Path.of(skein.host().substring("unix://".length())));
      skein.run(words("-H " + socket + join));
      assertThat(skein.body("POST")).contains("\"ListenAddr\":\"127.77.0.4\"");

      skein.run(words("swarm join --token token 10.0.0.1"));
      assertThat(skein.body("POST")).contains("\"ListenAddr\":\"0.0.0.0:2377\"");
    }
  }

  @Test
  void aLocalClusterWithoutContainersNamesTheCommandForOneWithThem() throws IOException {
    try (var local = new CommandLineFixture()) {
      var socket = Path.of(local.host().substring("unix://".length()));
      local
          .environment("SKEIN_DEV_ROOT", socket.getParent().toString())
          .on("POST /services/create", "{\"ID\": \"s1\"}")
          .on(
              "GET /skein/v1/services/s1/convergence",
              """
              {"Slots": [{"Problem": "no suitable node (runtime container not available on 5 nodes)"}]}
              """)
          .interruptAfter(3);
      assertThat(local.run("service", "create", "nginx").err())
          .containsOnlyOnce("sudo skein dev up --isolated");
    }
  }
}
