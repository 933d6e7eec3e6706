package dev.skein.worker.volume.standby;

import dev.skein.proto.v1.StandbyRound;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// A standby's directory on its node. All state is on the disk, so an instance costs nothing. Calls
/// block, and only [#round] may run beside another call for the same directory.
@SuppressWarnings("DoNotCallSuggester")
public final class StandbyCopy {
  private final Path directory;

  /// @param directory for this standby alone; it is made if it is missing
  public StandbyCopy(Path directory) {
    this.directory = directory;
  }

  /// Downloads a round from [RoundSender#serve]. The round counts only after [#commit].
  ///
  /// @param progress gets the number of bytes that have arrived so far
  public void fetch(List<String> names, InputStream in, OutputStream out, LongConsumer progress)
      throws IOException {
    throw new IOException("this build fetches no rounds");
  }

  /// Makes the fetched round the standby's instant. Can be repeated.
  public void commit() throws IOException {}

  /// Writes the committed round into [#volumes], and to the disk. Can be repeated, and does nothing
  /// without such a round.
  public void apply() throws IOException {}

  /// Returns the latest committed round, or null before the first.
  public @Nullable StandbyRound round() throws IOException {
    return null;
  }

  /// Has a directory for each volume, which can be renamed into its place after [#apply].
  public Path volumes() {
    return directory.resolve("volumes");
  }
}
