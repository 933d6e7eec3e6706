package dev.skein.worker.runtime.container;

import dev.skein.host.process.Signal;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Notices a [SharedRelay] that has stopped working, because every container would soon block in
/// its output. One thread at a time calls [#tend].
final class RelayWatch {
  private static final Logger LOG = LoggerFactory.getLogger(RelayWatch.class);

  /// Calls without an answer after which the relay is continued, which loses no output.
  private static final int CONTINUE_AFTER = 1;

  /// The same until the relay is killed, and [LogRelay] starts another.
  private static final int KILL_AFTER = 10;

  private final Path directory;
  private @Nullable SocketChannel asked;
  private int unanswered;

  /// @param directory holds the relay's socket
  RelayWatch(Path directory) {
    this.directory = directory;
  }

  /// Reads the last call's answer, and asks again. The relay hangs up on a caller that sends
  /// nothing.
  ///
  /// @param mayKill false while the disk is at fault, where another relay would hang too
  void tend(boolean mayKill) {
    try {
      if (asked != null && asked.read(ByteBuffer.allocate(1)) == 0) {
        revive(mayKill);
        return;
      }
      close();
      asked = SharedRelay.connect(directory);
      asked.shutdownOutput();
    } catch (IOException noRelay) {
      close();
    }
  }

  private void revive(boolean mayKill) throws IOException {
    unanswered++;
    if (unanswered == CONTINUE_AFTER) {
      SharedRelay.processes(directory).signal(Signal.CONT);
    } else if (unanswered >= KILL_AFTER && mayKill) {
      LOG.warn("the log relay does not answer, and is replaced");
      SharedRelay.processes(directory).kill();
      close();
    }
  }

  private void close() {
    try (var _ = asked) {
      asked = null;
      unanswered = 0;
    } catch (IOException e) {
      LOG.debug("a call of the log relay did not close", e);
    }
  }
}
