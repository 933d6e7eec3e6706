package dev.skein.cli.image;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.proto.v1.StoredImageList;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.stream.Gatherers;

/// Asks for particular cluster images, because the list of all grows with every deployment.
public final class ClusterImageLookup {
  /// Keeps the request line below the daemon's limit.
  private static final int TAGS_AT_ONCE = 32;

  private ClusterImageLookup() {}

  /// Returns the images that have one of the tags or were built from one of the inputs. Each lists
  /// only the requested tags, and may appear more than once.
  ///
  /// @param tags if there are none, nothing is looked up
  public static StoredImageList find(
      EngineClient client, Collection<String> tags, List<String> inputs) throws IOException {
    var found = StoredImageList.newBuilder();
    for (var batch : tags.stream().gather(Gatherers.windowFixed(TAGS_AT_ONCE)).toList()) {
      var target = RequestTarget.of("/skein/v1/images");
      for (var tag : batch) {
        target = target.with("tag", tag);
      }
      for (var each : inputs) {
        target = target.with("inputs", each);
      }
      found.mergeFrom(client.get(target.toString(), StoredImageList.getDefaultInstance()));
    }
    return found.build();
  }
}
