package dev.skein.cli.client;

import java.io.IOException;
import java.io.InputStream;

/// Reads a body and no further, so that the connection can be reused. Drops the trailers of a
/// chunked body (RFC 9112, section 7.1).
final class BodyInputStream extends InputStream {
  private final HttpConnection connection;
  private final InputStream in;
  private long left;
  private boolean first = true;
  private boolean lastChunk;

  /// @param length in bytes; negative for a chunked body
  BodyInputStream(HttpConnection connection, InputStream in, long length) {
    this.connection = connection;
    this.in = in;
    left = Math.max(0, length);
    lastChunk = length >= 0;
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
  }

  @Override
  public int read(byte[] buffer, int offset, int length) throws IOException {
    if (length == 0) {
      return 0;
    }
    if (left == 0 && !nextChunk()) {
      connection.answerEnded();
      return -1;
    }
    int count = in.read(buffer, offset, (int) Math.min(length, left));
    if (count < 0) {
      throw new IOException("the connection was closed in the middle of the answer");
    }
    left -= count;
    return count;
  }

  private boolean nextChunk() throws IOException {
    if (lastChunk) {
      return false;
    }
    if (!first) {
      connection.readLine();
    }
    first = false;
    String size = connection.readLine();
    int extension = size.indexOf(';');
    left = HttpConnection.parse((extension < 0 ? size : size.substring(0, extension)).strip(), 16);
    if (left == 0) {
      lastChunk = true;
      for (int trailers = 0; !connection.readLine().isEmpty(); trailers++) {
        if (trailers >= HttpConnection.HEADERS_MAX) {
          throw new IOException(
              "the answer has more than " + HttpConnection.HEADERS_MAX + " trailers");
        }
      }
      return false;
    }
    return true;
  }
}
