package dev.skein.chaos.fault;

import dev.skein.cli.dev.DevNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;

/// Stops processes until a fault ends, together with those that they start meanwhile.
final class Freeze {

  /// Stopped processes start no others, but a daemon that goes on may start tasks without end.
  private static final int ROUNDS_MAX = 5;

  private static final String WAKE = "kill -s CONT $(cat \"$0\"); rm -f \"$0\"";

  /// Finds the processes to stop.
  @FunctionalInterface
  interface Finder {
    List<Long> find() throws IOException;
  }

  private Freeze() {}

  /// Arms the dead-man process and stops the processes.
  ///
  /// @param undo commands to run before the processes go on
  static Injection of(FaultTarget target, Finder finder, List<List<String>> undo)
      throws IOException {
    var file = Files.createTempFile(target.host().beside("."), "frozen", "");
    var commands = new ArrayList<>(undo);
    commands.add(List.of("sh", "-c", WAKE, file.toString()));
    var deadman = target.arm(commands);
    var stopped = new HashSet<Long>();
    for (var round = 0; round < ROUNDS_MAX; round++) {
      var found = finder.find().stream().filter(stopped::add).toList();
      if (found.isEmpty()) {
        break;
      }
      Files.write(file, found.stream().map(String::valueOf).toList(), StandardOpenOption.APPEND);
      DevNode.signal("STOP", found);
    }
    return deadman::fire;
  }
}
