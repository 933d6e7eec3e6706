package dev.skein.worker.volume.store;

import dev.skein.common.time.Times;
import dev.skein.host.file.TreeWalk;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tells the managers which volumes the node has, and which of them hold data. Calls block.
public final class VolumeInventory {
  /// The label of an anonymous volume that is handed on. Its value is the mount's target.
  static final String TARGET = "skein.anonymous.target";

  private static final String FILLED = "filled";

  /// The most entries of an anonymous volume that are examined, beyond those of its image.
  static final int ENTRIES_MAX = 2_000;

  /// The files that a task writes below these targets are not worth waiting for.
  private static final Pattern SCRATCH =
      Pattern.compile("/(tmp|run|var/(tmp|run|cache|log))(/.*)?");

  private static final Logger LOG = LoggerFactory.getLogger(VolumeInventory.class);

  private VolumeInventory() {}

  /// Lists the volumes, except for the anonymous volumes that end with their containers.
  public static NodeVolumeNames of(VolumeStore store) throws IOException {
    var names = NodeVolumeNames.newBuilder();
    var found = store.names();
    for (var name : found) {
      try {
        var volume = store.get(name);
        if (volume.containsLabels(VolumeStore.ANONYMOUS)) {
          continue;
        }
        if (hasData(volume)) {
          names.addWithData(name);
        } else {
          names.addWithoutData(name);
        }
      } catch (IOException | UncheckedIOException e) {
        LOG.debug("volume {} can't be read, so it may hold data", name, e);
        if (store.exists(name)) {
          names.addWithData(name);
        }
      }
    }
    // In this order, one of the checks notices a disk that was mounted during the listing.
    return names.setIncomplete(store.lacksDisk() || hasOthers(store, Set.copyOf(found))).build();
  }

  /// Lists the anonymous volumes that hide files which have changed in their replicas' images.
  public static List<String> outdated(VolumeStore store) throws IOException {
    var names = new ArrayList<String>();
    for (var name : store.names()) {
      try {
        var record = AnonymousVolumes.isName(name) ? FillRecord.read(store.get(name)) : null;
        if (record != null && record.isOutdated()) {
          names.add(name);
        }
      } catch (IOException e) {
        LOG.debug("volume {} can't be read", name, e);
      }
    }
    return names;
  }

  /// Whether a volume is one that a replica's task got for an anonymous mount.
  public static boolean isOfReplica(Volume volume) {
    return volume.containsLabels(TARGET);
  }

  /// Whether this is such a volume, and is known to have no data.
  static boolean isOfReplicaWithoutData(Volume volume) {
    try {
      return isOfReplica(volume) && !hasData(volume);
    } catch (IOException | UncheckedIOException _) {
      return false;
    }
  }

  /// Whether another entry may hold data: a volume whose description is missing or unreadable, or
  /// an admin's link to a disk that is not mounted.
  private static boolean hasOthers(VolumeStore store, Set<String> found) throws IOException {
    for (var name : VolumeStore.entries(store.root())) {
      var entry = store.root().resolve(name);
      if (!Mounts.isName(name) || found.contains(name) || Files.isRegularFile(entry)) {
        continue;
      }
      if (!Files.notExists(entry.resolve("_data")) || store.roots().isAdminsLink(entry)) {
        return true;
      }
    }
    return false;
  }

  static boolean hasData(Volume volume) throws IOException {
    if (!AnonymousVolumes.isName(volume.getName())) {
      return !CopyUp.isEmpty(Path.of(volume.getMountpoint()));
    }
    return !SCRATCH.matcher(volume.getLabelsOrDefault(TARGET, "")).matches() && isWritten(volume);
  }

  /// Whether a task has data in an anonymous volume that ends with the task.
  public static boolean hasOwnData(VolumeStore store, String taskId, String target)
      throws IOException {
    var name = VolumeStore.name("", taskId, target);
    return store.exists(name) && !SCRATCH.matcher(target).matches() && isWritten(store.get(name));
  }

  /// The targets of the anonymous volumes with data that a task hands on, by the volumes' names.
  public static Map<String, String> handedOn(VolumeStore store, String taskId) throws IOException {
    var targets = new TreeMap<String, String>();
    for (var name : store.heldBy(taskId)) {
      if (AnonymousVolumes.isName(name) && store.users(name).contains(taskId)) {
        var volume = store.get(name);
        if (hasData(volume)) {
          targets.put(name, volume.getLabelsOrDefault(TARGET, name));
        }
      }
    }
    return targets;
  }

  /// Notes that the files which a volume has now may have come from an image.
  static void markFilled(Path data) throws IOException {
    VolumeStore.writeMark(data.resolveSibling(FILLED), "");
  }

  /// When [#markFilled] was last called; `Instant.MIN` if never.
  static Instant filledAt(Path data) throws IOException {
    var mark = data.resolveSibling(FILLED);
    return Files.exists(mark) ? Files.getLastModifiedTime(mark).toInstant() : Instant.MIN;
  }

  /// The files that came from the image keep their mtimes, which lie before the volume's creation
  /// or refill. A task may unpack files with such mtimes too, but those are born later. A volume
  /// that has grown too large to be examined counts as written.
  private static boolean isWritten(Volume volume) throws IOException {
    var record = FillRecord.read(volume);
    var copied = record == null ? 0 : record.entries();
    var filled = filledAt(Path.of(volume.getMountpoint()));
    var created = copied > 0 ? filled : Times.instant(volume.getCreatedAt());
    Predicate<BasicFileAttributes> isData =
        file ->
            file.isRegularFile()
                && file.size() > 0
                && (file.lastModifiedTime().toInstant().isAfter(created)
                    || file.creationTime().toInstant().isAfter(filled));
    var seen = new AtomicInteger();
    var limit = copied + ENTRIES_MAX;
    return !TreeWalk.walk(
            Path.of(volume.getMountpoint()),
            (_, file) -> seen.incrementAndGet() < limit && !isData.test(file))
        && (seen.get() < limit || !FillRecord.isUnwritten(volume));
  }
}
