package dev.skein.chaos.sabotage;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Semaphore;

/// Lets a daemon leak as it starts: `-javaagent:JAR=RESOURCE:AMOUNT`. The resource is `memory` in
/// MiB, `descriptors` or `threads`.
public final class LeakAgent {
  /// Keeps the collector from closing the files.
  private static final List<FileChannel> OPEN = new ArrayList<>();

  private LeakAgent() {}

  /// Called by the JVM before the daemon's `main`.
  public static void premain(String argument) throws IOException {
    var words = argument.split(":", 2);
    for (var left = Integer.parseInt(words[1]); left > 0; left--) {
      switch (words[0]) {
        case "memory" -> Arena.global().allocate(1 << 20).fill((byte) 1);
        case "descriptors" -> OPEN.add(FileChannel.open(Path.of("/dev/null")));
        case "threads" ->
            Thread.ofPlatform().daemon().start(new Semaphore(0)::acquireUninterruptibly);
        default -> throw new IllegalArgumentException("can't leak " + words[0]);
      }
    }
  }
}
