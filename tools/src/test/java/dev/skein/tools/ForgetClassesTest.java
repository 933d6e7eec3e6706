package dev.skein.tools;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs `tools/forget-classes` on classes that javac has written.
class ForgetClassesTest {
  private static final Map<String, String> CLASSES =
      Map.of(
          "Base", "{ static final int MAX = 1; void run() {} }",
          "Sub", "extends Base {}",
          "Heir", "{ void call(Sub sub) { sub.run(); } }",
          "Inliner", "{ class Inner { int max = Base.MAX; } }",
          "Chooser",
              "{ int of(int n) { return switch (n) { case Base.MAX -> 1; default -> 0; }; } }",
          "Other", "{}");

  @TempDir Path top;
  private Path sources;

  @BeforeEach
  void build() throws Exception {
    sources = Files.createDirectories(top.resolve("m/src/main/java/dev/skein"));
    Files.createFile(top.resolve("pom.xml"));
    Files.createFile(top.resolve("m/pom.xml"));
    Files.copy(
        Path.of("forget-classes"), Files.createDirectory(top.resolve("tools")).resolve("forget"));
    Files.createDirectories(top.resolve("m/target/classes/dev/skein"));
    var words =
        new ArrayList<>(List.of("-cp", sources.toString(), "-d", top + "/m/target/classes"));
    for (var each : CLASSES.entrySet()) {
      var text = "package dev.skein; class " + each.getKey() + " " + each.getValue();
      words.add(Files.writeString(sources.resolve(each.getKey() + ".java"), text).toString());
    }
    assertThat(remaining()).isEmpty();
    assertThat(
            ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, words.toArray(String[]::new)))
        .isZero();
  }

  private String[] remaining() throws Exception {
    assertThat(new ProcessBuilder(top + "/tools/forget").inheritIO().start().waitFor()).isZero();
    return top.resolve("m/target/classes/dev/skein").toFile().list();
  }

  @Test
  void aChangeOutdatesTheUsersOfItsConstantsAndOfItsInheritedMembers() throws Exception {
    assertThat(remaining()).hasSize(7);
    Files.writeString(sources.resolve("Base.java"), "changed");
    assertThat(remaining()).containsExactly("Other.class");
  }

  @Test
  void aDeletedSourceLosesItsClassesAndAChangedPomOutdatesAll() throws Exception {
    Files.delete(sources.resolve("Inliner.java"));
    assertThat(remaining()).hasSize(5).noneMatch(name -> name.startsWith("Inliner"));
    Files.writeString(top.resolve("m/pom.xml"), "changed");
    assertThat(remaining()).isEmpty();
  }

  @Test
  void aPlainMavenBuildInBetweenOutdatesAll() throws Exception {
    var status = Files.createDirectory(top.resolve("m/target/maven-status"));
    Files.createFile(top.resolve("m/target/classes/dev/skein/copy of a deleted resource"));
    assertThat(remaining()).isEmpty();
    assertThat(status).doesNotExist();
  }

  @Test
  void aDeletedResourceLosesItsCopy() throws Exception {
    var resources = Files.createDirectories(top.resolve("m/src/main/resources/dev/skein"));
    var resource = Files.createFile(resources.resolve("a text"));
    assertThat(remaining()).hasSize(7);
    Files.copy(resource, top.resolve("m/target/classes/dev/skein/a text"));
    assertThat(remaining()).hasSize(8);
    Files.delete(resource);
    assertThat(remaining()).hasSize(7).doesNotContain("a text");
  }
}
