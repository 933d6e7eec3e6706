package dev.skein.api.backend;

import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StoredImage;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.Predicate;

/// The client's reader of Compose files, which sees nothing of this machine.
@FunctionalInterface
public interface ComposeReader {
  /// Returns the request that `skein stack deploy` would send, and adds warnings and errors to
  /// `result`. After an error, the request is useless.
  DeployStackRequest read(PastedCompose pasted, Target target, ComposeResult.Builder result);

  /// The stack that a file is meant for.
  ///
  /// @param defaultsLevel the feature level whose defaults the stack keeps
  /// @param isStored whether the cluster has an image of this name
  /// @param lookUp finds an image's digest and platforms with the caller's rights, or warns
  /// @param digestCall prepares a lookup with the same rights for another thread
  record Target(
      String stack,
      int defaultsLevel,
      List<ServiceSpec> running,
      Predicate<String> isStored,
      Function<String, Optional<StoredImage>> lookUp,
      Function<String, Callable<String>> digestCall,
      Instant now) {}
}
