package dev.skein.cli.client;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicLong;

/// Sends a body of unknown length, one chunk for each write (RFC 9112, section 7.1).
final class ChunkedOutputStream extends OutputStream {
  private final OutputStream out;
  private final AtomicLong chunks = new AtomicLong();
  private boolean broken;

  ChunkedOutputStream(OutputStream out) {
    this.out = out;
  }

  @Override
  public void write(int one) throws IOException {
    write(new byte[] {(byte) one}, 0, 1);
  }

  @Override
  public void write(byte[] bytes, int offset, int length) throws IOException {
    if (length > 0) {
      chunk(bytes, offset, length);
    }
  }

  /// Ends the body.
  void finish() throws IOException {
    chunk(new byte[0], 0, 0);
  }

  private void chunk(byte[] bytes, int offset, int length) throws IOException {
    broken = true;
    out.write((Integer.toHexString(length) + "\r\n").getBytes(StandardCharsets.ISO_8859_1));
    out.write(bytes, offset, length);
    out.write(new byte[] {'\r', '\n'});
    out.flush();
    broken = false;
    chunks.incrementAndGet();
  }

  /// How many chunks are sent; for any thread.
  long chunks() {
    return chunks.get();
  }

  /// Whether the connection has failed, rather than the source of the bytes.
  boolean isBroken() {
    return broken;
  }
}
