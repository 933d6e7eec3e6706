package dev.skein.worker.runtime.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.worker.volume.store.FileSystemSource;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MountOrderTest {

  private final Path directory;

  MountOrderTest(@TempDir Path directory) {
    this.directory = directory;
  }

  private void link(String name, String target) throws IOException {
    var link = directory.resolve(name);
    Files.createDirectories(link.resolveSibling(""));
    Files.createSymbolicLink(link, Path.of(target));
  }

  /// Each target is bound to the directory `volume`.
  private List<String> order(String... targets) throws IOException {
    var source = new FileSystemSource("bind", directory.resolve("volume").toString(), List.of());
    var mounts = Stream.of(targets).map(each -> new MountOrder.Mount(Path.of(each), source));
    return MountOrder.of(mounts.toList(), List.of(directory.resolve("image"))).stream()
        .map(mount -> mount.target().toString())
        .toList();
  }

  @Test
  void outerMountsComeFirst() throws IOException {
    assertThat(order("/a/b/c", "/ab", "/a/b", "/a")).containsExactly("/a", "/a/b", "/a/b/c", "/ab");
  }

  @Test
  void theImagesLinksDecideWhichMountIsTheOuterOne() throws IOException {
    link("image/var/run", "../run");
    link("image/etc/resolv.conf", "/var/run/resolve/stub.conf");
    assertThat(order("/etc/resolv.conf", "/run/secrets/a", "/var/run"))
        .containsExactly("/var/run", "/etc/resolv.conf", "/run/secrets/a");
    link("image/a", "/z/inner");
    assertThat(order("/a/config", "/z")).containsExactly("/z", "/a/config");
  }

  @Test
  void ofTwoMountsInOnePlaceTheLastStaysOnTop() throws IOException {
    link("image/var/run", "/run");
    assertThat(order("/run/x", "/var/run", "/run")).containsExactly("/var/run", "/run", "/run/x");
    assertThat(order("/run/x", "/run", "/var/run")).containsExactly("/run", "/var/run", "/run/x");
  }

  @Test
  void aMountHidesTheImagesLinksAndBringsItsOwn() throws IOException {
    link("image/data/current", "/old");
    link("volume/current", "/new");
    assertThat(order("/new/x/y", "/data/current/x", "/old", "/data"))
        .containsExactly("/data", "/data/current/x", "/new/x/y", "/old");
  }

  @Test
  void aLoopOfLinksIsRefused() throws IOException {
    link("image/a", "/b");
    link("image/b", "/a");
    assertThatThrownBy(() -> order("/a/x")).hasMessage("/a/x: too many levels of symbolic links");
  }
}
