package dev.skein.worker.runtime;

import dev.skein.host.process.Pipe;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// The daemon's ends of a command's streams.
///
/// @param outputs standard output, then standard error unless the command has a terminal
public record Stdio(Pipe input, List<Pipe> outputs) implements Closeable {

  /// Makes and opens the FIFOs `stdin`, `stdout` and, without a terminal, `stderr`. Delete them
  /// when the command has opened them.
  public static Stdio fifos(Path directory, boolean terminal) throws IOException {
    var stdio = new Stdio(Pipe.to(Pipe.makeFifo(directory.resolve("stdin"))), new ArrayList<>());
    try {
      for (var name : terminal ? List.of("stdout") : List.of("stdout", "stderr")) {
        stdio.outputs.add(Pipe.from(Pipe.makeFifo(directory.resolve(name))));
      }
      return stdio;
    } catch (IOException e) {
      stdio.close();
      throw e;
    }
  }

  /// Makes a pseudo-terminal, which is both input and output.
  public static Stdio terminal() throws IOException {
    var terminal = Pipe.terminal();
    return new Stdio(terminal, List.of(terminal));
  }

  @Override
  public void close() throws IOException {
    input.close();
    for (var output : outputs) {
      output.close();
    }
  }
}
