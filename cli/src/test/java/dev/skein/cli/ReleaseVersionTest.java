package dev.skein.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs `release.sh` in a small Git repository, and orders its versions with dpkg, as apt does.
@Tag("programs")
class ReleaseVersionTest {
  private static final String SCRIPT = "cli/src/main/launch/release.sh";
  private static final String OPTIONS = "proto/src/main/protobuf/skein/v1/options.proto";

  /// The forms that packages had up to release 0.9.0, in order.
  private static final List<String> EARLIER =
      List.of("0.1.0~SNAPSHOT", "0.1.0+897.c23cf14b", "0.1.0+2494.24eb938c", "0.9.0");

  @TempDir Path checkout;

  @BeforeEach
  void createRepository() throws Exception {
    for (var file : List.of(SCRIPT, OPTIONS, "pom.xml")) {
      Files.createDirectories(checkout.resolve(file).getParent());
      Files.copy(Path.of("..", file), checkout.resolve(file));
    }
    run("git", "init", "-q");
    run("git", "config", "user.name", "Test");
    run("git", "config", "user.email", "test@example.com");
    run("git", "add", ".");
  }

  @Test
  void thisCheckoutSortsAfterEarlierBuilds() throws Exception {
    commit();
    assertAscending(List.of(EARLIER.getLast(), "0.9.0+99999.ffffffff", version()));
  }

  @Test
  void buildsSortInTheOrderOfTheirCommits() throws Exception {
    var versions = new ArrayList<>(EARLIER);
    setPomVersion("0.10.0-SNAPSHOT");
    // The count gains a digit at the tenth commit.
    for (var count = 1; count <= 10; count++) {
      commit();
      versions.add(version());
    }
    for (var next : List.of("0.10.0", "0.10.1-SNAPSHOT", "0.10.1")) {
      setPomVersion(next);
      commit();
      versions.add(version());
    }
    assertAscending(versions);
  }

  @Test
  void aCommitWithoutSnapshotIsAReleaseWithOrWithoutATag() throws Exception {
    setPomVersion("0.10.0");
    commit();
    assertThat(version()).isEqualTo("0.10.0");

    run("git", "tag", "v0.10.0");
    assertThat(version()).isEqualTo("0.10.0");
  }

  @Test
  void aTagDoesNotMakeASnapshotARelease() throws Exception {
    setPomVersion("0.10.0-SNAPSHOT");
    var tagged = commit();
    run("git", "tag", "-a", "-m", "Release", "v0.10.0");
    assertThat(version()).isEqualTo("0.10.0~1." + tagged);

    var later = commit();
    assertThat(version()).isEqualTo("0.10.0~2." + later);
  }

  @Test
  void uncommittedChangesAreNeverARelease() throws Exception {
    setPomVersion("0.10.0-SNAPSHOT");
    var snapshot = commit();
    Files.writeString(checkout.resolve(OPTIONS), "");
    assertThat(version()).isEqualTo("0.10.0~1." + snapshot + ".dirty");

    setPomVersion("0.10.0");
    assertThat(version()).isEqualTo("0.10.0~1." + snapshot + ".dirty");

    var release = commit();
    Files.writeString(checkout.resolve(OPTIONS), "changed");
    assertThat(version()).isEqualTo("0.10.0~2." + release + ".dirty");
  }

  @Test
  void aCopyWithoutGitIsAReleaseOnlyWithoutSnapshot() throws Exception {
    setPomVersion("0.10.0-SNAPSHOT");
    commit();
    var firstCommit = version();
    Files.move(checkout.resolve(".git"), checkout.resolve("unused"));
    assertThat(version()).isEqualTo("0.10.0~0.unknown");
    assertAscending(List.of("0.9.0", version(), firstCommit, "0.10.0"));

    setPomVersion("0.10.0");
    assertThat(version()).isEqualTo("0.10.0");
  }

  private void assertAscending(List<String> versions) throws Exception {
    for (var i = 1; i < versions.size(); i++) {
      run("dpkg", "--validate-version", versions.get(i));
      run("dpkg", "--compare-versions", versions.get(i - 1), "lt", versions.get(i));
    }
  }

  private void setPomVersion(String version) throws IOException {
    Files.writeString(checkout.resolve("pom.xml"), "  <version>" + version + "</version>");
  }

  /// Commits all changes, and returns the short hash.
  private String commit() throws Exception {
    run("git", "commit", "-q", "--all", "--allow-empty", "-m", "Change");
    return run("git", "rev-parse", "--short=8", "HEAD");
  }

  private String version() throws Exception {
    return run("sh", SCRIPT).lines().findFirst().orElseThrow().replaceFirst("^version=", "");
  }

  /// Requires that the command succeeds, and returns its output.
  private String run(String... command) throws Exception {
    var builder = new ProcessBuilder(command).directory(checkout.toFile());
    // In a Git hook, these variables would point to the real repository.
    builder.environment().keySet().removeIf(name -> name.startsWith("GIT_"));
    builder.environment().put("GIT_CONFIG_GLOBAL", "/dev/null");
    var process = builder.redirectErrorStream(true).start();
    var output = new String(process.getInputStream().readAllBytes(), UTF_8).strip();
    assertThat(process.waitFor()).as("%s: %s", String.join(" ", command), output).isZero();
    return output;
  }
}
