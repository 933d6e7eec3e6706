package dev.skein.worker.runtime;

import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.proto.v1.VmSpec;

/// The options that only tasks with an image have.
///
/// @param spec the service's, with its placeholders filled and its owners' task ids. [TaskSpec] has
///   the command, environment, directory and user that count; a command here only says that it
///   replaces the image's entrypoint
/// @param logDriver the service's options for its logs
/// @param vm what a virtual machine asks for; not kept for adoption
public record ContainerOptions(ContainerSpec spec, DriverConfig logDriver, VmSpec vm) {
  /// The options of a container.
  public ContainerOptions(ContainerSpec spec, DriverConfig logDriver) {
    this(spec, logDriver, VmSpec.getDefaultInstance());
  }

  /// A container without options for its logs.
  public static ContainerOptions of(ContainerSpec spec) {
    return new ContainerOptions(spec, DriverConfig.getDefaultInstance());
  }
}
