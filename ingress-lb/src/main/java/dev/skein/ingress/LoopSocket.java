package dev.skein.ingress;

import java.io.IOException;

/// A socket that [MeshLoop#close] closes after the current batch of events.
interface LoopSocket {
  /// Stops events; false if it was called before. [#dispose] must follow.
  boolean beginClose();

  /// Closes the socket and ends its registration.
  void dispose() throws IOException;
}
