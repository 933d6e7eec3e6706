package dev.skein.worker.runtime.container;

import com.google.gson.JsonObject;
import dev.skein.worker.image.store.ImageStore;
import dev.skein.worker.volume.store.BaseImageRecord;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Predicate;

/// Lends the node's images to virtual machines. containerd knows a VM as a container that is
/// never started, so its image counts as used and its files are not collected. Thread-safe; calls
/// block.
public final class VmImages {
  private final ContainerRuntime runtime;

  /// An image that is unpacked on this node.
  ///
  /// @param name its full name, with its digest
  /// @param snapshot the digest of its files, whatever its labels and names are
  public record Image(String name, String snapshot, Map<String, String> labels) {}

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
  public Image fetch(String taskId, String name, Consumer<String> progress) throws IOException {
    var image =
        runtime.images().get(name, new ImageStore.Waiter(() -> runtime.login(taskId), progress));
    var labels = new HashMap<String, String>();
    if (image.config().get("Labels") instanceof JsonObject all) {
      all.asMap()
          .forEach(
              (key, value) -> labels.put(key, value.isJsonPrimitive() ? value.getAsString() : ""));
    }
    return new Image(image.name(), image.snapshot(), labels);
  }

  /// Keeps the image until [#release], and returns its layers, the highest first.
  public List<Path> hold(String taskId, Image image) throws IOException {
    var files = runtime.engine().files(taskId, image.snapshot, List.of());
    runtime.engine().record(taskId, image.name, new JsonObject());
    return ContainerUser.layers(files);
  }

  /// The image that a VM holds.
  public BaseImageRecord base(String taskId, String named) throws IOException {
    return runtime.engine().base(taskId, named);
  }

  public void release(String taskId) throws IOException {
    runtime.engine().forget(taskId);
  }
}
