package dev.skein.worker.volume.store;

import static dev.skein.model.stack.SeedManifests.ABSENT;
import static dev.skein.model.stack.SeedManifests.DIRECTORY;
import static dev.skein.model.stack.SeedManifests.isWithin;
import static dev.skein.model.stack.SeedManifests.parent;
import static dev.skein.proto.v1.SeedAction.SEED_ACTION_ADD;
import static dev.skein.proto.v1.SeedAction.SEED_ACTION_CONFLICT;
import static dev.skein.proto.v1.SeedAction.SEED_ACTION_REMOVE;
import static dev.skein.proto.v1.SeedAction.SEED_ACTION_REPLACE;
import static dev.skein.proto.v1.SeedAction.SEED_ACTION_SKIP;

import dev.skein.proto.v1.SeedAction;
import dev.skein.proto.v1.SeedManifest;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/// Compares each file as it was shipped last, as the volume has it and as the client has it, and
/// decides which version stays. Pure.
final class SeedRule {
  /// The files by which PostgreSQL, MySQL, MariaDB and MongoDB mark their directories.
  private static final List<String> DATABASES =
      List.of("PG_VERSION", "ibdata1", "aria_log_control", "WiredTiger");

  /// The files of a volume.
  interface Tree {
    /// Returns a path's content. An unexpected content may be replaced by any other text.
    String content(String path, Set<String> expected) throws IOException;

    /// The paths in a directory.
    List<String> children(String path) throws IOException;
  }

  private final SeedRecord shipped;
  private final SeedManifest client;
  private final Tree volume;
  private final Set<String> tracked;
  private final Map<String, Boolean> databases = new HashMap<>();
  private final NavigableMap<String, SeedAction> actions = new TreeMap<>();

  private SeedRule(SeedRecord shipped, SeedManifest client, Tree volume) {
    this.shipped = shipped;
    this.client = client;
    this.volume = volume;
    tracked = Set.copyOf(client.getTrackedList());
  }

  /// The paths that the client has changed and that differ from the volume's, with what is to
  /// happen to each.
  ///
  /// @param overwrite whether the client wins conflicts
  static NavigableMap<String, SeedAction> decide(
      SeedRecord shipped, SeedManifest client, Tree volume, boolean overwrite) throws IOException {
    var rule = new SeedRule(shipped, client, volume);
    var paths = new TreeSet<>(shipped.contents.keySet());
    paths.addAll(client.getContentsMap().keySet());
    // A directory's fate follows from that of its files.
    for (var path : paths.descendingSet()) {
      rule.decide(path);
    }
    rule.spreadConflicts();
    if (overwrite) {
      rule.actions.replaceAll(
          (_, action) -> action == SEED_ACTION_CONFLICT ? SEED_ACTION_REPLACE : action);
    }
    return rule.actions;
  }

  private void decide(String path) throws IOException {
    var was = shipped.at(path);
    var wanted = client.getContentsOrDefault(path, ABSENT);
    if (was.equals(Set.of(wanted)) || (wanted.equals(ABSENT) && !mayRemove(path))) {
      return;
    }
    var expected = new HashSet<>(was);
    expected.add(wanted);
    var present = volume.content(path, expected);
    if (present.equals(wanted)) {
      return;
    }
    var isUntouched =
        (was.contains(present) || shipped.rewriting.contains(path))
            && (!present.equals(DIRECTORY) || isEmptied(path));
    if (wanted.equals(ABSENT)) {
      if (isUntouched && !hasJournal(path)) {
        actions.put(path, SEED_ACTION_REMOVE);
      }
    } else if (hasJournal(path)
        || (!tracked.contains(path) && (isInDatabase(path) || isForeignJournal(path)))) {
      actions.put(path, SEED_ACTION_SKIP);
    } else if (!isUntouched || isBlocked(parent(path))) {
      actions.put(path, SEED_ACTION_CONFLICT);
    } else {
      actions.put(path, present.equals(ABSENT) ? SEED_ACTION_ADD : SEED_ACTION_REPLACE);
    }
  }

  private boolean mayRemove(String path) {
    return shipped.tracked.contains(path)
        && isWithin(path, client.getCheckoutsList())
        && !isWithin(path, client.getRequiredList())
        && !client.getMountDirectoriesList().contains(path)
        && !client.getMountFilesList().contains(path);
  }

  private boolean isEmptied(String directory) throws IOException {
    return volume.children(directory).stream()
        .allMatch(child -> actions.get(child) == SEED_ACTION_REMOVE);
  }

  /// Whether a task has put a file or a link where the client has this directory.
  private boolean isBlocked(String directory) throws IOException {
    var present = volume.content(directory, shipped.at(directory));
    return present.equals(ABSENT)
        ? isBlocked(parent(directory))
        : !present.equals(DIRECTORY) && !shipped.at(directory).contains(present);
  }

  private boolean isInDatabase(String path) throws IOException {
    if (path.isEmpty()) {
      return false;
    }
    var directory = parent(path);
    var known = databases.get(directory);
    if (known == null) {
      known = isInDatabase(directory);
      for (var mark : DATABASES) {
        known |= exists(directory.isEmpty() ? mark : directory + "/" + mark);
      }
      databases.put(directory, known);
    }
    return known;
  }

  /// SQLite would apply the journal of another copy to the volume's database.
  private boolean isForeignJournal(String path) throws IOException {
    var database = path.replaceFirst("(?<=[^/])-(wal|shm|journal)$", "");
    return !database.equals(path) && exists(database);
  }

  /// SQLite keeps committed rows in a journal, while the database's own file may look unchanged.
  private boolean hasJournal(String path) throws IOException {
    return exists(path) && (exists(path + "-wal") || exists(path + "-journal"));
  }

  private boolean exists(String path) throws IOException {
    return !volume.content(path, Set.of()).equals(ABSENT);
  }

  /// A conflict covers all that lies below it. In a checkout, untracked files are no source code
  /// and may depend on each other, so those of a directory arrive together or not at all.
  private void spreadConflicts() {
    var conflicts = new HashSet<String>();
    var mixed = new HashSet<String>();
    actions.forEach((path, action) -> {
      if (action == SEED_ACTION_CONFLICT) {
        conflicts.add(path);
        if (!tracked.contains(path) && isWithin(path, client.getCheckoutsList())) {
          mixed.add(parent(path));
        }
      }
    });
    actions.replaceAll((path, action) ->
        (action == SEED_ACTION_ADD || action == SEED_ACTION_REPLACE)
                && (isWithin(path, conflicts) || (!tracked.contains(path) && isWithin(path, mixed)))
            ? SEED_ACTION_CONFLICT
            : action);
  }

  /// The required paths at which the volume has nothing, or only an empty directory.
  static List<String> lacking(SeedManifest client, Tree volume) throws IOException {
    var lacking = new TreeSet<String>();
    for (var path : client.getRequiredList()) {
      var present = volume.content(path, Set.of());
      if (present.equals(ABSENT)
          || (present.equals(DIRECTORY) && volume.children(path).isEmpty())) {
        lacking.add(path);
      }
    }
    return List.copyOf(lacking);
  }
}
