package dev.skein.cli.value;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.common.text.CommaFields;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.Quantity;
import java.nio.file.Path;

/// The value of `--mount`, as in Docker: `type=volume,source=data,target=/data,readonly`.
public final class MountOption {

  private MountOption() {}

  /// The mount as the API's JSON. The daemon judges its paths and names.
  ///
  /// @throws IllegalArgumentException for an unknown key, an unreadable value or a missing target
  public static JsonObject parse(String text) {
    JsonObject mount = new JsonObject();
    mount.addProperty("Type", "volume");
    for (String field : CommaFields.split(text)) {
      KeyValue pair = KeyValue.parse(field);
      set(mount, LetterCase.lower(pair.key()), pair.value());
    }
    if (Json.text(mount, "Target").isEmpty()) {
      throw new IllegalArgumentException("target is required");
    }
    String source = Json.text(mount, "Source");
    if (Json.text(mount, "Type").equals("bind") && source.startsWith(".")) {
      mount.addProperty("Source", Path.of(source).toAbsolutePath().normalize().toString());
    }
    return mount;
  }

  private static void set(JsonObject mount, String key, String value) {
    switch (key) {
      case "type" -> mount.addProperty("Type", LetterCase.lower(value));
      case "source", "src" -> mount.addProperty("Source", value);
      case "target", "dst", "destination" -> mount.addProperty("Target", value);
      case "readonly", "ro" -> mount.addProperty("ReadOnly", isOn(key, value));
      case "consistency" -> mount.addProperty("Consistency", value);
      case "bind-propagation" -> Json.set(mount, "BindOptions.Propagation", value);
      case "bind-nonrecursive" -> Json.set(mount, "BindOptions.NonRecursive", isOn(key, value));
      case "bind-create-src" -> Json.set(mount, "BindOptions.CreateMountpoint", isOn(key, value));
      case "bind-recursive" -> recursion(Json.make(mount, "BindOptions"), value);
      case "volume-nocopy" -> Json.set(mount, "VolumeOptions.NoCopy", isOn(key, value));
      case "volume-subpath" -> Json.set(mount, "VolumeOptions.Subpath", value);
      case "volume-seed" -> Json.set(mount, "VolumeOptions.SeedImage", value);
      case "image-subpath" -> Json.set(mount, "ImageOptions.Subpath", value);
      case "volume-label" -> put(Json.make(mount, "VolumeOptions.Labels"), value);
      case "volume-driver" -> Json.set(mount, "VolumeOptions.DriverConfig.Name", value);
      case "volume-opt" -> put(Json.make(mount, "VolumeOptions.DriverConfig.Options"), value);
      case "tmpfs-size" -> Json.set(mount, "TmpfsOptions.SizeBytes", Quantity.bytes(value));
      case "tmpfs-mode" -> Json.set(mount, "TmpfsOptions.Mode", mode(value));
      default ->
          throw new IllegalArgumentException(
              "unknown key '" + key + "': want for example type=volume,source=data,target=/data");
    }
  }

  private static void recursion(JsonObject options, String value) {
    switch (value) {
      case "enabled", "disabled" -> options.addProperty("NonRecursive", value.equals("disabled"));
      case "writable" -> options.addProperty("ReadOnlyNonRecursive", true);
      case "readonly" -> options.addProperty("ReadOnlyForceRecursive", true);
      default ->
          throw new IllegalArgumentException(
              "bind-recursive must be enabled, disabled, writable or readonly");
    }
  }

  private static void put(JsonObject map, String text) {
    KeyValue pair = KeyValue.parse(text);
    map.addProperty(pair.key(), pair.value());
  }

  static boolean isOn(String key, String value) {
    return switch (LetterCase.lower(value)) {
      case "", "1", "true" -> true;
      case "0", "false" -> false;
      default -> throw new IllegalArgumentException(key + " must be true or false");
    };
  }

  private static int mode(String text) {
    if (!text.matches("0?[0-7]{1,4}")) {
      throw new IllegalArgumentException("tmpfs-mode must be octal, such as 1770");
    }
    return Integer.parseInt(text, 8);
  }
}
