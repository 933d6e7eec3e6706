package dev.skein.cli.value;

import com.google.gson.JsonObject;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.CommaFields;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.Quantity;
import dev.skein.model.vm.Vms;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/// The settings of virtual machines, as flags and Compose files write them. An invalid value throws
/// [IllegalArgumentException], and an invalid file [IOException]. No message quotes a key.
public final class VmValues {
  private VmValues() {}

  /// The public keys of a file such as `id_ed25519.pub` or `authorized_keys`. A key that is given
  /// in place of a file stands for itself.
  ///
  /// @param files finds a file by its path
  public static List<String> sshKeys(String fileOrKey, Function<String, Path> files)
      throws IOException {
    if (Vms.isSshKey(fileOrKey.strip())) {
      return List.of(fileOrKey.strip());
    }
    refusePrivate("the value", fileOrKey);
    Path file = files.apply(fileOrKey);
    String text = TextFile.read(file);
    refusePrivate(file.toString(), text);
    if (text.contains("BEGIN SSH2 PUBLIC KEY")) {
      throw new IOException(
          file + " has a key in PuTTY's format: convert it with \"ssh-keygen -i -f FILE\"");
    }
    List<String> keys = new ArrayList<>();
    List<String> lines = text.lines().map(String::strip).toList();
    for (int i = 0; i < lines.size(); i++) {
      String line = lines.get(i);
      if (line.isEmpty() || line.startsWith("#")) {
        continue;
      }
      if (!Vms.isSshKey(line)) {
        throw new IOException(
            "%s: line %d is no public key: want one line such as \"ssh-ed25519 AAAA… name\""
                .formatted(file, i + 1));
      }
      keys.add(line);
    }
    if (keys.isEmpty()) {
      throw new IOException(file + " has no public key");
    }
    return keys;
  }

  private static void refusePrivate(String where, String text) throws IOException {
    if (text.contains("PRIVATE KEY") || text.contains("PuTTY-User-Key-File")) {
      throw new IOException(
          where + " holds a private key: give the public key, whose file's name ends in .pub");
    }
  }

  /// The name of a disc's image. The name of a file would be taken for an image of Docker Hub.
  public static String disc(String image) {
    // Windows has no paths with a colon in this place.
    if (!image.matches(".{2,}:.*") && Files.isRegularFile(Path.of(image))) {
      throw new IllegalArgumentException(
          "it is a file: run \"skein image import %s NAME:1\", and give that name"
              .formatted(image));
    }
    return image;
  }

  /// The text of a file for cloud-init.
  public static String userData(Path file) throws IOException {
    String text = TextFile.read(file, Vms.USER_DATA_BYTES_MAX);
    if (text.isBlank()) {
      throw new IOException(file + " is empty");
    }
    return text;
  }

  /// The mount for `VOLUME[,size=SIZE]`, as the API's JSON.
  public static JsonObject keptDisk(String text) {
    JsonObject mount = mount(text, List.of("source", "size"));
    mount.addProperty("Target", Vms.KEPT_TARGET);
    return mount;
  }

  /// The mount for `source=VOLUME,size=SIZE[,name=NAME][,readonly]`, as the API's JSON.
  public static JsonObject disk(String text) {
    JsonObject mount = mount(text, List.of("source", "size", "name", "readonly"));
    if (!mount.has("Target")) {
      mount.addProperty("Target", Vms.DISK_TARGET + diskName(mount.get("Source").getAsString()));
    }
    return mount;
  }

  /// The name of a disk that is given none: its volume's, without placeholders.
  public static String diskName(String volume) {
    String name = volume.replaceAll("[-_.]?\\{\\{[^{}]*+}}", "").replaceFirst("^[-_.]+", "");
    return name.substring(0, Math.min(name.length(), Vms.DISK_NAME_CHARACTERS));
  }

  private static JsonObject mount(String text, List<String> keys) {
    JsonObject mount = new JsonObject();
    mount.addProperty("Type", "volume");
    List<String> fields = CommaFields.split(text);
    for (int i = 0; i < fields.size(); i++) {
      String field = fields.get(i);
      KeyValue pair = KeyValue.parse(i == 0 && !field.contains("=") ? "source=" + field : field);
      String key = LetterCase.lower(pair.key());
      switch (keys.contains(key) ? key : "") {
        case "source" -> mount.addProperty("Source", pair.value());
        case "size" -> {
          JsonObject options = new JsonObject();
          options.addProperty("DiskBytes", Quantity.bytes(pair.value()));
          mount.add("VolumeOptions", options);
        }
        case "name" -> mount.addProperty("Target", Vms.DISK_TARGET + pair.value());
        case "readonly" -> mount.addProperty("ReadOnly", MountOption.isOn(key, pair.value()));
        default ->
            throw new IllegalArgumentException(
                "unknown key '" + key + "': use " + String.join(", ", keys));
      }
    }
    if (!mount.has("Source")) {
      throw new IllegalArgumentException("name the volume, as in source=data,size=10g");
    }
    return mount;
  }
}
