package dev.skein.worker.volume.copy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.skein.common.file.TextFile;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Programs;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Subprocess;
import dev.skein.worker.volume.Watch;
import dev.skein.worker.volume.store.VolumeStaging;
import dev.skein.worker.volume.store.VolumeView;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// A copy of a volume on its own node, which receives only the files that have changed since
/// [#begin]. The caller may put a placeholder with the right size and mtime in place of any other
/// file. A placeholder keeps its inode exactly as long as its file is unchanged.
public final class LocalVolumeCopy {
  private static final int VANISHED = 24;
  private static final int POLL_MILLIS = 20;

  /// The node can't make this copy, so the volume must be read where it is.
  public static final class Impossible extends IOException {
    public Impossible(String message) {
      super(message);
    }
  }

  private final Path notes;
  private final Path directory;
  private long replaced;

  /// @param place a directory for this copy alone, which is made if it is missing
  public LocalVolumeCopy(Path place) {
    notes = place;
    directory = place.resolve("copy");
  }

  public Path directory() {
    return directory;
  }

  /// Empties the copy, and notes the present state of the volume's files.
  public void begin(Path volume, Instant now) throws IOException, InterruptedException {
    if (Programs.find("rsync").isEmpty()) {
      throw new Impossible("the node lacks the package rsync");
    }
    delete();
    Files.createDirectories(directory);
    try (var view = VolumeView.of(volume)) {
      list(view.path(), now, () -> {});
    }
  }

  /// Copies the files that have changed since the previous pass.
  ///
  /// @param isLive whether tasks write to the volume meanwhile
  public void update(Path volume, Instant now, boolean isLive, Watch watch)
      throws IOException, InterruptedException {
    try (var view = VolumeView.of(volume)) {
      copyChanges(view.path(), now, isLive, watch);
    }
  }

  private void copyChanges(Path volume, Instant now, boolean isLive, Watch watch)
      throws IOException, InterruptedException {
    var changes = list(volume, now, watch);
    requireRoom(changes.lacking);
    copyLarge(volume, changes.large, watch);
    // Without the second `X`, rsync leaves out attributes of its own.
    var command = new ArrayList<>(List.of(Programs.require("rsync"), "-rlptgoDHAXX"));
    command.addAll(List.of("--numeric-ids", "--delete", "--sparse", "--modify-window=-1"));
    command.addAll(Rsync.labelFilters(notes));
    // Rsync can't begin in a view that is attached nowhere.
    VolumeStaging.PARTS.stream()
        .map(volume.toAbsolutePath()::resolve)
        .filter(Files::exists)
        .forEach(it -> command.add(it.toString()));
    command.add(directory.toAbsolutePath() + "/");
    var code = run(Rsync.command(command).stdout(Redirect.DISCARD), notes, watch);
    if (code != 0 && !isLive) {
      throw new Impossible(code == VANISHED ? "files have vanished" : complaint());
    }
  }

  /// `cp` is several times as fast as rsync, and shares the blocks where the file system has
  /// reflinks. Rsync then sets the other attributes, and copies any file for which this has failed.
  private void copyLarge(Path volume, List<String> names, Watch watch)
      throws IOException, InterruptedException {
    if (!names.isEmpty()) {
      var command = new ArrayList<>(List.of(Programs.require("cp"), "-RP", "--parents"));
      command.addAll(List.of("--reflink=auto", "--preserve=timestamps", "--"));
      command.addAll(names);
      command.add(directory.toAbsolutePath().toString());
      var _ = run(Rsync.command(command), volume, watch);
    }
  }

  private ChangeDetector list(Path volume, Instant now, Watch watch)
      throws IOException, InterruptedException {
    var list = Files.writeString(notes.resolve("files"), ChangeDetector.header(now), ISO_8859_1);
    VolumeView.sync(volume.resolve("_data"));
    var command = new ArrayList<>(List.of(Programs.require("find")));
    VolumeStaging.PARTS.stream()
        .filter(it -> Files.exists(volume.resolve(it)))
        .forEach(command::add);
    command.addAll(List.of("-type", "f", "-printf", ChangeDetector.FORMAT));
    // A file that the list lacks has no fingerprint in the next pass, so that pass copies it.
    var code = run(Rsync.command(command).stdout(Redirect.appendTo(list.toFile())), volume, watch);
    if (code != 0 && !complaint().contains("No such file")) {
      throw new Impossible(complaint());
    }
    try (var fingerprints = new FileFingerprints(notes)) {
      var changes =
          new ChangeDetector(directory.toRealPath(), fingerprints, notes) {
            @Override
            void outdate(Path file) throws IOException {
              keepInode(file);
            }
          };
      Files.copy(list, changes);
      fingerprints.commit();
      return changes;
    }
  }

  /// Removes a file from the copy, so that its successor can't get the same inode.
  private void keepInode(Path file) throws IOException {
    var kept = Files.createDirectories(notes.resolve("replaced")).resolve("" + replaced++);
    Files.move(file, kept);
    if ((int) Files.getAttribute(kept, "unix:nlink") == 1) {
      Files.write(kept, new byte[0], StandardOpenOption.TRUNCATE_EXISTING);
    } else {
      Files.delete(kept);
    }
  }

  private int run(Subprocess program, Path from, Watch watch)
      throws IOException, InterruptedException {
    program.directory(from).stderr(Redirect.to(notes.resolve("errors").toFile()));
    var process = program.tied(Signal.KILL).start();
    try {
      while (!process.waitFor(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
        watch.tick();
        requireRoom(0);
      }
      return process.exitValue();
    } finally {
      process.descendants().forEach(ProcessHandle::destroyForcibly);
      process.destroyForcibly().onExit().completeOnTimeout(process, 5, TimeUnit.SECONDS).join();
    }
  }

  private String complaint() throws IOException {
    var said = new String(TextFile.firstBytes(notes.resolve("errors"), 400), ISO_8859_1);
    return said.lines().findFirst().orElse("the copy has failed");
  }

  /// Throws unless the tasks would keep their reserve of the disk.
  public void requireRoom(long bytes) throws IOException {
    if (!DiskCaches.makeRoomAboveReserve(notes, bytes)) {
      throw new Impossible("the disk has no room for a copy of the changed files");
    }
  }

  /// Throws unless so many further files would leave a tenth of the disk's inodes free.
  public void requireInodes(long count) throws IOException {
    if (!DiskCaches.makeRoomForFiles(notes, count).keepsInodes(count)) {
      throw new Impossible("the disk has too few inodes for a copy");
    }
  }

  public void delete() throws IOException {
    FileTree.delete(notes);
  }
}
