package dev.skein.worker.volume.store;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.DataSources;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// Looks for data outside Skein's volumes: in the node's paths, and in Docker's volumes. It reads
/// Docker's directories, so Docker need not run. Calls block.
///
/// @param root stands for `/` in the paths of Docker's files
public record ForeignData(Path root) {
  public static final ForeignData OF_NODE = new ForeignData(Path.of("/"));

  private static final String SETTINGS = "etc/docker/daemon.json";
  private static final String USUAL = "/var/lib/docker";
  private static final String OF_SNAP = "/var/snap/docker/common/var-lib-docker";

  /// Returns those of the paths and volumes that have data.
  public DataSources among(DataSources asked) {
    var found = DataSources.newBuilder();
    asked.getPathsList().stream()
        .filter(path -> NodePaths.isPath(path) && hasData(Path.of(path)))
        .forEach(found::addPaths);
    for (var directory : List.of(dockersRoot(), OF_SNAP)) {
      var volumes = Path.of(root.toString(), directory, "volumes");
      asked.getDockerVolumesList().stream()
          .filter(name -> Mounts.isName(name) && hasData(volumes.resolve(name).resolve("_data")))
          .forEach(found::addDockerVolumes);
    }
    return found.build();
  }

  private String dockersRoot() {
    try {
      return JsonParser.parseString(Files.readString(root.resolve(SETTINGS)))
                  instanceof JsonObject settings
              && settings.get("data-root") instanceof JsonPrimitive chosen
              && NodePaths.isPath(chosen.getAsString())
          ? chosen.getAsString()
          : USUAL;
    } catch (IOException | JsonParseException _) {
      return USUAL;
    }
  }

  /// A new file system has only `lost+found`.
  private static boolean hasData(Path path) {
    if (!Files.isDirectory(path)) {
      return Files.isRegularFile(path);
    }
    try (var entries = Files.list(path)) {
      return entries.anyMatch(entry -> !entry.endsWith("lost+found"));
    } catch (IOException _) {
      // The daemon's tasks could not read it either.
      return false;
    }
  }
}
