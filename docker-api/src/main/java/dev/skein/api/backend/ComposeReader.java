package dev.skein.api.backend;

import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.PastedText;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.VolumeClaim;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.Predicate;

/// The client's reader of Compose files, which sees nothing of this machine.
@FunctionalInterface
public interface ComposeReader {
  /// Returns the request that `skein stack deploy` would send, with the text to save. Adds warnings
  /// and errors to `result`. After an error, the request is useless.
  DeployStackRequest read(PastedCompose pasted, Target target, ComposeResult.Builder result);

  /// Returns the saved text with placeholders for the values of secrets. [#read] accepts these. A
  /// reader that can't tell secrets from other values returns no variables.
  default PastedText reopen(Target target) {
    return target.saved().toBuilder().clearVariables().build();
  }

  /// The stack that a file is meant for.
  ///
  /// @param saved what was last pasted, including the values of secrets; empty if there is none
  /// @param secrets all versions of the stack's secrets, with their data
  /// @param isStored whether the cluster has an image of this name
  /// @param lookUp prepares a call that finds an image's digest and platforms with the caller's
  ///   rights, for another thread
  /// @param claims the volume claims of all nodes
  record Target(
      String stack,
      List<ServiceSpec> running,
      PastedText saved,
      List<Config> secrets,
      Predicate<String> isStored,
      Function<String, Callable<StoredImage>> lookUp,
      List<VolumeClaim> claims,
      Instant now) {}
}
