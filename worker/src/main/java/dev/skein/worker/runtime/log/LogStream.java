package dev.skein.worker.runtime.log;

/// One of a task's output streams.
public enum LogStream {
  /// Standard output.
  STDOUT("stdout"),
  /// Standard error.
  STDERR("stderr");

  private final String fileName;

  LogStream(String fileName) {
    this.fileName = fileName;
  }

  /// The name of the stream's file in a task's log directory.
  public String fileName() {
    return fileName;
  }

  /// The stream in messages.
  public dev.skein.proto.v1.LogStream proto() {
    return this == STDOUT
        ? dev.skein.proto.v1.LogStream.LOG_STREAM_STDOUT
        : dev.skein.proto.v1.LogStream.LOG_STREAM_STDERR;
  }
}
