package dev.skein.worker.runtime;

import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DriverConfig;

/// The options that only tasks with an image have.
///
/// @param spec the service's, with its placeholders filled. [TaskSpec] has the command,
///     environment, directory and user that count; a command here only says that it replaces the
///     image's entrypoint
/// @param logDriver the service's options for its logs
public record ContainerOptions(ContainerSpec spec, DriverConfig logDriver) {

  /// A container without options for its logs.
  public static ContainerOptions of(ContainerSpec spec) {
    return new ContainerOptions(spec, DriverConfig.getDefaultInstance());
  }
}
