package dev.skein.api.dashboard;

import com.google.protobuf.ByteString;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Response;
import java.util.Base64;

/// The input that a tab sends into a stream. Thread-safe.
final class StreamInput implements Response.Source {
  private static final int UNREAD_BYTES_MAX = 1 << 20;

  private ByteString unread = ByteString.EMPTY;
  private boolean hasEnded;

  /// @throws ApiException 400 or 413. Waiting for room would hold up the tab's other calls.
  synchronized void add(String base64) {
    try {
      unread = unread.concat(ByteString.copyFrom(Base64.getDecoder().decode(base64)));
    } catch (IllegalArgumentException e) {
      throw ApiException.badRequest("Data must be base64");
    }
    if (unread.size() > UNREAD_BYTES_MAX) {
      throw new ApiException(413, "the command has left more than 1 MiB of input unread");
    }
    notifyAll();
  }

  synchronized void end() {
    hasEnded = true;
    notifyAll();
  }

  @Override
  public synchronized ByteString read() throws InterruptedException {
    while (unread.isEmpty() && !hasEnded) {
      wait();
    }
    var bytes = hasEnded ? ByteString.EMPTY : unread;
    unread = ByteString.EMPTY;
    return bytes;
  }
}
