package dev.skein.manager.backup;

import dev.skein.common.file.DurableFile;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.Cluster;
import dev.skein.state.ClusterBackup;
import dev.skein.state.seal.Passphrase;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/// Stores backups in a directory as `skein-CLUSTER-TIME.backup`. Never touches other files. Blocks
/// on the disk.
public final class BackupDirectory {
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
  private static final String NAME_END = "[0-9]{8}T[0-9]{6}Z\\.backup";

  private final Path directory;
  private final String prefix;

  /// A restored swarm adds the restore's index to `CLUSTER`, so that neither a test restore nor the
  /// restore of a wrong file deletes the original's backups.
  public BackupDirectory(Path directory, Cluster cluster) {
    var restored = cluster.hasRestoration() ? "r" + cluster.getRestoration().getIndex() + "-" : "";
    this.directory = directory;
    this.prefix = "skein-" + cluster.getId() + "-" + restored;
  }

  /// Writes a backup with mode 0600 and reads it back. Only then does the file get its name.
  ///
  /// @throws IOException also if the directory is missing: its disk may not be mounted
  public Path add(ClusterBackup backup, Passphrase passphrase, SecureRandom random)
      throws IOException {
    if (!Files.isDirectory(directory)) {
      throw new IOException(directory + " is no directory: create or mount it on every manager");
    }
    for (var unfinished : files("[0-9]+\\.tmp")) {
      Files.deleteIfExists(unfinished);
    }
    var file =
        directory.resolve(
            prefix + TIME.format(Times.instant(backup.info().getCreatedAt())) + ".backup");
    var temporary = Files.createTempFile(directory, prefix, ".tmp");
    try (var channel = FileChannel.open(temporary);
        var out = Files.newOutputStream(temporary)) {
      backup.write(out, passphrase, random);
      channel.force(true);
      var _ = ClusterBackup.verify(Channels.newInputStream(channel), passphrase);
      DurableFile.rename(temporary, file);
    } finally {
      Files.deleteIfExists(temporary);
    }

    return file;
  }

  /// Deletes the oldest backups until `keep` are left.
  ///
  /// @param latest stays even if a wrong clock gave others a later name
  /// @param keep at least 1
  void prune(Path latest, long keep) throws IOException {
    for (var old :
        files(NAME_END).stream().filter(file -> !file.equals(latest)).skip(keep - 1).toList()) {
      Files.deleteIfExists(old);
    }
  }

  /// Returns this cluster's files, latest first.
  private List<Path> files(String end) throws IOException {
    var name = Pattern.compile(Pattern.quote(prefix) + end);
    try (var all = Files.list(directory)) {
      return all.filter(file -> name.matcher(file.getFileName().toString()).matches())
          .sorted(Comparator.reverseOrder())
          .toList();
    }
  }
}
