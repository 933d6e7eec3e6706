package dev.skein.tools.lint;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// The main code or the tests of a module that is built.
record SourceSet(Path module, boolean isTest) {

  Path root() {
    return module.resolve(isTest ? "src/test/java" : "src/main/java");
  }

  Path classes() {
    return module.resolve(isTest ? "target/test-classes" : "target/classes");
  }

  List<Path> sources() throws IOException {
    if (!Files.isDirectory(root())) {
      return List.of();
    }
    try (var files = Files.walk(root())) {
      return files.filter(file -> file.toString().endsWith(".java")).sorted().toList();
    }
  }

  /// Begins with the set's own classes, so that any of its sources can be checked alone.
  List<Path> classPath() throws IOException {
    var path = new ArrayList<>(List.of(classes(), module.resolve("target/classes")));
    for (var entry : Files.readString(module.resolve("target/run.classpath")).split(":", -1)) {
      path.add(Path.of(entry));
    }
    return path;
  }
}
