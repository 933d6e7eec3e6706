package dev.skein.cli.command.stackimport;

import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.command.stackimport.ImportPlan.Place;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.image.CommandWorkspace;
import dev.skein.host.archive.ConfinedTree;
import dev.skein.host.archive.TarUnpacker;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// The client's directory `NAME-imported`, with a stack's Compose file and the files that it ships.
/// It is private, because variables may have passwords.
record ProjectFolder(ImportHosts hosts, ImportPlan plan, ImportPlan.Stack stack) {
  private static final String FILE = "compose.yaml";
  private static final String OVERRIDE = "compose.override.yaml";

  /// No bind can have these names.
  static final List<String> FILES = List.of(FILE, OVERRIDE);

  private static final String HEAD =
      "# Written by skein stack import. Until the import is complete, put your changes into "
          + OVERRIDE
          + ".\n";

  Path directory() {
    return Path.of(stack.name() + "-imported");
  }

  /// The arguments that name the project to `stack deploy`.
  List<String> arguments() {
    var words = new ArrayList<String>();
    files().forEach(file -> words.addAll(List.of("--file", file)));
    words.add(stack.name());
    return words;
  }

  private List<String> files() {
    return FILES.stream()
        .map(directory()::resolve)
        .filter(Files::exists)
        .map(Path::toString)
        .toList();
  }

  /// Writes the directory. An earlier one with other contents is kept under another name, because
  /// the user may have changed it.
  void write(CommandContext context) throws IOException {
    try (var workspace = new CommandWorkspace()) {
      var fresh = workspace.directoryIn(Path.of("").toAbsolutePath());
      Files.writeString(fresh.resolve(FILE), HEAD + stack.yaml());
      for (var copy : copies()) {
        fetch(copy, fresh);
      }
      if (Files.exists(directory().resolve(OVERRIDE))) {
        Files.copy(
            directory().resolve(OVERRIDE),
            fresh.resolve(OVERRIDE),
            StandardCopyOption.REPLACE_EXISTING);
      }
      if (!Files.exists(directory())) {
        Files.move(fresh, directory());
      } else if (!isSame(fresh, directory())) {
        var kept = Path.of(directory() + ".before-" + context.now().getEpochSecond());
        Files.move(directory(), kept);
        Files.move(fresh, directory());
        context.warn("%s had other contents, which are now in %s".formatted(directory(), kept));
      }
    }
  }

  private List<Copy> copies() {
    return plan.copies().stream()
        .filter(it -> it.place() == Place.PROJECT && it.stack().equals(stack.name()))
        .toList();
  }

  private void fetch(Copy copy, Path into) throws IOException {
    var path = into.resolve(copy.destination());
    Files.createDirectories(path.resolveSibling(""));
    hosts
        .get(copy.host())
        .download(
            data -> {
              try (var root = PathHandle.clientsRoot()) {
                new TarUnpacker(
                        new ConfinedTree(root), path.toString(), TarUnpacker.Owner.SELF, true)
                    .copy(data, copy.isFile() ? "file" : ".");
              }
              data.transferTo(OutputStream.nullOutputStream());
            },
            "pack",
            copy.path());
  }

  private static boolean isSame(Path one, Path other) throws IOException {
    var names = names(one);
    if (!names.equals(names(other))) {
      return false;
    }
    for (var name : names) {
      var file = other.resolve(name);
      if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
          && !(Files.isRegularFile(one.resolve(name))
              && Files.mismatch(one.resolve(name), file) < 0)) {
        return false;
      }
    }
    return true;
  }

  private static List<Path> names(Path directory) throws IOException {
    try (var all = Files.walk(directory)) {
      return all.map(directory::relativize).sorted().toList();
    }
  }

  /// Reads the project as a deployment will, which needs no cluster.
  ///
  /// @return its services, or none if it has errors
  List<ServiceSpec> check(Set<String> notes, Set<String> refusals) throws IOException {
    var problems = new Diagnostics();
    var options =
        new ComposeOptions(
            Path.of("").toAbsolutePath(),
            files(),
            List.of(),
            List.of(),
            "",
            stack.name(),
            Map.of(),
            List.of(),
            false,
            Map.of());
    var project = ComposeFiles.load(options, problems);
    var specs =
        project == null || !problems.errors().isEmpty()
            ? List.<ServiceSpec>of()
            : ConvertedStack.of(project, problems).content().getServicesList().stream()
                .map(StackService::getSpec)
                .toList();
    problems.warnings().forEach(each -> notes.add(each.toString()));
    problems
        .errors()
        .forEach(each ->
            refusals.add(each + "; you can change that in " + directory().resolve(OVERRIDE)));
    return problems.errors().isEmpty() ? specs : List.of();
  }
}
