package dev.skein.cli.command.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.Subprocess;
import dev.skein.proto.v1.GitCommit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("programs")
class GitCheckoutTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  @TempDir Path home;
  private Path repository;
  private Path project;
  private final Map<String, String> environment = new HashMap<>();

  @BeforeEach
  void createFiles() throws IOException {
    environment.put("PATH", System.getenv("PATH"));
    environment.put("HOME", home.toString());
    environment.put("GIT_CONFIG_NOSYSTEM", "1");
    environment.put("GIT_CEILING_DIRECTORIES", home.toString());
    repository = home.resolve("repository");
    project = Files.createDirectories(repository.resolve("deploy [1]"));
    Files.writeString(project.resolve("compose.yaml"), "services: {}");
    Files.writeString(Files.createDirectory(repository.resolve("src")).resolve("app"), "1");
    Files.writeString(repository.resolve(".gitignore"), ".env\n");
  }

  private String git(String... arguments) throws Exception {
    var result =
        Subprocess.of("git", "-c", "user.name=Ada", "-c", "user.email=ada@example.com")
            .arguments(List.of(arguments))
            .clearEnv()
            .env(environment)
            .directory(repository)
            .run(LIMIT);
    assertThat(result.succeeded()).as(result.errors()).isTrue();
    return result.output().strip();
  }

  private GitCommit commitAll() throws Exception {
    git("init");
    git("add", ".");
    git("commit", "-m", "Fix the cart", "-m", "The body.");
    return GitCommit.newBuilder()
        .setId(git("rev-parse", "HEAD"))
        .setSubject("Fix the cart")
        .build();
  }

  private GitCommit read(Path directory, Path... inputs) throws InterruptedException {
    return new GitCheckout(directory, environment, LIMIT).readCommit(List.of(inputs));
  }

  @Test
  void onlyTheFilesOfTheProjectAndOfItsBuildsMakeItDirty() throws Exception {
    var commit = commitAll();
    git("config", "status.showUntrackedFiles", "no");
    Files.writeString(project.resolve(".env"), "ignored");
    Files.writeString(repository.resolve("src/app"), "2");
    assertThat(read(project, home, home.resolve("missing"))).isEqualTo(commit);
    assertThat(read(project, repository.resolve("src")).getDirty()).isTrue();
    assertThat(read(project, repository).getDirty()).isTrue();

    Files.writeString(project.resolve("untracked"), "");
    assertThat(read(project)).isEqualTo(commit.toBuilder().setDirty(true).build());
  }

  @Test
  void aChangedBuildContextInsideASubmoduleMakesItDirty() throws Exception {
    var context = Files.createDirectories(repository.resolve("lib/api"));
    Files.writeString(context.resolve("app"), "1");
    git("-C", "lib", "init");
    git("-C", "lib", "add", ".");
    git("-C", "lib", "commit", "-m", "Add the API");
    var commit = commitAll();
    assertThat(read(project, context)).isEqualTo(commit);

    Files.writeString(context.resolve("app"), "2");

    assertThat(read(project, context).getDirty()).isTrue();
  }

  @Test
  void theIndexIsNotWritten() throws Exception {
    var commit = commitAll();
    var index = Files.readAllBytes(repository.resolve(".git/index"));
    Files.setLastModifiedTime(project.resolve("compose.yaml"), FileTime.fromMillis(1_000_000));

    assertThat(read(project)).isEqualTo(commit);
    assertThat(repository.resolve(".git/index")).hasBinaryContent(index);
  }

  @Test
  void worktreesAndShallowDetachedClonesHaveTheirCommit() throws Exception {
    var commit = commitAll();
    git("worktree", "add", "--detach", "../worktree");
    git("clone", "--depth=1", repository.toUri().toString(), "../clone");
    git("-C", "../clone", "checkout", "--detach");

    assertThat(read(home.resolve("worktree"))).isEqualTo(commit);
    assertThat(read(home.resolve("clone"))).isEqualTo(commit);
  }

  @Test
  void withoutAReadableCommitThereIsNone() throws Exception {
    var none = GitCommit.getDefaultInstance();
    assertThat(read(project)).as("no repository").isEqualTo(none);
    git("init");
    assertThat(read(project)).as("no commit yet").isEqualTo(none);
    var _ = commitAll();
    environment.put("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1");
    assertThat(read(project)).as("dubious ownership").isEqualTo(none);
  }

  @Test
  void aStatusThatFailsCountsAsDirty() throws Exception {
    var commit = commitAll();
    Files.writeString(repository.resolve(".git/index"), "damaged");

    assertThat(read(project)).isEqualTo(commit.toBuilder().setDirty(true).build());
  }
}
