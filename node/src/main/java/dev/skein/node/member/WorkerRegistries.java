package dev.skein.node.member;

import dev.skein.common.crypto.Sha256;
import dev.skein.manager.image.outdated.Registries;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.RegistryAuths;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.worker.image.registry.RegistryClient;
import dev.skein.worker.image.registry.RegistryConfig;
import dev.skein.worker.image.registry.RegistryException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Lends the worker's registry client to the manager, and limits the time of each call.
///
/// @param config gives null while no worker runs
/// @param limit for one digest, or for all pages of one list of tags
public record WorkerRegistries(Supplier<@Nullable RegistryConfig> config, Duration limit)
    implements Registries {
  static final Duration LIMIT = Duration.ofMinutes(1);

  /// How long a request may pause for a registry that is overloaded.
  private static final Duration PATIENCE = Duration.ofSeconds(3);

  @Override
  public Repository open(ImageName repository, RegistryAuth login) throws IOException {
    var registries = config.get();
    if (registries == null) {
      throw new IOException("the leader's worker is not running");
    }
    var client = registries.open(repository, () -> List.of(login), PATIENCE);
    return new Opened(client, repository, !login.equals(RegistryAuths.NONE), limit);
  }

  private record Opened(RegistryClient client, ImageName name, boolean hasLogin, Duration limit)
      implements Repository {
    @Override
    public String digest(String tag) throws IOException {
      return bounded(() -> {
        try {
          var digest = client.digestOf(tag);
          // The header is optional, and without it only the manifest tells.
          return digest.matches("sha256:[0-9a-f]{64}")
              ? digest
              : client.manifest(tag, (bytes, _) -> "sha256:" + Sha256.hex(bytes));
        } catch (RegistryException e) {
          if (e.isNotFound()) {
            return "";
          }
          throw e;
        }
      });
    }

    @Override
    public List<String> tags() throws IOException {
      return bounded(client::tags);
    }

    /// A registry that sends a byte now and then would never reach the client's own timeouts.
    private <T> T bounded(Callable<T> request) throws IOException {
      var task = new FutureTask<>(request);
      Thread.ofVirtual().name("registry-call").start(task);
      try {
        return task.get(limit.toNanos(), TimeUnit.NANOSECONDS);
      } catch (TimeoutException e) {
        throw new IOException(
            "%s did not respond within %d s".formatted(name.host(), limit.toSeconds()), e);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        throw new InterruptedIOException("the leader is stopping");
      } catch (ExecutionException e) {
        throw switch (e.getCause()) {
          case RegistryException refusal -> explained(refusal);
          case RegistryClient.TagLimitException limit -> new TooManyTags(limit);
          case IOException failure -> failure;
          case null, default -> throw new IllegalStateException(e);
        };
      } finally {
        task.cancel(true);
      }
    }

    private IOException explained(RegistryException refusal) {
      var pause = refusal.rateLimit();
      if (pause != null) {
        return new RateLimited(pause, refusal);
      }
      if (!refusal.isDenied() || !hasLogin) {
        return refusal;
      }
      return new IOException(
          ("%1$s refuses the service's stored login: if it has expired, run \"skein login %1$s\","
                  + " and update the service with --with-registry-auth")
              .formatted(name.host()),
          refusal);
    }

    @Override
    public void close() {
      client.close();
    }
  }
}
