package dev.skein.ingress.socket;

import java.io.IOException;

/// A socket that its event loop closes after the current batch of events.
public interface LoopSocket {
  /// Stops events; false if it was called before. [#dispose] must follow.
  boolean beginClose();

  /// Closes the socket and ends its registration.
  void dispose() throws IOException;
}
