package dev.skein.worker.volume.store;

import static dev.skein.model.stack.SeedManifests.ABSENT;
import static dev.skein.model.stack.SeedManifests.DIRECTORY;
import static dev.skein.proto.v1.SeedAction.SEED_ACTION_CONFLICT;
import static dev.skein.proto.v1.SeedAction.SEED_ACTION_REMOVE;
import static dev.skein.proto.v1.SeedAction.SEED_ACTION_SKIP;

import dev.skein.common.text.UserText;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.PathHandle;
import dev.skein.host.process.Programs;
import dev.skein.model.stack.SeedManifests;
import dev.skein.proto.v1.SeedAction;
import dev.skein.proto.v1.SeedManifest;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;

/// Carries out the decisions of the [SeedRule] for one volume, whose lock the caller holds. The
/// next update completes an update that a crash has interrupted.
record SeedUpdate(VolumeStore store, Volume volume, SeedTree tree, SeedRecord record) {
  /// The files that a seed replaces or removes are kept for this long.
  private static final Duration KEEP = Duration.ofDays(7);

  private static final int NAMED_MAX = 5;

  /// Changes the files and the record. The caller writes the record.
  ///
  /// @return a warning that names the files which do not arrive
  Optional<String> apply(String id, SeedManifest manifest, SeedTree image) throws IOException {
    if (!manifest.getPath().isEmpty() && record.contents.isEmpty() && tree.children("").isEmpty()) {
      tree.copyMode(image, "");
    }
    // New files are made beside the volume, where a full disk or a crash does no harm.
    var next = SeedRecord.beside(volume, "seed.next");
    FileTree.delete(next);
    try (var spare = PathHandle.open(Files.createDirectory(next))) {
      var copies = new HashMap<String, String>();
      for (var entry : manifest.getContentsMap().entrySet()) {
        if (!record.at(entry.getKey()).equals(Set.of(entry.getValue()))) {
          var name = Integer.toString(copies.size());
          tree.copy(image, entry.getKey(), spare, name);
          copies.put(entry.getKey(), name);
        }
      }
      sync(next);
      // The decision comes last, because other tasks write meanwhile.
      var overwrite = record.overwrite && record.announced.equals(id);
      var actions = SeedRule.decide(record, manifest, tree, overwrite);
      var left = new ArrayList<>(actions.keySet());
      actions.values().removeAll(Set.of(SEED_ACTION_CONFLICT, SEED_ACTION_SKIP));
      left.removeIf(actions::containsKey);
      begin(actions.keySet(), manifest);
      setAside(actions, manifest);
      if (!record.rewriting.isEmpty()) {
        sync(next);
      }
      for (var path : actions.keySet()) {
        var copy = copies.get(path);
        if (record.rewriting.contains(path)) {
          tree.rewrite(image, path);
        } else if (copy != null) {
          tree.put(spare, copy, path);
        }
      }
      copyModes(manifest, image, Set.copyOf(left));
      sync(next);
      finish(id, manifest, actions);
      return warning(left);
    } finally {
      FileTree.delete(next);
    }
  }

  /// Records what the volume may hold at any moment on its way to the wanted contents.
  private void begin(Set<String> paths, SeedManifest manifest) throws IOException {
    record.rewriting = new HashSet<>();
    for (var path : paths) {
      var either = new HashSet<>(record.at(path));
      either.addAll(List.of(ABSENT, manifest.getContentsOrDefault(path, ABSENT)));
      record.contents.put(path, either);
      // A task that has mounted the file would go on writing to one that was replaced.
      if (manifest.getMountFilesList().contains(path)
          && isRegular(manifest.getContentsOrDefault(path, ABSENT))
          && isRegular(tree.content(path, Set.of()))) {
        record.rewriting.add(path);
      }
    }
    record.seed = "";
    record.write(volume);
  }

  private void setAside(NavigableMap<String, SeedAction> actions, SeedManifest manifest)
      throws IOException {
    var paths = new HashSet<String>();
    for (var path : actions.keySet()) {
      // A task's file may stand where a shipped file needs a directory.
      for (var at = path; !at.isEmpty(); at = SeedManifests.parent(at)) {
        var present = tree.content(at, Set.of());
        if (!present.equals(ABSENT) && (at.equals(path) || !present.equals(DIRECTORY))) {
          paths.add(at);
        }
      }
    }
    if (paths.isEmpty()) {
      return;
    }
    try (var kept = PathHandle.open(store.keepFiles(volume.getName(), KEEP))) {
      for (var path : paths) {
        if (SeedManifests.isWithin(SeedManifests.parent(path), paths)) {
          continue;
        }
        var wanted = manifest.getContentsOrDefault(path, ABSENT);
        if (record.rewriting.contains(path)) {
          tree.copyAside(path, new SeedTree(kept));
        } else {
          tree.setAside(path, new SeedTree(kept), !Set.of(ABSENT, DIRECTORY).contains(wanted));
        }
      }
    }
  }

  /// A mode arrives if the client has changed it. Many images set their own modes at every start.
  private void copyModes(SeedManifest manifest, SeedTree image, Set<String> left)
      throws IOException {
    for (var entry : manifest.getContentsMap().entrySet()) {
      var path = entry.getKey();
      var mode = image.mode(path);
      var former = record.modes.put(path, mode);
      if (!left.contains(path) && (former == null || former != mode)) {
        var present = tree.content(path, Set.of(entry.getValue()));
        var isSameKind = isRegular(present) && isRegular(entry.getValue());
        // Without an earlier mode, a directory's may be the choice of a task.
        if (former == null
            ? isSameKind && present.equals(entry.getValue())
            : isSameKind || present.equals(entry.getValue())) {
          tree.copyMode(image, path);
        }
      }
    }
  }

  private static boolean isRegular(String content) {
    return !content.isEmpty() && Character.isDigit(content.charAt(0));
  }

  /// A file that stays although the client lacks it remains in the record, for a client that has
  /// it.
  private void finish(String id, SeedManifest manifest, Map<String, SeedAction> actions)
      throws IOException {
    actions.forEach((path, action) -> {
      if (action == SEED_ACTION_REMOVE) {
        record.contents.remove(path);
      }
    });
    manifest
        .getContentsMap()
        .forEach((path, content) -> record.contents.put(path, Set.of(content)));
    record.tracked.removeAll(manifest.getContentsMap().keySet());
    record.tracked.addAll(manifest.getTrackedList());
    record.tracked.retainAll(record.contents.keySet());
    record.modes.keySet().retainAll(record.contents.keySet());
    record.path = manifest.getPath().isEmpty() ? record.path : manifest.getPath();
    record.mountFiles = List.copyOf(manifest.getMountFilesList());
    record.rewriting = Set.of();
    record.seed = id;
    record.announced = record.announced.equals(id) ? "" : record.announced;
    record.remember(volume, id, manifest);
  }

  private static Optional<String> warning(List<String> left) {
    var named = UserText.oneLine(String.join(", ", left.stream().limit(NAMED_MAX).toList()));
    var more = left.size() > NAMED_MAX ? " and " + (left.size() - NAMED_MAX) + " more" : "";
    return left.isEmpty()
        ? Optional.empty()
        : Optional.of("keeps what its tasks wrote, and does not get the shipped " + named + more);
  }

  private static void sync(Path place) throws IOException {
    Programs.runToEnd(
        "cannot write a volume's files", List.of("sync", "--file-system", place.toString()));
  }
}
