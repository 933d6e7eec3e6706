package dev.skein.cli.client;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.Diagnosis.Finding;
import java.io.IOException;
import java.util.List;

/// A temporary overlay network with an idle process on each node, for testing the ways between the
/// nodes.
///
/// @param name of the network and of its service
public record ProbeNetwork(String name) {

  /// The checks of the asked node.
  public static List<Finding> findings(EngineClient node) throws IOException {
    return node.get("/skein/v1/network-doctor", Diagnosis.getDefaultInstance()).getFindingsList();
  }

  /// Creates the network with these driver options, and the service.
  public void create(EngineClient manager, JsonObject options) throws IOException {
    JsonObject network = new JsonObject();
    network.addProperty("Name", name);
    network.addProperty("Driver", "overlay");
    network.add("Options", options);
    manager.post("/networks/create", network);
    String service =
        """
        {"Name": "%1$s", "Mode": {"Global": {}},
         "TaskTemplate": {
           "Runtime": "process", "Networks": [{"Target": "%1$s"}],
           "ContainerSpec": {"Image": "%2$s", "Command": ["sleep", "3600"]}}}
        """
            .formatted(name, RuntimeKind.PROCESS.placeholderImage());
    manager.post("/services/create", JsonParser.parseString(service));
  }

  /// The findings about this network: one for each other node on which its task runs.
  public List<Finding> own(List<Finding> findings) {
    return findings.stream().filter(each -> each.getCheck().startsWith(name + " to ")).toList();
  }

  /// Removes the objects of [#create]. Returns false if there were none.
  public boolean remove(EngineClient manager) throws IOException {
    manager.deleteIfPresent("/services/" + name);
    return manager.deleteIfPresent("/networks/" + name);
  }
}
