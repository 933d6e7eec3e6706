package dev.skein.worker.runtime.container;

import com.google.gson.JsonObject;
import dev.skein.worker.image.store.UnpackedImage;
import dev.skein.worker.volume.store.BaseImageRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;

/// Lends the node's images to virtual machines. containerd knows a VM as a container that is never
/// started, so its image counts as used and its files are not collected. Thread-safe; calls block.
public final class VmImages {
  private final ContainerRuntime runtime;

  /// An image that is unpacked on this node.
  ///
  /// @param name its full name, with its digest
  /// @param snapshot the digest of its files, whatever its labels and names are
  /// @param discs the digests of the files of the machine's discs, by the names of their images
  public record Image(
      String name, String snapshot, Map<String, String> labels, Map<String, String> discs) {}

  /// The directories of the layers that a machine holds, the highest first.
  ///
  /// @param discs by the names of their images
  public record Held(List<Path> layers, Map<String, List<Path>> discs) {}

  /// @param isMachine tells the ids whose holds on images and volumes are no leftovers
  public VmImages(ContainerRuntime runtime, Predicate<String> isMachine) {
    this.runtime = runtime;
    runtime.leftovers().spare(isMachine);
  }

  /// Throws with the reason if there is no containerd.
  public void requireStore() throws IOException {
    var missing = runtime.engine().lastMissing();
    if (!missing.isEmpty()) {
      throw new IOException(missing);
    }
  }

  /// See [dev.skein.worker.runtime.TaskRuntime#fetch].
  public Image fetch(String taskId, List<String> names, Consumer<String> progress)
      throws IOException {
    return image(names, runtime.fetchAll(taskId, names, true, progress));
  }

  /// See [dev.skein.worker.runtime.TaskRuntime#fetchWithoutPull].
  public Image fetchWithoutPull(String taskId, List<String> names, Consumer<String> progress)
      throws IOException {
    return image(names, runtime.fetchAll(taskId, names, false, progress));
  }

  private Image image(List<String> names, Map<String, UnpackedImage> fetched) {
    var image = Objects.requireNonNull(fetched.get(names.getFirst()));
    var discs = new HashMap<String, String>();
    names.stream()
        .skip(1)
        .forEach(name -> discs.put(name, Objects.requireNonNull(fetched.get(name)).snapshot()));
    var labels = new HashMap<String, String>();
    if (image.config().get("Labels") instanceof JsonObject all) {
      all.asMap()
          .forEach(
              (key, value) -> labels.put(key, value.isJsonPrimitive() ? value.getAsString() : ""));
    }
    return new Image(image.name(), image.snapshot(), labels, discs);
  }

  /// Keeps the image and its discs until [#release].
  public Held hold(String taskId, Image image) throws IOException {
    var keys = new HashMap<String, String>();
    image.discs.keySet().forEach(name -> keys.put(name, runtime.unique(taskId)));
    var files = runtime.engine().files(taskId, image.snapshot, keys.values());
    runtime.engine().record(taskId, image.name, new JsonObject());
    var discs = new HashMap<String, List<Path>>();
    for (var disc : image.discs.entrySet()) {
      var key = Objects.requireNonNull(keys.get(disc.getKey()));
      discs.put(
          disc.getKey(), ContainerUser.layers(runtime.engine().mountFiles(key, disc.getValue())));
    }
    return new Held(ContainerUser.layers(files), discs);
  }

  /// The image that a VM holds.
  public BaseImageRecord base(String taskId, String named) throws IOException {
    return runtime.engine().base(taskId, named);
  }

  public void release(String taskId) throws IOException {
    runtime.engine().forget(taskId);
  }
}
