package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.file.ChecksummedFile;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.worker.volume.store.CheckpointStore;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;

/// The volume `orders` of a release's data. The node w1 has the volume and an earlier checkpoint,
/// and m1 has the standby.
public final class RecordedVolume {
  public static final String IN_CHECKPOINT = "before the checkpoint\n";
  public static final String IN_STANDBY = IN_CHECKPOINT + "after the checkpoint\n";

  private RecordedVolume() {}

  /// Fails unless a copy of the volume has all recorded files.
  ///
  /// @param copy the directory that has `_data`
  /// @param entries the text of the one file that differs between the copies
  public static void requireWhole(Path copy, String entries) throws IOException {
    var data = copy.resolve("_data");
    assertThat(data.toFile().list()).containsExactlyInAnyOrder("entries", "latest", "tables");
    assertThat(Files.readString(data.resolve("entries"))).isEqualTo(entries);
    assertThat(Files.readSymbolicLink(data.resolve("latest"))).hasToString("entries");
    var pages = data.resolve("tables/pages");
    assertThat(Files.readString(pages)).isEqualTo("a row\n".repeat(5000));
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(pages)))
        .isEqualTo("rw-------");
  }

  static CheckpointStore checkpoints(Path dataRoot) {
    return new VolumeStore(dataRoot.resolve("volumes"), InstantSource.system()).checkpoints();
  }

  /// Lets a node's checkpoints expire tomorrow. A daemon would rightly delete them a year after the
  /// recording. `ReleasedDataTest` reads them unchanged.
  public static void postponeExpiry(Path dataRoot) throws IOException {
    var tomorrow = Instant.now().plus(Duration.ofDays(1));
    for (var checkpoint : checkpoints(dataRoot).list()) {
      var postponed = VolumeCheckpoint.newBuilder(checkpoint);
      postponed.getExpiresAtBuilder().setSeconds(tomorrow.getEpochSecond());
      var file = dataRoot.resolve("volumes/.checkpoints/" + checkpoint.getId() + "/.kept");
      ChecksummedFile.write(file, postponed.build().toByteArray(), true);
    }
  }
}
