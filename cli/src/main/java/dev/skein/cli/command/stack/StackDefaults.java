package dev.skein.cli.command.stack;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.TypedClient;
import dev.skein.model.cluster.KeptDefaults;
import dev.skein.proto.v1.Added;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.StackList;
import java.io.IOException;

/// The [defaults][KeptDefaults] with which a stack's file is read.
///
/// @param isListed whether the leader has named the level, and so takes it in a request
record StackDefaults(int level, boolean isListed) {
  /// For a deployment that is going to fail anyway.
  static final StackDefaults UNKNOWN = new StackDefaults(KeptDefaults.CURRENT, false);

  /// Asks the cluster. With an older daemon or leader, the cluster's feature level decides.
  static StackDefaults of(EngineClient client, String stack) throws IOException {
    try {
      var list = client.get(StackLookup.PATH, StackList.getDefaultInstance());
      var level = KeptDefaults.listed(list, stack);
      if (level > 0) {
        return new StackDefaults(level, true);
      }
      var swarm =
          TypedClient.read(
              client.object("/info").get("Swarm"), Added.LocalNodeInfo.getDefaultInstance());
      var isFormer = swarm.getCluster().getFeatureLevel() == KeptDefaults.FORMER;
      return new StackDefaults(isFormer ? KeptDefaults.FORMER : KeptDefaults.CURRENT, false);
    } catch (ApiException e) {
      if (e.isUnknownRoute()) {
        return UNKNOWN;
      }
      throw e;
    }
  }

  /// The request with the level, so that a new stack keeps it.
  DeployStackRequest noted(DeployStackRequest request) {
    return isListed ? request.toBuilder().setDefaultsLevel(level).build() : request;
  }
}
