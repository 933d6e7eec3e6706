package dev.skein.cli.command.cluster;

import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeSpec;
import java.io.IOException;
import java.util.function.Consumer;

/// Changes the specs of nodes.
final class NodeSpecs {
  private NodeSpecs() {}

  /// Several threads may share the client for this.
  static synchronized void update(EngineClient client, String id, Consumer<NodeSpec.Builder> edit)
      throws IOException {
    client.change(() -> {
      var node = client.get(RequestTarget.of("/nodes", id), Node.getDefaultInstance());
      var spec = node.getSpec().toBuilder();
      edit.accept(spec);
      var target =
          RequestTarget.of("/nodes", id)
              .path("/update")
              .with("version", node.getVersion().getIndex());
      return client.post(target.toString(), ProtoJson.toJson(spec.build()));
    });
  }
}
