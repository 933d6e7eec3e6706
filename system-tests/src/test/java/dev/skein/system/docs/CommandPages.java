package dev.skein.system.docs;

import static java.util.Comparator.comparingLong;
import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.joining;

import dev.skein.cli.command.CommandTree;
import dev.skein.cli.command.Program;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.FlagGroup;
import dev.skein.cli.framework.Help;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Turns the commands' help into the page of commands and the rows of settings.
final class CommandPages {
  private static final String OVERVIEW = "## Overview\n";
  private static final Map<String, String> SETTINGS =
      Map.of("skein daemon", "the-daemon", "skein swarm update", "the-cluster");

  /// A command that shares this many options with an earlier command only names them.
  private static final int SHARED_MIN = 5;

  private final StringBuilder text = new StringBuilder(OVERVIEW);
  private final Map<String, List<Flag>> flags = new LinkedHashMap<>();

  /// The rows in each command's table.
  private final Map<String, List<String>> tables = new LinkedHashMap<>();

  CommandPages() {
    var sections = CommandTree.sections();
    text.append('\n');
    for (var section : sections) {
      text.append("- **" + section.heading() + ":** " + links("skein", section.entries()) + "\n");
    }
    addParagraph("Global options go before the command:");
    addOptions("skein", Program.GLOBAL, List.of());
    sections.forEach(section -> section.entries().forEach(entry -> add("skein", entry)));
  }

  /// Replaces everything after the page's introduction.
  String updateCommands(String page) {
    return page.substring(0, page.indexOf(OVERVIEW)) + text;
  }

  List<List<String>> settings() {
    var rows = new ArrayList<List<String>>();
    requireNonNull(flags.get("skein daemon")).forEach(flag -> rows.add(setting("", flag)));
    for (var flag : requireNonNull(flags.get("skein swarm update"))) {
      // An update has no defaults, so they come from the same option of `swarm init`.
      var initial =
          requireNonNull(flags.get("skein swarm init")).stream()
              .filter(other -> other.name().equals(flag.name()));
      rows.add(setting("--", initial.findFirst().orElse(flag)));
    }
    return rows;
  }

  private void add(String parent, Command.Entry entry) {
    var name = parent + " " + entry.name();
    addParagraph((parent.equals("skein") ? "## " : "### ") + name);
    switch (entry.command().get()) {
      case Command.Group group -> {
        addParagraph(escape(group.description()));
        addParagraph(links(name, group.entries()));
        group.entries().forEach(inner -> add(name, inner));
      }
      case Command.Leaf leaf -> {
        var aliases = entry.aliases().stream().map(alias -> ", or `" + alias + "`");
        addParagraph("`" + (name + " " + leaf.usage()).strip() + "`" + aliases.collect(joining()));
        addParagraph(escape(leaf.description()));
        flags.put(name, leaf.flags());
        if (SETTINGS.containsKey(name)) {
          addParagraph("[Settings](settings.md#" + SETTINGS.get(name) + ") lists the options.");
        } else {
          addOptions(name, leaf.flags(), leaf.flagGroups());
        }
      }
    }
  }

  private void addOptions(String name, List<Flag> options, List<FlagGroup> groups) {
    var rows = new ArrayList<>(options.stream().map(CommandPages::option).toList());
    var closest =
        tables.entrySet().stream()
            .max(comparingLong(table -> rows.stream().filter(table.getValue()::contains).count()))
            .orElse(Map.entry("", List.of()));
    var shared =
        options.stream().filter(flag -> closest.getValue().contains(option(flag))).toList();
    if (shared.size() >= SHARED_MIN) {
      var names = shared.stream().map(flag -> "`--" + flag.name() + "`").collect(joining(", "));
      addParagraph(
          "Options shared with " + link(closest.getKey(), closest.getKey()) + ": " + names + ".");
      rows.removeAll(closest.getValue());
    }
    if (!rows.isEmpty()) {
      tables.put(name, List.copyOf(rows));
    }
    for (var group : groups) {
      var grouped =
          group.select(options).stream().map(CommandPages::option).filter(rows::contains).toList();
      addTable(group.heading(), grouped);
      rows.removeAll(grouped);
    }
    addTable("Option", rows);
  }

  private void addTable(String heading, List<String> rows) {
    if (!rows.isEmpty()) {
      addParagraph("| " + heading + " | Meaning |\n|---|---|\n" + String.join("\n", rows));
    }
  }

  private void addParagraph(String paragraph) {
    text.append('\n').append(paragraph).append('\n');
  }

  private static String option(Flag flag) {
    var label = (flag.label() + " " + value(flag)).strip();
    return TableRows.line(List.of("`" + label + "`", escape(Help.description(flag))));
  }

  private static List<String> setting(String prefix, Flag flag) {
    return List.of(
        "`" + prefix + flag.name() + "`",
        flag.isSwitch() ? "switch" : value(flag),
        escape(Help.description(flag)));
  }

  private static String value(Flag flag) {
    return flag.type() + (flag.repeatable() ? "..." : "");
  }

  private static String links(String parent, List<Command.Entry> entries) {
    return entries.stream()
        .map(entry -> link(entry.name(), parent + " " + entry.name()))
        .collect(joining(", "));
  }

  private static String link(String label, String command) {
    return "[" + label + "](#" + command.replace(' ', '-') + ")";
  }

  /// Keeps Markdown from reading plain text as tags, emphasis or formulas.
  private static String escape(String plain) {
    return plain.replaceAll("[\\\\<*$~]", "\\\\$0");
  }
}
