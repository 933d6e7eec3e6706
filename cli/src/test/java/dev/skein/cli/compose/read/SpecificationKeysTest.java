package dev.skein.cli.compose.read;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.compose.model.Diagnostics;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The reader knows exactly the keys that `compose-keys.txt` lists.
class SpecificationKeysTest {
  private static final Map<String, String> PARENTS =
      Map.of(
          "file", "",
          "service", "services.*.",
          "job", "jobs.*.",
          "step", "services.*.pre_start.*.");

  private static List<String> specified() throws IOException {
    var keys = new ArrayList<String>();
    for (var line : Files.readAllLines(Path.of("src/test/resources/compose-keys.txt"))) {
      if (line.startsWith("#")) {
        continue;
      }
      var columns = line.split("\\|", -1);
      var parent = columns[1].isBlank() ? "" : columns[1].strip() + ".";
      for (var place : columns[0].strip().split(" ", -1)) {
        for (var key : columns[2].strip().split(" ", -1)) {
          keys.add(PARENTS.get(place) + parent + key);
        }
      }
    }
    return keys;
  }

  /// A file in which only this key is written.
  private static String file(List<String> path, SchemaType type) {
    if (path.isEmpty()) {
      return "null";
    }
    var name = path.getFirst().replace("*", "a");
    var inner = file(path.subList(1, path.size()), type.child(name));
    return type.kind() == SchemaType.Kind.LIST
        ? "[" + inner + "]"
        : "{" + name + ": " + inner + "}";
  }

  @Test
  void theSchemaHasTheKeysOfTheSpecification() throws IOException {
    assertThat(SchemaKeys.all()).containsExactlyInAnyOrderElementsOf(specified());
  }

  @Test
  void noneIsReportedAsUnknown(@TempDir Path directory) throws IOException {
    for (var key : specified()) {
      var yaml = file(List.of(key.split("\\.", -1)), ComposeSchema.FILE);
      Files.writeString(directory.resolve("compose.yaml"), yaml);
      var problems = new Diagnostics();
      var _ = ComposeFiles.load(ComposeOptions.in(directory, Map.of()), problems);
      assertThat(problems.errors()).as(yaml).noneMatch(error -> error.contains("unknown key"));
    }
  }
}
