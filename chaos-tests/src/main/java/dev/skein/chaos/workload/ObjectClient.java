package dev.skein.chaos.workload;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.chaos.history.ObjectContent;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.cli.format.Json;
import java.io.Closeable;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// A workload's objects at one manager. Each object is a service whose label holds the stamp. No
/// node matches its constraint, so it costs the managers work and the workers none. Used by one
/// thread.
record ObjectClient(EngineClient client) implements Closeable {
  private static final String STAMP = "stamp";

  /// Marks every service that experiments create.
  private static final String LABEL = "dev.skein.chaos";

  /// An object as read.
  ///
  /// @param version must be given to replace this content
  /// @param index Raft index of the state that was read
  record Seen(ObjectContent content, long version, long index) {}

  /// Reads the object.
  Seen read(String key) throws IOException {
    var service = client.object("/services", key);
    var content = content(service);
    if (content == null) {
      throw new IOException("service " + key + " is not this workload's: it has no stamp");
    }
    return new Seen(content, Json.number(service, "Version.Index", 0), client.index());
  }

  /// Creates the object. Returns the Raft index of the change, like the methods below.
  long create(String key, ObjectContent content) throws IOException {
    client.post("/services/create", spec(key, content));
    return client.index();
  }

  long update(String key, long version, ObjectContent content) throws IOException {
    client.post(
        RequestTarget.of("/services", key).path("/update").with("version", version).toString(),
        spec(key, content));
    return client.index();
  }

  long remove(String key) throws IOException {
    client.delete(RequestTarget.of("/services", key).toString());
    return client.index();
  }

  /// The stamp and replicas of a service in the API; null if it is not a workload's.
  static @Nullable ObjectContent content(JsonElement service) {
    var labels = Json.object(service, "Spec.Labels");
    var stamp = Json.text(labels, STAMP);
    return stamp.isEmpty()
        ? null
        : new ObjectContent(
            Long.parseLong(stamp), Json.number(service, "Spec.Mode.Replicated.Replicas", 0));
  }

  private static JsonObject spec(String key, ObjectContent content) {
    return ProcessServiceSpec.sleeping(key, content.replicas())
        .label(LABEL, "object")
        .label(STAMP, Long.toString(content.stamp()))
        .on("node.labels.workload == nowhere")
        .spec();
  }

  @Override
  public void close() throws IOException {
    client.close();
  }
}
