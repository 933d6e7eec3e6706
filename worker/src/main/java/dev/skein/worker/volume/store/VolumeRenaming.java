package dev.skein.worker.volume.store;

import dev.skein.host.file.FileTree;
import dev.skein.host.file.KeyedLock;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.RenameQuestion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.util.function.Predicate;
import java.util.stream.Stream;

/// Gives a volume another name. One rename of its directory commits the change, so after a crash
/// the volume is complete under exactly one of the names. Thread-safe.
record VolumeRenaming(VolumeStore store, KeyedLock busy, VolumeDirectories directories) {
  private static final String STACK_LABEL = "com.docker.stack.namespace";

  void rename(RenameQuestion asked, Predicate<String> runs) throws IOException {
    var names = Stream.of(asked.getFrom(), asked.getTo()).distinct().sorted().toList();
    names.forEach(Mounts::checkName);
    store.requireFreeName(asked.getTo());
    if (names.size() == 1) {
      directories.existing(asked.getFrom());
    }
    // The order of the locks prevents a deadlock with the opposite rename.
    store.exclusively(
        names.getFirst(),
        () ->
            busy.exclusively(
                names.getLast(),
                () -> {
                  requireUnused(asked.getFrom(), asked.getTo(), runs);
                  relabel(asked);
                  move(asked.getFrom(), asked.getTo());
                  return asked;
                }));
    store.disksChanged();
  }

  private void requireUnused(String from, String to, Predicate<String> runs) throws IOException {
    directories.existing(from);
    store.requireFreeName(to);
    var guard = store.guard();
    guard.requireOpen(from, "");
    guard.requireOpen(to, "");
    if (guard.copying.contains(from)
        || !guard.oneOffs(from).isEmpty()
        || store.users(from).stream().anyMatch(id -> store.isStarting(id) || runs.test(id))) {
      throw new IOException(
          "volume %s is in use by a container or by \"skein cp\"".formatted(from));
    }
    store.roots().dropStaleLink(to);
    if (Files.exists(store.root().resolve(to), LinkOption.NOFOLLOW_LINKS)) {
      throw new IOException(
          "%s is in the way: remove it, or choose another name"
              .formatted(store.root().resolve(to)));
    }
  }

  /// `stack rm --volumes` goes by the label.
  private void relabel(RenameQuestion asked) throws IOException {
    var volume = directories.get(asked.getFrom()).toBuilder();
    if (volume.containsLabels(STACK_LABEL)) {
      volume.removeLabels(STACK_LABEL);
      if (!asked.getStack().isEmpty()) {
        volume.putLabels(STACK_LABEL, asked.getStack());
      }
      directories.write(volume.build());
    }
  }

  private void move(String from, String to) throws IOException {
    var roots = store.roots();
    var root = roots.of(from);
    // The tasks that have ended would release only the old name.
    FileTree.delete(roots.locate(from).resolve("users"));
    // On a second disk, a link that leads nowhere is no volume, before the rename or after it.
    roots.link(to, root);
    new DurableChanges().rename(root.resolve(from), root.resolve(to));
    roots.dropStaleLink(from);
    store.guard().created(to);
  }
}
