package dev.skein.manager.image.outdated;

import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.RegistryAuth;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/// The node's registry client, which is in a module that the manager can't use. Thread-safe.
public interface Registries {
  /// Opens a repository without contacting its registry.
  ///
  /// @param repository a name without a tag or digest
  /// @param login may be empty
  Repository open(ImageName repository, RegistryAuth login) throws IOException;

  /// Each call blocks for a bounded time. A failure's message is for users, and has no secrets.
  interface Repository extends AutoCloseable {
    /// Returns the digest that a tag has now; "" if the repository has no such tag.
    String digest(String tag) throws IOException;

    /// Returns all tags.
    ///
    /// @throws TooManyTags if they exceed a limit
    List<String> tags() throws IOException;

    @Override
    void close();
  }

  /// The registry works, but the repository has more tags than Skein reads.
  final class TooManyTags extends IOException {
    public TooManyTags(IOException cause) {
      super(cause.getMessage(), cause);
    }
  }

  /// The registry wants fewer requests.
  final class RateLimited extends IOException {
    private final Duration pause;

    /// @param pause that the registry asks for; zero if it names none
    public RateLimited(Duration pause, Throwable cause) {
      super("the registry limits requests", cause);
      this.pause = pause;
    }

    Duration pause() {
      return pause;
    }
  }
}
