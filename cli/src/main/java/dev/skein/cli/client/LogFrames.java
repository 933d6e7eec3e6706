package dev.skein.cli.client;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/// Splits Docker's multiplexed log stream into frames: one byte for the stream, three zeros, a
/// big-endian 32-bit length, then the payload.
public final class LogFrames {
  /// Frames of standard output.
  public static final int STDOUT = 1;

  /// Frames of standard error.
  public static final int STDERR = 2;

  /// Frames with an error from the daemon.
  public static final int SYSTEM_ERROR = 3;

  /// Frames with a remark of the daemon that is no error.
  public static final int NOTICE = 4;

  /// Maximum length of a frame, in bytes.
  public static final int FRAME_BYTES_MAX = 16 * 1024 * 1024;

  private static final int HEADER_BYTES = 8;

  private final InputStream in;

  /// Reads frames from the stream.
  public LogFrames(InputStream in) {
    this.in = in;
  }

  /// One frame.
  ///
  /// @param stream [#STDOUT], [#STDERR], [#SYSTEM_ERROR] or [#NOTICE]
  /// @param payload usually a line with its newline; owned by the caller
  @SuppressWarnings("ArrayRecordComponent") // Frames are consumed at once and never compared.
  public record Frame(int stream, byte[] payload) {}

  /// The next frame, or null if the stream ended after a complete one.
  public @Nullable Frame next() throws IOException {
    byte[] header = in.readNBytes(HEADER_BYTES);
    if (header.length == 0) {
      return null;
    }
    if (header.length < HEADER_BYTES) {
      throw new EOFException("the log ended in the middle of a line");
    }
    int stream = header[0];
    int length = ByteBuffer.wrap(header, 4, 4).getInt();
    if (stream < 0 || stream > NOTICE || length < 0 || length > FRAME_BYTES_MAX) {
      throw new IOException("the log is malformed: stream " + stream + ", length " + length);
    }
    byte[] payload = new byte[length];
    if (in.readNBytes(payload, 0, length) < length) {
      throw new EOFException("the log ended in the middle of a line");
    }
    return new Frame(stream == 0 ? STDOUT : stream, payload);
  }
}
