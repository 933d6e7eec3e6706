package dev.skein.worker.volume.job;

import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/// Copies the volumes of a move between two nodes. Of each volume it copies `NAME/volume`,
/// `NAME/seed` if there is one, and `NAME/_data/`, and nothing else. Thread-safe; calls block.
public interface VolumeCopier {
  /// Lets the job's target, and nobody else, read the job's volumes.
  ///
  /// @param volumes the directory that has `NAME/` for each volume
  Serving serve(VolumeOrder order, Path volumes) throws IOException;

  /// An open port. Closing it ends the copies that are under way.
  interface Serving extends AutoCloseable {
    int port();

    @Override
    void close();
  }

  /// Makes the first passes in the phase COPYING, and the last pass with its verification in
  /// FINISHING. Resumes after an earlier call. After an interrupt it throws as soon as nothing
  /// writes to `staging`.
  ///
  /// @param staging has `NAME/` for each volume; the copier's own files there begin with `.copy`
  /// @return the size of the data
  /// @throws PermanentFailure if another try would not help; the caller tries again after other
  ///   failures
  long pull(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException;

  /// A failure that ends the job at once, such as a full disk.
  final class PermanentFailure extends IOException {
    private static final long serialVersionUID = 1;

    public PermanentFailure(String message) {
      super(message);
    }
  }
}
