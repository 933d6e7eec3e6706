package dev.skein.api.endpoint.swarm;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.json.ProtoJson;
import dev.skein.proto.v1.ObjectKind;
import io.grpc.StatusException;
import java.util.List;

/// The `Swarm` part of `GET /info`. Without a quorum it still answers, with the error.
public record SwarmInfo(ControlClient control, LocalNode node) {

  public JsonObject json() throws InterruptedException {
    var info = node.info();
    var json = ProtoJson.toJson(info);
    if (!json.has("RemoteManagers")) {
      json.add("RemoteManagers", new JsonArray());
    }
    if (info.getControlAvailable()) {
      try {
        addCluster(json);
      } catch (StatusException e) {
        json.addProperty("Error", ErrorResponses.message(e.getStatus()));
      } catch (ApiException e) {
        // This node has just ceased to be a manager.
        json.addProperty("ControlAvailable", false);
      }
    }
    return json;
  }

  private void addCluster(JsonObject json) throws StatusException, InterruptedException {
    json.add("Cluster", SwarmView.json(SwarmView.read(control)));
    var nodes = control.list(ObjectKind.OBJECT_KIND_NODE, List.of(), false).getObjectsList();
    json.addProperty("Nodes", nodes.size());
    json.addProperty(
        "Managers", nodes.stream().filter(object -> object.getNode().hasManagerStatus()).count());
  }
}
