package dev.skein.cli.image;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.cli.framework.FailureException;
import dev.skein.host.file.BlobStore;
import dev.skein.host.oci.Blob;
import dev.skein.host.oci.ImageArchive;
import dev.skein.host.oci.PackedImage;
import dev.skein.host.oci.SpoolFiles;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Takes images out of a builder. Their blobs can be read until this is closed.
///
/// Podman and Buildah compress each layer when they export it, unless the target directory has a
/// file with its uncompressed digest. The client therefore remembers which blob each layer became,
/// and puts an empty file in place of each that the cluster has. Docker always exports all layers,
/// but does not compress them.
public final class BuilderExport implements Closeable {
  private static final String CACHE_ENTRY = "layers";
  private static final int REMEMBERED_MAX = 500;

  private final ImageBuilder builder;
  private final ImageUploader uploads;
  private final UserCache cache;
  private final SpoolFiles spools;

  public BuilderExport(ImageBuilder builder, ImageUploader uploads, UserCache cache) {
    this.builder = builder;
    this.uploads = uploads;
    this.cache = cache;
    spools = new SpoolFiles(builder.tool().scratch());
  }

  public PackedImage image(String name) throws IOException {
    var task = "exporting " + name;
    var tool = builder.tool();
    if (builder.kind() == ImageBuilder.Kind.DOCKER) {
      return ImageArchive.read(spools.written(out -> tool.copy(task, List.of("save", name), out)))
          .getFirst();
    }
    var layout = tool.workspace().directoryIn(tool.scratch());
    var blobs = Files.createDirectories(layout.resolve("blobs/sha256"));
    var described = builder.inspect(name);
    if (described == null) {
      throw new FailureException(tool.name() + " cannot inspect " + name);
    }
    var present = inCluster(layersOf(described));
    for (var diffId : present.keySet()) {
      Files.createFile(blobs.resolve(diffId.substring("sha256:".length())));
    }
    tool.run(
        task,
        builder.kind() == ImageBuilder.Kind.PODMAN
            ? List.of("save", "--quiet", "--format=oci-dir", "--output=" + layout, name)
            : List.of("push", "--quiet", name, "oci:" + layout),
        _ -> {});
    var exported = ImageArchive.read(layout, present.keySet()).getFirst().manifests().getFirst();
    var diffIds = exported.diffIds();
    var layers = new ArrayList<Blob>();
    for (var layer : exported.layers()) {
      layers.add(present.getOrDefault(diffIds.get(layers.size()), layer));
    }
    remember(diffIds, layers);
    return PackedImage.of(
        List.of(PackedImage.Manifest.of(config(described, exported.config()), layers)));
  }

  /// The export converts the configuration to OCI's format, which drops the health check.
  private static Blob config(JsonElement described, Blob exported) throws IOException {
    var json = exported.json();
    var check =
        described instanceof JsonArray list && !list.isEmpty()
            ? field(list.get(0), "Healthcheck")
            : field(field(field(described, "Docker"), "config"), "Healthcheck");
    if (check instanceof JsonObject && json.get("config") instanceof JsonObject config) {
      config.add("Healthcheck", check);
      return Blob.of(Blob.CONFIG, json);
    }
    return exported;
  }

  private static @Nullable JsonElement field(@Nullable JsonElement object, String name) {
    return object instanceof JsonObject fields ? fields.get(name) : null;
  }

  /// Accepts the uncompressed digests of the image's layers, or any if the builder lists none.
  private static Predicate<String> layersOf(JsonElement described) {
    var listed =
        described instanceof JsonArray list && !list.isEmpty()
            ? field(field(list.get(0), "RootFS"), "Layers")
            : field(field(field(described, "OCIv1"), "rootfs"), "diff_ids");
    return diffId -> !(listed instanceof JsonArray ids) || ids.contains(new JsonPrimitive(diffId));
  }

  /// The remembered blobs that the cluster has, by their uncompressed digests.
  ///
  /// @param isNeeded limits the question, because the cluster keeps each blob that it is asked
  ///   about for another hour, even if retention has removed its image
  private Map<String, Blob> inCluster(Predicate<String> isNeeded) throws IOException {
    var blobs = new HashMap<String, Blob>();
    for (var line : cache.read(CACHE_ENTRY)) {
      var words = line.split(" ", -1);
      if (words.length == 4
          && BlobStore.isDigest(words[0])
          && isNeeded.test(words[0])
          && BlobStore.isDigest(words[2])
          && words[3].matches("[0-9]{1,18}")) {
        Blob.Content gone =
            () -> {
              throw new IOException("the cluster has just lost " + words[2] + ": try again");
            };
        blobs.putIfAbsent(words[0], new Blob(words[1], words[2], Long.parseLong(words[3]), gone));
      }
    }
    var missing = uploads.missing(blobs.values().stream().map(Blob::digest).toList());
    blobs.values().removeIf(blob -> missing.contains(blob.digest()));
    return blobs;
  }

  private void remember(List<String> diffIds, List<Blob> layers) {
    var lines = new ArrayList<String>();
    for (var layer : layers) {
      lines.add(
          String.join(
              " ",
              diffIds.get(lines.size()),
              layer.mediaType(),
              layer.digest(),
              "" + layer.size()));
    }
    synchronized (cache) {
      lines.addAll(cache.read(CACHE_ENTRY));
      cache.write(CACHE_ENTRY, lines.stream().distinct().limit(REMEMBERED_MAX).toList());
    }
  }

  @Override
  public void close() {
    spools.close();
  }
}
