package dev.skein.cli.image;

import dev.skein.common.file.AtomicFile;
import dev.skein.host.file.FileTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// What the client remembers to save time, in `~/.cache/skein`. All works without it.
public record UserCache(Map<String, String> environment, Instant now) {
  private static final Duration KEPT = Duration.ofDays(30);

  /// For what a killed client has left.
  private static final Duration TEMPORARY_KEPT = Duration.ofDays(1);

  private @Nullable Path directory() {
    var base = environment.getOrDefault("XDG_CACHE_HOME", "");
    if (!base.startsWith("/")) {
      base = environment.getOrDefault("HOME", "");
      if (!base.startsWith("/")) {
        return null;
      }
      base += "/.cache";
    }
    try {
      var directory =
          Files.createDirectories(
              Path.of(base, "skein", "images"),
              PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
      return Files.isWritable(directory) ? directory : null;
    } catch (IOException _) {
      return null;
    }
  }

  /// A directory for large temporary files. The system's is the last choice, as it may be memory.
  public Path scratch() {
    var chosen = environment.getOrDefault("TMPDIR", "");
    var directory = chosen.startsWith("/") ? Path.of(chosen) : directory();
    return directory != null ? directory : Path.of(System.getProperty("java.io.tmpdir"));
  }

  List<String> read(String name) {
    var directory = directory();
    try {
      return directory == null ? List.of() : Files.readAllLines(directory.resolve(name));
    } catch (IOException _) {
      return List.of();
    }
  }

  /// Replaces an entry, and removes old ones.
  void write(String name, List<String> lines) {
    var directory = directory();
    if (directory == null) {
      return;
    }
    try (var listing = Files.list(directory)) {
      for (var file : listing.toList()) {
        var kept =
            file.getFileName().toString().startsWith(CommandWorkspace.PREFIX)
                ? TEMPORARY_KEPT
                : KEPT;
        if (Files.getLastModifiedTime(file).toInstant().isBefore(now.minus(kept))) {
          FileTree.deleteOwn(file);
        }
      }
      var next = Files.write(Files.createTempFile(directory, CommandWorkspace.PREFIX, ""), lines);
      AtomicFile.rename(next, directory.resolve(name));
    } catch (IOException _) {
      // The next command takes longer.
    }
  }
}
