package dev.skein.overlay;

import java.io.IOException;
import java.io.Serial;

/// This node can't give a task the network that it requests. The message is for the user.
public final class NetworkRejection extends IOException {
  @Serial private static final long serialVersionUID = 1L;

  /// Makes a rejection with this reason.
  public NetworkRejection(String message) {
    super(message);
  }
}
