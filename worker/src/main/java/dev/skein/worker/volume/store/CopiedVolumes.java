package dev.skein.worker.volume.store;

import dev.skein.common.file.AtomicFile;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.VolumeJob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;

/// Gives the volumes that a job has copied from another stack the job's own names.
public final class CopiedVolumes {
  private CopiedVolumes() {}

  /// Returns the names that the job's volumes have in its checkpoint, sorted.
  public static List<String> sourceNames(VolumeJob job) {
    return job.getVolumesList().stream()
        .map(name -> job.getCopyOfOrDefault(name, name))
        .sorted()
        .toList();
  }

  /// Returns an empty directory in the staging directory, for the volumes under their old names.
  public static Path begin(VolumeJob job, Path staging) throws IOException {
    var copies = staging.resolve(".copy-sources");
    new DurableChanges().erase(copies);
    for (var name : sourceNames(job)) {
      Mounts.checkName(name);
    }
    return Files.createDirectories(copies);
  }

  /// Moves the volumes from that directory to their places, without their descriptions, which have
  /// the other stack's labels.
  public static void rename(VolumeJob job, Path copies, Path staging) throws IOException {
    for (var name : job.getVolumesList()) {
      var copy = copies.resolve(job.getCopyOfOrDefault(name, name));
      if (!Files.isDirectory(copy, LinkOption.NOFOLLOW_LINKS)) {
        throw new IOException("the copy lacks volume " + name);
      }
      Files.deleteIfExists(copy.resolve("volume"));
      AtomicFile.rename(copy, staging.resolve(name));
    }
    Files.delete(copies);
  }
}
