package dev.skein.chaos.experiment;

import com.google.gson.JsonElement;
import dev.skein.chaos.lab.Cluster;
import dev.skein.cli.client.Query;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.util.List;

/// The services that experiments created in a cluster, found by their label.
public final class ExperimentServices {

  private ExperimentServices() {}

  /// The services whose names start with a prefix, as the API shows them.
  public static List<JsonElement> find(Cluster cluster, String prefix) throws IOException {
    var query = Query.of("/services").filter("label", Cluster.LABEL);
    return cluster.list(query).asList().stream()
        .filter(service -> Json.text(service, "Spec.Name").startsWith(prefix))
        .toList();
  }

  /// Removes services; ignores those that are already gone.
  public static void remove(Cluster cluster, List<JsonElement> services) throws IOException {
    for (var service : services) {
      cluster.remove(Json.text(service, "ID"));
    }
  }
}
