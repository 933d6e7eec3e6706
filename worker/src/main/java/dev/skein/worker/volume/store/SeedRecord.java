package dev.skein.worker.volume.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.protobuf.ByteString;
import dev.skein.common.crypto.Sha256;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.model.stack.SeedManifests;
import dev.skein.proto.v1.SeedManifest;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Records the files that seeds have put into a volume, as JSON beside its data. Earlier releases
/// wrote only `seed` and `contents`. Change the record only under the volume's lock.
final class SeedRecord {
  static final String FILE = "seed";

  /// A stack keeps eleven revisions.
  private static final int HISTORY_MAX = 12;

  private static final Logger LOG = LoggerFactory.getLogger(SeedRecord.class);

  /// The id of the last seed; "" while files are replaced.
  String seed = "";

  /// For each path, the contents that it may have if no task has changed it.
  Map<String, Set<String>> contents = new TreeMap<>();

  Map<String, Integer> modes = new TreeMap<>();
  Set<String> tracked = new TreeSet<>();

  /// These fields repeat those of the last manifest.
  String path = "";

  List<String> mountFiles = List.of();

  /// The mounted files that are being rewritten. A crash may leave any content in them.
  Set<String> rewriting = Set.of();

  /// The last seed of each service.
  Map<String, String> services = new TreeMap<>();

  /// The latest seeds, the oldest first. Their manifests are kept for the preview of a rollback.
  List<String> history = new ArrayList<>();

  /// The seed that a deployment is about to bring, and whether its files win conflicts.
  String announced = "";

  boolean overwrite;

  Set<String> at(String path) {
    return contents.getOrDefault(path, Set.of(SeedManifests.ABSENT));
  }

  /// Whether a task is to plant its seed. A service that was left out of a deployment must not take
  /// the files back when it restarts.
  boolean wants(String id, String service) {
    var last = services.get(service);
    return !id.equals(seed)
        && (seed.isEmpty()
            || id.equals(announced)
            || (last == null ? !history.contains(id) : !last.equals(id)));
  }

  static SeedRecord read(Volume volume) {
    var file = beside(volume, FILE);
    try {
      if (Files.exists(file)) {
        return new Gson().fromJson(new String(ChecksummedFile.read(file), UTF_8), SeedRecord.class);
      }
    } catch (IOException e) {
      LOG.warn("all files of a volume count as its service's data: {}", e.getMessage());
    }
    return new SeedRecord();
  }

  void write(Volume volume) throws IOException {
    ChecksummedFile.write(beside(volume, FILE), new Gson().toJson(this).getBytes(UTF_8), true);
  }

  void remember(Volume volume, String id, SeedManifest manifest) throws IOException {
    history.remove(id);
    history.add(id);
    ChecksummedFile.write(
        manifestFile(volume, id), SeedManifests.compress(manifest).toByteArray(), true);
    while (history.size() > HISTORY_MAX) {
      Files.deleteIfExists(manifestFile(volume, history.removeFirst()));
    }
  }

  /// The manifest of an earlier seed; null if this node does not have it.
  static @Nullable SeedManifest manifest(Volume volume, String id) throws IOException {
    var file = manifestFile(volume, id);
    return Files.exists(file)
        ? SeedManifests.expand(ByteString.copyFrom(ChecksummedFile.read(file)))
        : null;
  }

  private static Path manifestFile(Volume volume, String id) {
    return beside(volume, "seed." + Sha256.hex(id.getBytes(UTF_8)));
  }

  static Path beside(Volume volume, String name) {
    return Path.of(volume.getMountpoint()).resolveSibling(name);
  }
}
