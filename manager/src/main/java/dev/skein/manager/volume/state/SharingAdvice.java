package dev.skein.manager.volume.state;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.ServiceSpec;

/// Words the two ways to declare what several replicas do with a mount. Pure.
public final class SharingAdvice {
  private static final String LABEL = VolumeSharing.TOGETHER_LABEL;

  /// How the user changes the service, which decides the syntax.
  public enum Client {
    /// `service create` of any client, or a new service of `docker stack deploy`.
    CREATE,
    /// Skein's commands and the dashboard.
    SKEIN_UPDATE,
    DOCKER_UPDATE,
    /// `skein stack deploy`.
    COMPOSE
  }

  private SharingAdvice() {}

  /// Returns two sentences: for separate data, which is safe for any software, and for sharing.
  public static String describeChoices(
      ServiceSpec spec, DataMount mount, boolean isShare, Client client) {
    var separate =
        isShare
            ? "add {{.Task.Slot}} to its path, and move the existing files to the path of replica 1"
            : describeSeparate(spec, client);
    return ("To give each replica its own data, as a database needs, %s. To let them write to the"
            + " same files, which corrupts a database, %s")
        .formatted(separate, describeShared(spec, client));
  }

  /// Returns the instruction that declares a volume for each replica.
  public static String describeSeparate(ServiceSpec spec, Client client) {
    var flag = "--replicas-max-per-node 1";
    var key = "deploy.placement.max_replicas_per_node: 1";
    return client == Client.COMPOSE ? "set " + key : describe(spec, client, flag, key);
  }

  private static String describeShared(ServiceSpec spec, Client client) {
    var key = "the label %s=true under deploy.labels".formatted(LABEL);
    return switch (client) {
      case COMPOSE -> "set x-skein.volume_together: true";
      case SKEIN_UPDATE ->
          describe(spec, client, "--volume-together", "x-skein.volume_together: true");
      case DOCKER_UPDATE -> describe(spec, client, "--label-add %s=true".formatted(LABEL), key);
      case CREATE ->
          describe(
              spec,
              client,
              "--volume-together (with the Docker client, the label %s=true)".formatted(LABEL),
              key);
    };
  }

  /// The next deployment of a stack would undo a flag.
  private static String describe(ServiceSpec spec, Client client, String flag, String key) {
    var isInStack = !Stacks.owner(spec).isEmpty();
    if (client == Client.CREATE) {
      return isInStack ? "set " + key : "add " + flag;
    }
    return "first run \"%s service update %s %s\"%s"
        .formatted(
            client == Client.DOCKER_UPDATE ? "docker" : "skein",
            flag,
            spec.getName(),
            isInStack ? " (in the stack's file, set %s)".formatted(key) : "");
  }
}
