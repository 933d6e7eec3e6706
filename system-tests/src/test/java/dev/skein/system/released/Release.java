package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.system.docs.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;

/// What `system-tests/record-release` has recorded of one release.
///
/// @param directory its folder in `system-tests/released/`
public record Release(Path directory) {
  /// The passphrase of the backups.
  public static final String PASSPHRASE = "the passphrase of a released backup";

  public static List<Release> all() throws IOException {
    try (var folders = Files.list(Checkout.root().resolve("system-tests/released"))) {
      return folders.sorted().map(Release::new).toList();
    }
  }

  /// The newest recording, which is the only one with interface lists.
  public static Release previous() throws IOException {
    var listed = all().stream().filter(it -> Files.exists(it.directory.resolve("commands.txt")));
    var releases = listed.toList();
    assertThat(releases).as("the recordings with interface lists").hasSize(1);
    return releases.getFirst();
  }

  public static List<Release> withBackup() throws IOException {
    return all().stream().filter(release -> Files.exists(release.backup())).toList();
  }

  public static List<Release> withStandby() throws Exception {
    var releases = new ArrayList<Release>();
    for (var release : all()) {
      if (release.objects("answered.txt").contains("service/orders is an object")) {
        releases.add(release);
      }
    }
    return releases;
  }

  public Path backup() {
    return directory.resolve("swarm.backup");
  }

  /// The entries of `kinds.txt`, or of an interface list.
  public List<String> surface(String file) throws IOException {
    return Files.readAllLines(directory.resolve(file));
  }

  /// The entries of a file in the archive: `answered.txt` or `stored.txt`.
  public List<String> objects(String file) throws Exception {
    return archive().lines(file);
  }

  /// Unpacks the data root of the node `m1` or `w1` as `data` in a directory.
  public void unpack(String node, Path parent) throws Exception {
    archive().unpack(node, parent);
  }

  private Archive archive() {
    return new Archive(directory.resolve("state.tar.gz"));
  }

  /// Fails with every recorded entry that this build does not have. Additions pass.
  public void requireKept(String what, List<String> recorded, Collection<String> today) {
    var kept = new HashSet<>(today);
    var lost = recorded.stream().filter(entry -> !kept.contains(entry)).toList();
    assertThat(lost)
        .withFailMessage(
            "%s of release %s: these entries are gone or have changed (see"
                + " docs/reference/compatibility.md):\n"
                + "  %s",
            what, this, String.join("\n  ", lost))
        .isEmpty();
  }

  /// Fails with every entry of an interface list that this build does not have, unless the top
  /// entry of the changelog names it.
  public void requireKeptOrAnnounced(String file, List<String> recorded, Collection<String> today)
      throws IOException {
    var changelog = Files.readString(Checkout.root().resolve("CHANGELOG.md"));
    var lost = ChangelogEntry.top(changelog).unannounced(recorded, today);
    assertThat(lost)
        .withFailMessage(
            "%s of release %s: these entries are gone or have changed. If that is deliberate,"
                + " write an upgrade step with the name in backticks in the top entry of"
                + " CHANGELOG.md:\n  %s",
            file, this, String.join("\n  ", lost))
        .isEmpty();
  }

  @Override
  public String toString() {
    return String.valueOf(directory.getFileName());
  }
}
