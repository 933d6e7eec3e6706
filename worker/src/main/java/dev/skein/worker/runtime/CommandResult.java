package dev.skein.worker.runtime;

/// The result of a command that ran beside a task.
///
/// @param code the exit code; that of a killed process after a timeout
/// @param timedOut whether it was killed because its time was over
/// @param output the beginning of its output on both streams, at most [#OUTPUT_BYTES_MAX]
public record CommandResult(int code, boolean timedOut, String output) {

  /// Further output is dropped. This is Docker's limit for a probe's output.
  public static final int OUTPUT_BYTES_MAX = 4096;
}
