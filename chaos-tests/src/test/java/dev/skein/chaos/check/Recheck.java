package dev.skein.chaos.check;

import dev.skein.chaos.history.HistoryReader;
import dev.skein.chaos.history.OperationHistory;
import dev.skein.chaos.history.StateCopy;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;

/// Checks a recorded history again, from the command line: `recheck FILE`. For a failed run, this
/// gives the same verdicts, including witnesses.
public final class Recheck {
  private Recheck() {}

  public static void main(String[] args) throws IOException {
    try (var out =
        new PrintStream(new FileOutputStream(FileDescriptor.out), true, StandardCharsets.UTF_8)) {
      System.exit(run(args, out));
    }
  }

  /// Prints the verdicts, one after the other.
  ///
  /// @return 0 if all hold, 1 if one is violated, 2 if one is undecided or there is no history
  static int run(String[] args, PrintStream out) throws IOException {
    if (args.length != 1) {
      out.println("usage: recheck FILE");
      return 2;
    }
    var code = 0;
    for (var verdict : verdicts(HistoryReader.read(Path.of(args[0])))) {
      out.println(verdict);
      code =
          switch (verdict) {
            case Verdict.Held _ -> code;
            case Verdict.Violated _ -> 1;
            case Verdict.Undecided _ -> code == 1 ? 1 : 2;
          };
    }
    return code;
  }

  /// The verdicts on a history alone, without its cluster.
  public static List<Verdict> verdicts(OperationHistory history) {
    var operations = history.operations();
    var copies = history.copies();
    var managers = copies.stream().map(StateCopy::manager).collect(Collectors.toSet());
    return List.of(
        Linearizability.check(operations),
        IndexOrderCheck.check(operations),
        EqualStatesCheck.check(copies, managers),
        WatchOrderCheck.check(operations, history.notices(), 0));
  }
}
