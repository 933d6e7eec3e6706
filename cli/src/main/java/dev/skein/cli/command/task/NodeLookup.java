package dev.skein.cli.command.task;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;

public final class NodeLookup {
  private NodeLookup() {}

  public static JsonObject get(EngineClient client, String reference) throws IOException {
    return client.object("/nodes", id(client, reference));
  }

  /// The reference for a request's path: `self` becomes the id of the daemon's own node.
  public static String id(EngineClient client, String reference) throws IOException {
    if (!reference.equals("self")) {
      return reference;
    }
    String own = Json.text(client.object("/info"), "Swarm.NodeID");
    client.requireOwnHost();
    if (own.isEmpty()) {
      throw new FailureException(
          "This node is not in a swarm. Make one with 'skein swarm init', or join one.");
    }
    return own;
  }
}
