package dev.skein.cli.image;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.StoredImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BuildInputsTest {
  @TempDir Path context;
  @TempDir Path home;
  private Map<String, String> args = Map.of();
  private Map<String, String> contexts = Map.of();
  private List<String> platforms = List.of("linux/amd64");
  private List<StoredImage> stored = List.of();
  private String secret = "first";

  @BeforeEach
  void write() throws IOException {
    write("Dockerfile", "FROM --platform=linux/amd64 base AS one\nCOPY --from=tools:2 / /\n");
    write("src/main.go", "one");
  }

  private Path write(String name, String text) throws IOException {
    Files.createDirectories(context.resolve(name).resolveSibling(""));
    return Files.writeString(context.resolve(name), text);
  }

  private BuildInputs inputs() {
    return new BuildInputs(
        new BuildSpec(
            List.of("web"),
            context.toString(),
            context.resolve("Dockerfile").toString(),
            "",
            args,
            contexts,
            List.of(),
            Map.of("token", new BuildSpec.Secret.Given(secret)),
            List.of(),
            false));
  }

  private String digest() throws IOException {
    // At a time when all files have settled, so that the cache takes them.
    var cache =
        new UserCache(Map.of("HOME", home.toString()), Instant.parse("2999-01-01T00:00:00Z"));
    return inputs().digest(platforms, stored, cache);
  }

  @Test
  void eachInputCounts() throws IOException {
    var seen = new HashSet<>(List.of(digest()));
    var file = write("src/main.go", "other");
    assertThat(seen.add(digest())).isTrue();
    Files.setAttribute(file, "unix:mode", 0755);
    assertThat(seen.add(digest())).isTrue();
    Files.move(file, context.resolve("src/other.go"));
    assertThat(seen.add(digest())).isTrue();
    for (var target : List.of("one", "two")) {
      Files.deleteIfExists(file);
      Files.createSymbolicLink(file, Path.of(target));
      assertThat(seen.add(digest())).isTrue();
    }
    args = Map.of("A", "1");
    assertThat(seen.add(digest())).isTrue();
    platforms = List.of("linux/arm64");
    assertThat(seen.add(digest())).isTrue();
    contexts = Map.of("more", context.resolve("src").toString());
    assertThat(seen.add(digest())).isTrue();
    assertThat(inputs().bases()).containsExactly("base:latest", "tools:2");
    stored = List.of(StoredImage.newBuilder().setDigest("1").addTags("base:latest").build());
    assertThat(seen.add(digest())).isTrue();

    contexts = Map.of("more", "https://example.org/repository.git");
    assertThat(digest()).isEmpty();
  }

  @Test
  void timesSecretsAndIgnoredFilesDoNot() throws IOException {
    write(".dockerignore", "\uFEFF*.log\r\nbuild\r\n!build/kept\r\n");
    var before = digest();
    Files.setLastModifiedTime(write("src/main.go", "one"), FileTime.fromMillis(1000));
    secret = "second";
    write("debug.log", "new");
    write("build/out", "new");
    assertThat(digest()).isEqualTo(before);
    write("build/kept", "new");
    assertThat(digest()).isNotEqualTo(before);
  }

  @Test
  void aFileCountsIfSomeBuilderSeesIt() throws IOException {
    write(".containerignore", "a\nb");
    write("Dockerfile.dockerignore", "a");
    var before = digest();
    write("a", "new");
    assertThat(digest()).isEqualTo(before);
    write("b", "new");
    assertThat(digest()).isNotEqualTo(before);
  }

  @Test
  void anUnchangedFileIsNotReadAgain() throws IOException {
    var before = digest();
    try (var entries = Files.list(home.resolve(".cache/skein/images"))) {
      var entry = entries.toList().getFirst();
      Files.writeString(entry, Files.readString(entry).replace("=", "=other"));
      assertThat(digest()).isNotEqualTo(before);
      Files.write(entry, new byte[] {-1, 0, '\n'});
      assertThat(digest()).isEqualTo(before);
    }
  }

  @Test
  void aBaseMayBeNamedByArguments() throws IOException {
    write(
        "Dockerfile",
        "ARG BASE=usual\nARG TAG=\"1\"\nFROM $BASE:${TAG}\nFROM ${TOOLS:-tools}\nFROM $UNSET\n");
    assertThat(inputs().bases()).containsExactly("tools:latest", "usual:1");
    args = Map.of("BASE", "own", "TOOLS", "more");
    assertThat(inputs().bases()).containsExactly("more:latest", "own:1");
  }
}
