package dev.skein.chaos.gate;

import dev.skein.chaos.lab.MeshProbe;
import dev.skein.testcluster.HttpConnection;
import java.io.IOException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Keeps its connection until an answer says `Connection: close`. It loses a call if the connection
/// ends without that, which a caller with new connections can't notice.
final class KeepAliveCaller implements MeshProbe.Caller {

  private final String address;
  private final Consumer<String> notes;
  private @Nullable HttpConnection connection;

  KeepAliveCaller(String address, Consumer<String> notes) {
    this.address = address;
    this.notes = notes;
  }

  @Override
  public boolean answers() {
    try {
      if (connection == null) {
        connection = new HttpConnection(address, Services.PORT, MeshProbe.TIMEOUT_MS);
      }
      if (!connection.get("/", true)) {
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
        notes.accept("a probe's connection to %s: %s".formatted(address, e.getMessage()));
      }
    }
  }
}
