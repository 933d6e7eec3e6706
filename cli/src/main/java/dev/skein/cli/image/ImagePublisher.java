package dev.skein.cli.image;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.proto.v1.StoredImage;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Builds and ships a project's images. Not thread-safe.
@SuppressWarnings("DoNotCallSuggester")
public record ImagePublisher(CommandContext context, EngineClient client) {
  /// Builds and pushes those that have changed, two at a time.
  ///
  /// @return the images in the order of `builds`
  public List<StoredImage> buildAll(List<Build> builds, boolean force) throws IOException {
    var images = new ArrayList<StoredImage>();
    for (var build : builds) {
      images.add(build(build, force));
    }
    return images;
  }

  public StoredImage build(Build build, boolean force) throws IOException {
    throw new FailureException("cannot build " + build.tags().getFirst());
  }

  public StoredImage ship(Shipment shipment) throws IOException {
    throw new FailureException("cannot ship " + shipment.source());
  }

  /// The cluster's image of these inputs; null if it would be built. Changes nothing.
  public @Nullable StoredImage current(Build build) throws IOException {
    return null;
  }

  /// The digest that [#ship] would give. Changes nothing.
  public String digest(Shipment shipment) throws IOException {
    throw new FailureException("cannot ship " + shipment.source());
  }
}
