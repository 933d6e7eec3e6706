package dev.skein.worker.engine;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.local.BlockingCalls;
import java.io.Closeable;
import java.io.IOException;

/// A client's connection to a process. One thread carries the output while others give input.
interface ProcessSession extends Closeable {
  /// Sends the output to its end, and returns the exit code.
  int carry(BlockingCalls.Sink<ExecOutput> sink) throws Exception;

  /// Blocks until the process has room for the bytes.
  void write(ByteString bytes) throws Exception;

  /// Ends the process's input.
  void endInput() throws Exception;

  void resize(TerminalSize size) throws IOException;
}
