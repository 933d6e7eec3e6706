package dev.skein.worker.transfer;

import java.io.IOException;
import java.net.Socket;
import javax.net.ssl.SSLSocket;

/// Mutual TLS between any two members of the cluster. Thread-safe.
@FunctionalInterface
public interface PeerTls {
  /// A connection whose other end has shown a valid certificate of this node.
  record Secured(SSLSocket socket, String nodeId) {}

  /// Makes the handshake on a connected socket.
  ///
  /// @param calling whether this node has opened the connection
  Secured secure(Socket socket, boolean calling) throws IOException;
}
