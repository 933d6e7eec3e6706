package dev.skein.worker.volume.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.gson.Gson;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.SeedManifest;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("root")
class SeedImageTest {
  @TempDir Path directory;
  private VolumeStore store;
  private Volume volume;
  private Path data;

  @BeforeEach
  void create() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "only root mounts images");
    store = new VolumeStore(directory.resolve("volumes"), InstantSource.system());
    volume = store.create(CreateVolumeRequest.newBuilder().setName("data").build());
    data = Path.of(volume.getMountpoint());
  }

  /// A seed with these files, each of which holds the seed's id.
  private SeedImage seed(String id, String... files) throws IOException {
    var layer = Files.createDirectories(directory.resolve(id + "/fs"));
    for (var file : files) {
      Files.createDirectories(layer.resolve(file).getParent());
      Files.writeString(layer.resolve(file), id);
    }
    var top = Files.createDirectories(directory.resolve(id + "-top/fs"));
    return new SeedImage(id, "", List.of(top, layer), directory);
  }

  private Optional<String> plant(String id, String... files) throws IOException {
    return seed(id, files).plant(store, volume, 0, 0);
  }

  private List<String> files() throws IOException {
    try (var all = Files.walk(data)) {
      return all.skip(1).map(file -> data.relativize(file).toString()).toList();
    }
  }

  @Test
  void aPlainSeedAddsAndReplacesButRemovesNothing() throws IOException {
    assertThat(plant("1", "same", "gone/a", "used/a", "to-directory")).isEmpty();
    Files.writeString(data.resolve("used/own"), "own");
    Files.createDirectory(data.resolve("shared"));
    assertThat(plant("2", "same", "shared/new", "to-directory/a")).isEmpty();
    assertThat(files())
        .containsExactlyInAnyOrder(
            "same",
            "used",
            "used/own",
            "shared",
            "shared/new",
            "gone",
            "gone/a",
            "used/a",
            "to-directory",
            "to-directory/a");
    assertThat(data.resolve("same")).hasContent("2");
  }

  @Test
  void contentWithoutARecordIsData() throws IOException {
    Files.writeString(data.resolve("PG_VERSION"), "17");
    assertThat(plant("1", "other").orElseThrow()).contains("it has other content");
    assertThat(files()).containsExactly("PG_VERSION");
  }

  @Test
  void onlyTheFilesThatBothHaveChangedStay() throws IOException {
    assertThat(plant("1", "a", "d/b")).isEmpty();
    Files.writeString(data.resolve("d/own"), "own");
    assertThat(plant("2", "a", "d/own").orElseThrow()).endsWith("the shipped d/own");
    assertThat(plant("3", "a", "d").orElseThrow()).endsWith("the shipped d");
    assertThat(files()).containsExactlyInAnyOrder("a", "d", "d/b", "d/own");
    assertThat(data.resolve("a")).hasContent("3");
    assertThat(data.resolve("d/own")).hasContent("own");
  }

  @Test
  void aStaleCopyOfADatabaseIsNotMixedIn() throws IOException {
    assertThat(plant("1", "pg/PG_VERSION", "app.db")).isEmpty();
    assertThat(plant("2", "pg/wal/2", "app.db-wal", "other").orElseThrow())
        .endsWith("the shipped app.db-wal, pg/wal, pg/wal/2");
    assertThat(files()).containsExactlyInAnyOrder("pg", "pg/PG_VERSION", "app.db", "other");
  }

  @Test
  void aDatabaseIsNotReplacedBeneathItsJournal() throws IOException {
    assertThat(plant("1", "app.db")).isEmpty();
    Files.writeString(data.resolve("app.db-wal"), "rows");
    assertThat(plant("2", "app.db").orElseThrow()).endsWith("the shipped app.db");
    assertThat(data.resolve("app.db")).hasContent("1");
  }

  @Test
  void whatASeedReplacesIsAnOldCopyForSevenDays() throws IOException {
    assertThat(plant("1", "d/a")).isEmpty();
    assertThat(plant("2", "d/a")).isEmpty();
    var copy = new InactiveCopies(store.root(), new DurableChanges()).list(_ -> false).getFirst();
    assertThat(Path.of(copy.getPath(), "_data/d/a")).hasContent("1");
    assertThat(copy.getExpiresAt().getSeconds() - copy.getRetiredAt().getSeconds())
        .isEqualTo(7 * 24 * 3600);
  }

  @Test
  void noLinkLeadsOutOfTheVolume() throws IOException {
    assertThat(plant("1", "d/a")).isEmpty();
    var outside = Files.move(data.resolve("d"), directory.resolve("outside"));
    Files.createSymbolicLink(data.resolve("d"), outside);
    assertThat(seed("2", "d/a").plant(store, volume, 1000, 1000)).isPresent();
    assertThat(outside.resolve("a")).hasContent("1");
    assertThat(Files.getAttribute(outside.resolve("a"), "unix:uid")).isEqualTo(0);
  }

  @Test
  void aLaterUserGetsRootsFiles() throws IOException {
    assertThat(plant("1", "d/a")).isEmpty();
    assertThat(seed("1").plant(store, volume, 1000, 1000)).isEmpty();
    for (var path : List.of(".", "d", "d/a")) {
      assertThat(Files.getAttribute(data.resolve(path), "unix:uid")).isEqualTo(1000);
    }
  }

  @Test
  void tasksThatComeAtOnceCompleteWhatACrashLeft() throws Exception {
    Files.writeString(data.resolve("a"), "1");
    try (var root = PathHandle.open(data)) {
      var either = Set.of("", new SeedTree(root).content("a"));
      var halfway = Map.of("seed", "", "contents", Map.of("a", either, "b", either));
      ChecksummedFile.write(
          data.resolveSibling(SeedRecord.FILE),
          new Gson().toJson(halfway).getBytes(StandardCharsets.UTF_8),
          false);
    }
    Files.createDirectories(data.resolveSibling("seed.next/0"));
    var seed = seed("2", "b", "c");
    Callable<List<String>> task =
        () -> {
          assertThat(seed.plant(store, volume, 0, 0)).isEmpty();
          return files();
        };
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var seen : threads.invokeAll(Collections.nCopies(3, task))) {
        assertThat(seen.get()).containsExactlyInAnyOrder("a", "b", "c");
      }
    }
  }

  @Test
  void aMountedFileKeepsItsInode() throws IOException {
    var manifest = SeedManifest.newBuilder().addMountFiles("file").build();
    var mounted = directory.resolve("mounted");
    for (var id : List.of("longer", "short")) {
      var layer = seed(id, "files/file").layers().getLast();
      Files.write(layer.resolve("manifest"), manifest.toByteArray());
      assertThat(new SeedImage(id, "web", List.of(layer), directory).plant(store, volume, 0, 0))
          .isEmpty();
      if (!Files.exists(mounted)) {
        Files.createLink(mounted, data.resolve("file"));
      }
    }
    assertThat(mounted).hasContent("short");
    var copy = new InactiveCopies(store.root(), new DurableChanges()).list(_ -> false).getFirst();
    assertThat(Path.of(copy.getPath(), "_data/file")).hasContent("longer");
  }
}
