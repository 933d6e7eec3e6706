package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.TypedClient;
import dev.skein.cli.framework.FailureException;
import dev.skein.proto.v1.Added;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.Feature;
import java.io.IOException;
import java.util.ArrayList;
import java.util.function.Consumer;

/// Fits a deployment to a cluster that has neither fixed addresses nor shared namespaces.
final class NetworkFallback {
  private NetworkFallback() {}

  /// The request as the cluster can take it. Asks the cluster only if that matters.
  static DeployStackRequest fitted(
      DeployStackRequest request, EngineClient client, Consumer<String> warn) throws IOException {
    var older = request.toBuilder();
    var addressed = new ArrayList<String>();
    var joiners = new ArrayList<String>();
    for (var service : older.getContentBuilder().getServicesBuilderList()) {
      var spec = service.getSpec();
      var task = service.getSpecBuilder().getTaskTemplateBuilder();
      task.getNetworksBuilderList()
          .forEach(each -> each.clearIpv4Address().clearIpv6Address().clearMacAddress());
      if (!spec.equals(service.getSpec())) {
        addressed.add(spec.getName());
      }
      if (task.getContainerSpec().hasNamespaceOwners()) {
        joiners.add(spec.getName());
      }
    }
    if (addressed.isEmpty() && joiners.isEmpty()) {
      return request;
    }
    var swarm =
        TypedClient.read(
            client.object("/info").get("Swarm"), Added.LocalNodeInfo.getDefaultInstance());
    if (!swarm.hasCluster()
        || swarm.getCluster().getFeatureLevel() >= Feature.FEATURE_PROJECTS_VALUE) {
      return request;
    }
    if (!joiners.isEmpty()) {
      throw new FailureException(
          "this cluster is too old to share the namespaces of %s: upgrade it"
              .formatted(String.join(", ", joiners)));
    }
    warn.accept(
        "this cluster is too old for fixed addresses, so it chooses those of %s: upgrade it"
            .formatted(String.join(", ", addressed)));
    return older.build();
  }
}
