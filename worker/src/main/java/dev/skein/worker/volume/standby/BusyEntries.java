package dev.skein.worker.volume.standby;

import dev.skein.host.archive.ConfinedTree;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.RoundEntry;
import dev.skein.worker.volume.Watch;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The few entries of large volumes that keep changing, so that a freeze can visit only those. A
/// walk after the thaw then has to prove that all other entries are as they were before the freeze,
/// and so during it. For one thread and one freeze.
final class BusyEntries {
  /// A freeze walks smaller volumes in a few hundredths of a second.
  static final int ENTRIES_MIN = 1_000;

  /// Limits the memory, and the time that a freeze spends on a directory which is new.
  private static final int VISITS_MAX = 20_000;

  private final VolumeScanner scanner;
  private final List<Path> listing;

  /// The listing's unsettled entries, and the entries in its unsettled directories.
  private final NavigableMap<String, RoundEntry> known;

  /// What the freeze has found, and the directories whose names it has all seen.
  private final NavigableMap<String, RoundEntry> seen = new TreeMap<>();

  private final Set<String> listed = new HashSet<>();
  private final long pass = new SecureRandom().nextLong() | 1;
  private boolean isGivenUp;

  private BusyEntries(
      VolumeScanner scanner, List<Path> listing, NavigableMap<String, RoundEntry> known) {
    this.scanner = scanner;
    this.listing = listing;
    this.known = known;
  }

  /// Returns the busy entries of a live pass's listing, or null if a whole walk is as good.
  static @Nullable BusyEntries of(VolumeScanner scanner, List<Path> listing, int entriesMin)
      throws IOException {
    var known = new TreeMap<String, RoundEntry>();
    var count = 0L;
    try (var entries = new Listing(listing)) {
      for (RoundEntry entry; (entry = entries.next()) != null; count++) {
        var parent = known.get(parent(entry.getPath()));
        if (entry.getUnsettled() != 0 || (parent != null && parent.getUnsettled() != 0)) {
          known.put(entry.getPath(), entry);
        }
        if (known.size() > VISITS_MAX / 2) {
          return null;
        }
      }
    }
    return count < entriesMin || known.size() > count / 2
        ? null
        : new BusyEntries(scanner, listing, known);
  }

  private static String parent(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf(Listing.SEPARATOR)));
  }

  /// Under the freeze: passes on the busy files, and the new and changed ones in busy directories.
  void visit(VolumeScanner.Contents contents, Watch watch) throws IOException {
    try (var root = scanner.openRoot()) {
      for (var entry : known.values()) {
        if (entry.getUnsettled() != 0 && !seen.containsKey(entry.getPath())) {
          var names = Listing.names(entry.getPath());
          try (var parent = new ConfinedTree(root).open(names.subList(0, names.size() - 1))) {
            visit(parent, names.getLast(), entry.getPath(), contents, watch);
          } catch (NoSuchFileException _) {
            // A directory above it has changed, which its own visit or the proof finds.
          }
        }
      }
    }
  }

  private void visit(
      PathHandle directory, String name, String path, VolumeScanner.Contents contents, Watch watch)
      throws IOException {
    watch.tick();
    var depth = Listing.names(path).size();
    isGivenUp |= seen.size() > VISITS_MAX || depth > VolumeScanner.DEPTH_MAX;
    var status = isGivenUp ? null : FileStatus.find(directory, name);
    if (status == null || status.type() == PathHandle.Type.SOCKET) {
      return;
    }
    var old = known.get(path);
    if (old != null && old.getUnsettled() == 0 && scanner.isSame(old, status)) {
      seen.put(path, old);
      return;
    }
    try (var file = directory.child(name)) {
      var entry = scanner.describe(path, file).setUnsettled(pass).build();
      seen.put(path, entry);
      if (Listing.isRegular(entry)) {
        contents.read(entry, file, old != null && old.getId() == entry.getId());
      } else if (Listing.type(entry) == PathHandle.Type.DIRECTORY) {
        listed.add(path);
        file.list(child -> {
          if (depth > 1 || VolumeStaging.PARTS.contains(child)) {
            visit(file, child, path + Listing.SEPARATOR + child, contents, watch);
          }
        });
      }
    }
  }

  /// At the end of the freeze: whether all that it has visited is still the same.
  boolean areUnchanged(Watch watch) throws IOException {
    try (var root = scanner.openRoot()) {
      for (var entry : seen.values()) {
        watch.tick();
        try (var file = new ConfinedTree(root).open(Listing.names(entry.getPath()))) {
          if (!scanner.isSame(entry, FileStatus.of(file))) {
            return false;
          }
        } catch (NoSuchFileException _) {
          return false;
        }
      }
    }
    return true;
  }

  /// After the thaw: writes the listing of the freeze's instant, and returns whether it is proven.
  boolean prove(ListingWriter next, Watch watch) throws IOException {
    if (isGivenUp) {
      return false;
    }
    var others = merge(next, watch);
    return scanner.countUnchanged(next.end(), path -> !seen.containsKey(path), watch) == others;
  }

  /// Returns the number of entries that the freeze has not visited.
  private long merge(ListingWriter out, Watch watch) throws IOException {
    var rest = new TreeMap<>(seen);
    var others = 0L;
    String gone = null;
    try (var entries = new Listing(listing)) {
      for (RoundEntry entry; (entry = entries.next()) != null; watch.tick()) {
        var path = entry.getPath();
        while (!rest.isEmpty() && rest.firstKey().compareTo(path) <= 0) {
          out.write(rest.pollFirstEntry().getValue());
        }
        if (gone != null && path.startsWith(gone)) {
          continue;
        }
        var found = seen.get(path);
        if (found == null && !listed.contains(parent(path))) {
          out.write(entry);
          others++;
        } else if (found == null || Listing.type(found) != PathHandle.Type.DIRECTORY) {
          gone = path + Listing.SEPARATOR;
        }
      }
      for (var entry : rest.values()) {
        out.write(entry);
      }
    }
    return others;
  }
}
