package dev.skein.cli.command.stackimport;

import com.google.gson.JsonObject;
import dev.skein.cli.command.stackimport.ImportPlan.Creation;
import dev.skein.cli.command.stackimport.ImportPlan.Image;
import dev.skein.cli.command.stackimport.ImportPlan.Order;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.model.image.ImageName;
import java.util.ArrayList;
import java.util.List;

/// What a reader has found of one Compose project or Swarm stack. The readers fill it in.
final class SourceStack {
  private static final int ID_CHARS = 12;
  private static final int TAG_CHARS_MAX = 100;

  final String name;
  final String kind;
  final List<Mount> mounts = new ArrayList<>();
  final List<Image> images = new ArrayList<>();
  final List<Creation> creations = new ArrayList<>();
  final List<Order> stops = new ArrayList<>();
  final List<List<String>> starts = new ArrayList<>();

  /// The ids of its containers.
  final List<String> containers = new ArrayList<>();

  /// The paths of its containers' secrets, configs and tmpfs mounts.
  final List<String> givenFiles = new ArrayList<>();

  /// What the user should know, and what prevents the import.
  final List<String> notes = new ArrayList<>();

  final List<String> refusals = new ArrayList<>();

  /// The directory of a Compose project on Docker's machine, or "".
  String directory = "";

  boolean runs;
  YamlMapping file = new YamlMapping();

  /// A volume or a path that one container has.
  ///
  /// @param service its key in the file
  /// @param volume Docker's name, or "" for a bind
  /// @param path the source of a bind
  record Mount(
      String service,
      int slot,
      String host,
      String volume,
      String path,
      String target,
      boolean writes) {
    /// @param mount an entry of a container's `Mounts`
    static Mount of(String service, int slot, String host, JsonObject mount) {
      return new Mount(
          service,
          slot,
          host,
          Json.text(mount, "Name"),
          Json.text(mount, "Source"),
          Json.text(mount, "Destination"),
          Json.flag(mount, "RW"));
    }

    boolean isAnonymous() {
      return volume.matches("[0-9a-f]{64}");
    }
  }

  SourceStack(String name, String kind) {
    this.name = name;
    this.kind = kind;
  }

  /// Returns an entry of the file's `services`, `volumes` or another section, which is added if it
  /// is missing.
  YamlMapping entry(String section, String key) {
    return inner(inner(file, section), key);
  }

  static YamlMapping inner(YamlMapping outer, String key) {
    if (!(outer.json().get(key) instanceof JsonObject)) {
      outer.json().add(key, new JsonObject());
    }
    return new YamlMapping(outer.json().getAsJsonObject(key));
  }

  /// Plans to copy the image that a container runs, and returns its name in the cluster. With the
  /// tag that it had, it would hide the registry's later images.
  String image(String host, String id, String known) {
    var isNamed = ImageName.isValid(known) && !known.matches("(sha256:)?[0-9a-f]{12,64}");
    var old = ImageName.parse(isNamed ? known : "imported");
    var tag = old.tag().isEmpty() ? "latest" : old.tag();
    var hex = id.substring(id.indexOf(':') + 1);
    var own =
        tag.substring(0, Math.min(tag.length(), TAG_CHARS_MAX)) + "-" + hex.substring(0, ID_CHARS);
    var image =
        new Image(host, id, new ImageName(old.host(), old.repository(), own, "").familiar());
    images.add(image);
    return image.name();
  }
}
