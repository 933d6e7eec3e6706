package dev.skein.worker.runtime;

import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DriverConfig;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The options that only containers have.
///
/// @param spec the service's, with its placeholders filled. [TaskSpec] has the command,
///     environment, directory and user that count; a command here only says that it replaces the
///     image's entrypoint
/// @param logDriver the service's options for its logs
/// @param network the container's own network, or null for the node's; read at the start
/// @param binds what the node mounts besides the mounts of `spec`; read at the start
public record ContainerOptions(
    ContainerSpec spec, DriverConfig logDriver, @Nullable Network network, List<Bind> binds) {

  /// A network namespace that exists before the container starts.
  ///
  /// @param namespace its file
  /// @param nameServers replace all others in `resolv.conf`, unless empty
  /// @param addresses the container's, without prefix length; `/etc/hosts` gives them its hostname
  public record Network(Path namespace, List<String> nameServers, List<String> addresses) {
    /// Copies the lists.
    public Network {
      nameServers = List.copyOf(nameServers);
      addresses = List.copyOf(addresses);
    }
  }

  /// A file or directory of the node in the container. It replaces a mount with the same target.
  ///
  /// @param target an absolute path in the container
  public record Bind(Path source, String target, boolean readOnly) {}

  /// Copies the list.
  public ContainerOptions {
    binds = List.copyOf(binds);
  }

  /// A container on the node's network.
  public static ContainerOptions of(ContainerSpec spec) {
    return new ContainerOptions(spec, DriverConfig.getDefaultInstance(), null, List.of());
  }

  /// A container with its image's defaults.
  public static ContainerOptions of(String image) {
    return of(ContainerSpec.newBuilder().setImage(image).build());
  }

  /// This container with another spec.
  public ContainerOptions withSpec(ContainerSpec newSpec) {
    return new ContainerOptions(newSpec, logDriver, network, binds);
  }

  /// This container with other options for its logs.
  public ContainerOptions withLogDriver(DriverConfig newDriver) {
    return new ContainerOptions(spec, newDriver, network, binds);
  }

  /// This container in another network.
  public ContainerOptions withNetwork(@Nullable Network newNetwork) {
    return new ContainerOptions(spec, logDriver, newNetwork, binds);
  }

  /// This container with more bind mounts.
  public ContainerOptions withBinds(List<Bind> more) {
    return new ContainerOptions(
        spec, logDriver, network, Stream.concat(binds.stream(), more.stream()).toList());
  }
}
