package dev.skein.worker.volume;

import com.google.gson.Gson;
import dev.skein.host.file.CheckedFile;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.PinnedFile;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// An image whose files a volume starts with. A later seed replaces them only if the service has
/// changed none of them and has no file of its own in the way.
///
/// @param id the image's digest
/// @param layers the highest first; not mounted yet
/// @param scratch a directory of the task's own
public record Seed(String id, List<Path> layers, Path scratch) {
  static final String RECORD = "seed";
  private static final Logger LOG = LoggerFactory.getLogger(Seed.class);

  /// What seeds have put into a volume.
  ///
  /// @param seed the id of the last one; "" while files are replaced, so that the next task
  ///     completes what a crash has interrupted
  /// @param contents for each path, what [SeedTree#content] may be if the service has not changed
  ///     it
  record Planted(String seed, Map<String, Set<String>> contents) {
    static final Planted NOTHING = new Planted("", Map.of());

    Set<String> at(String path) {
      return contents.getOrDefault(path, Set.of(SeedTree.ABSENT));
    }
  }

  /// Gives the volume these files, unless it has had them. The task must be one of its users.
  ///
  /// @param uid the container's user, who gets the files that root has
  /// @return a warning if the volume is the service's data and stays as it is
  public Optional<String> plant(VolumeStore store, Volume volume, int uid, int gid)
      throws IOException {
    return store
        .exclusively(volume.getName(), () -> plant(volume, uid, gid))
        .map(
            why ->
                "volume %s keeps its data and does not get the shipped files, because %s. To start again from those, remove the service and then the volume."
                    .formatted(volume.getName(), why));
  }

  private Optional<String> plant(Volume volume, int uid, int gid) throws IOException {
    if (volume.getOptionsCount() > 0) {
      return Optional.of("it has driver options");
    }
    var data = Path.of(volume.getMountpoint());
    var record = data.resolveSibling(RECORD);
    var planted = read(record);
    if (planted == null) {
      if (!CopyUp.isEmpty(data)) {
        return Optional.of("it has other content");
      }
      planted = Planted.NOTHING;
    }
    try (var root = PinnedFile.open(data)) {
      var tree = new SeedTree(root);
      tree.handOver(planted.contents.keySet(), uid, gid);
      if (planted.seed.equals(id)) {
        return Optional.empty();
      }
      try (var mounted = PrivateMount.ofLayers(layers, scratch);
          var image = PinnedFile.open(mounted.root())) {
        return replace(new SeedTree(image), tree, planted, record);
      }
    }
  }

  private Optional<String> replace(SeedTree image, SeedTree volume, Planted planted, Path record)
      throws IOException {
    var wanted = image.contents();
    var obstacle = obstacle(volume, planted, wanted);
    if (obstacle.isPresent()) {
      return obstacle;
    }
    // New files are made beside the volume, where a full disk or a crash does no harm.
    var next = record.resolveSibling("seed.next");
    FileTree.delete(next);
    try (var spare = PinnedFile.open(Files.createDirectory(next))) {
      var copies = volume.copyChanged(image, wanted, spare);
      sync(next);
      // Other tasks may have written meanwhile.
      obstacle = obstacle(volume, planted, wanted);
      if (obstacle.isEmpty()) {
        var underWay = underWay(planted, wanted);
        write(record, underWay);
        volume.replace(underWay.contents.keySet(), wanted, spare, copies);
        sync(next);
        var contents = new TreeMap<String, Set<String>>();
        wanted.forEach((path, content) -> contents.put(path, Set.of(content)));
        write(record, new Planted(id, contents));
      }
      return obstacle;
    } finally {
      FileTree.delete(next);
    }
  }

  /// Why the volume must stay as it is.
  private static Optional<String> obstacle(
      SeedTree volume, Planted planted, Map<String, String> wanted) throws IOException {
    for (var path : underWay(planted, wanted).contents.keySet()) {
      var present = volume.content(path, planted.at(path));
      var next = wanted.getOrDefault(path, SeedTree.ABSENT);
      var isShipped = planted.contents.containsKey(path);
      // A directory may be the service's and the seed's at once.
      var isShared = !isShipped && present.equals(SeedTree.DIRECTORY) && present.equals(next);
      if (!planted.at(path).contains(present) && !isShared) {
        return Optional.of(
            isShipped ? "the service has changed " + path : "the service has its own " + path);
      }
      if (present.equals(SeedTree.DIRECTORY)
          && !present.equals(next)
          && wanted.containsKey(path)
          && volume.hasOthers(path, planted.contents.keySet())) {
        return Optional.of("the service has its own files in " + path);
      }
    }
    return Optional.empty();
  }

  /// What the volume may hold at any moment on its way to the wanted contents.
  private static Planted underWay(Planted planted, Map<String, String> wanted) {
    var contents = new TreeMap<String, Set<String>>();
    for (var paths : List.of(planted.contents.keySet(), wanted.keySet())) {
      for (var path : paths) {
        var either = new HashSet<>(planted.at(path));
        either.add(wanted.getOrDefault(path, SeedTree.ABSENT));
        if (either.size() > 1 && either.contains(SeedTree.DIRECTORY)) {
          // A directory and a file can't replace each other in one step.
          either.add(SeedTree.ABSENT);
        }
        contents.put(path, either);
      }
    }
    return new Planted("", contents);
  }

  private static void sync(Path place) throws IOException {
    Tools.run("cannot write a volume's files", List.of("sync", "--file-system", place.toString()));
  }

  private static void write(Path record, Planted planted) throws IOException {
    CheckedFile.write(record, new Gson().toJson(planted).getBytes(StandardCharsets.UTF_8), true);
  }

  private static @Nullable Planted read(Path record) {
    if (!Files.exists(record)) {
      return null;
    }
    try {
      return new Gson()
          .fromJson(new String(CheckedFile.read(record), StandardCharsets.UTF_8), Planted.class);
    } catch (IOException e) {
      LOG.warn("all files of a volume count as its service's data: {}", e.getMessage());
      return null;
    }
  }
}
