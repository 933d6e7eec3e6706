package dev.skein.api.backend;

import dev.skein.api.http.Response;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Arrays;

/// A connection's two directions as Java's streams, for the request's virtual thread. They yield
/// after each part: a fast client never makes that thread wait, and it would keep others from
/// running.

public final class ByteStreams {
  private ByteStreams() {}

  public static OutputStream of(Response.Sink sink) {
    return new OutputStream() {
      @Override
      public void write(int b) throws IOException {
        write(new byte[] {(byte) b});
      }

      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        try {
          sink.write(Arrays.copyOfRange(bytes, offset, offset + length));
        } catch (InterruptedException e) {
          throw interrupted(e);
        }
        letOthersRun();
      }
    };
  }

  public static InputStream of(Response.Source source) {
    return new InputStream() {
      private InputStream part = InputStream.nullInputStream();
      private boolean ended;

      @Override
      public int read() throws IOException {
        return filled().read();
      }

      @Override
      public int read(byte[] bytes, int offset, int length) throws IOException {
        return length == 0 ? 0 : filled().read(bytes, offset, length);
      }

      private InputStream filled() throws IOException {
        if (!ended && part.available() == 0) {
          letOthersRun();
          try {
            part = source.read().newInput();
            ended = part.available() == 0;
          } catch (InterruptedException e) {
            throw interrupted(e);
          }
        }
        return part;
      }
    };
  }

  @SuppressWarnings("ThreadPriorityCheck") // Virtual threads are never preempted.
  private static void letOthersRun() {
    Thread.yield();
  }

  private static IOException interrupted(InterruptedException cause) {
    Thread.currentThread().interrupt();
    return new IOException("the daemon is shutting down", cause);
  }
}
