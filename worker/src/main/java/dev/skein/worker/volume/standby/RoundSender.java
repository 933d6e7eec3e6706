package dev.skein.worker.volume.standby;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;

/// The owner's side of a standby's rounds. Keep one instance for all rounds of a standby, and serve
/// one round at a time. Calls block, and belong on a platform thread.
@SuppressWarnings("DoNotCallSuggester")
public final class RoundSender {
  /// Keeps the tasks from writing.
  public interface Pause {
    /// Freezes the tasks, runs the work, and thaws them. Throws unless they were frozen throughout.
    void during(Frozen work) throws IOException, InterruptedException;
  }

  /// Work that runs while the tasks are frozen.
  public interface Frozen {
    void run(Watch watch) throws IOException, InterruptedException;
  }

  /// Throws when the freeze has ended, or its limit has passed.
  public interface Watch {
    void tick() throws IOException;
  }

  /// @param volumes has a directory for each of the names
  /// @param spool a directory for this standby alone, on the volumes' file system. It is made if it
  ///   is missing, and lasts from round to round. The caller deletes it when the standby ends.
  public RoundSender(Path volumes, List<String> names, Path spool, InstantSource clock) {}

  /// Answers one [StandbyCopy#fetch], and returns when the target has read it all. A failure is
  /// sent to the target as a sentence, and then thrown.
  public void serve(InputStream in, OutputStream out, Pause pause)
      throws IOException, InterruptedException {
    throw new IOException("this build serves no rounds");
  }

  /// Works like [#serve] for volumes that nothing writes to, in one pass and without a spool.
  public void serveSealed(InputStream in, OutputStream out)
      throws IOException, InterruptedException {
    throw new IOException("this build serves no rounds");
  }
}
