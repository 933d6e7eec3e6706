package dev.skein.chaos.gate;

import dev.skein.chaos.lab.MeshProbe;
import dev.skein.testcluster.HttpConnection;
import java.io.IOException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A client that may keep its connection until an answer says `Connection: close`. It then loses a
/// call if the connection ends without that, which a caller with new connections can't notice.
class HttpCaller implements MeshProbe.Caller {

  /// Opens a connection to the caller's node.
  interface Connector {
    HttpConnection connect() throws IOException;
  }

  private final Connector connector;
  private final boolean keep;
  private final Consumer<String> notes;
  private @Nullable HttpConnection connection;

  HttpCaller(Connector connector, boolean keep, Consumer<String> notes) {
    this.connector = connector;
    this.keep = keep;
    this.notes = notes;
  }

  @Override
  public boolean answers() {
    try {
      if (connection == null) {
        connection = connector.connect();
      }
      if (!connection.get("/", keep)) {
        disconnect();
      }
      return true;
    } catch (IOException e) {
      disconnect();
      return false;
    }
  }

  @Override
  public void disconnect() {
    var open = connection;
    connection = null;
    if (open != null) {
      try {
        open.close();
      } catch (IOException e) {
        notes.accept("a probe's connection: " + e.getMessage());
      }
    }
  }
}
