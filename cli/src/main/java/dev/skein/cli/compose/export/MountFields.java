package dev.skein.cli.compose.export;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.UnreadFields;
import dev.skein.cli.compose.model.YamlMapping;
import java.nio.file.Path;
import java.util.ArrayList;

/// Writes a service's `volumes` and `tmpfs`.
final class MountFields {

  /// How far above the project a shipped path is looked for.
  private static final int PARENTS_MAX = 8;

  private MountFields() {}

  static void map(UnreadFields spec, YamlMapping service, TopLevelResources declared) {
    var shipped = spec.pairs("ShippedFrom");
    var volumes = new ArrayList<Object>();
    var temporary = new ArrayList<String>();
    for (var mount : spec.at("TaskTemplate").at("ContainerSpec").each("Mounts")) {
      var origin = shipped.get(mount.peek("Target"));
      if (origin != null) {
        volumes.add(shipped(mount, Path.of(origin), declared));
        continue;
      }
      switch (mount.peek("Type")) {
        case "tmpfs" -> temporary.add(tmpfs(mount));
        case "bind" -> volumes.add(bind(mount));
        case "volume" -> volumes.add(volume(mount, declared));
        case "image" -> {
          var options = new YamlMapping().put("subpath", mount.at("ImageOptions").take("Subpath"));
          volumes.add(entry(mount, mount.text("Source"), options, false));
        }
        default -> {}
      }
    }
    service.put("volumes", volumes).put("tmpfs", temporary);
  }

  /// @param options of the mount's type
  /// @param mayBeShort whether the short form would mean the same
  private static Object entry(
      UnreadFields mount, String source, YamlMapping options, boolean mayBeShort) {
    var type = mount.text("Type");
    var target = mount.text("Target");
    var readOnly = mount.flag("ReadOnly");
    var consistency = mount.text("Consistency");
    if (mayBeShort
        && consistency.isEmpty()
        && !source.isEmpty()
        && !(source + target).contains(":")) {
      return source + ":" + target + (readOnly ? ":ro" : "");
    }
    return new YamlMapping()
        .put("type", type)
        .put("source", source)
        .put("target", target)
        .put("read_only", readOnly)
        .put("consistency", consistency)
        .put(type, options);
  }

  private static Object bind(UnreadFields mount) {
    var given = mount.at("BindOptions");
    var options =
        new YamlMapping()
            .put("propagation", given.take("Propagation"))
            .put("recursive", given.flag("NonRecursive") ? "disabled" : "")
            .put("recursive", given.flag("ReadOnlyNonRecursive") ? "writable" : "")
            .put("recursive", given.flag("ReadOnlyForceRecursive") ? "readonly" : "");
    var creates = given.flag("CreateMountpoint");
    // The short form creates the source.
    var mayBeShort = options.isEmpty() && creates && mount.peek("Source").startsWith("/");
    if (creates || !options.isEmpty()) {
      options.set("create_host_path", creates);
    }
    return entry(mount, mount.text("Source"), options, mayBeShort);
  }

  private static Object volume(UnreadFields mount, TopLevelResources declared) {
    var given = mount.at("VolumeOptions");
    var name = mount.text("Source");
    var source = name.isEmpty() ? "" : declared.volume(name, given);
    var options =
        new YamlMapping()
            .put("nocopy", given.take("NoCopy"))
            .put("subpath", given.take("Subpath"))
            .put("labels", given.take("Labels"));
    return entry(mount, source, options, options.isEmpty());
  }

  /// The name of the image or volume tells how the path was written, and so where the project is.
  private static Object shipped(UnreadFields mount, Path origin, TopLevelResources declared) {
    var name = mount.text("Source").replaceFirst("@.*", "");
    var bind = mount.at("VolumeOptions").at("ProjectBind").text("Path");
    mount.take("ImageOptions");
    mount.take("VolumeOptions");
    mount.json().addProperty("Type", "bind");
    var options = new YamlMapping().put("create_host_path", true);
    for (var base = origin; base != null; base = base.getParent()) {
      for (var up = 0; up <= PARENTS_MAX; up++) {
        var relative = Path.of("../".repeat(up)).resolve(base.relativize(origin)).toString();
        if (bind.isEmpty()
            ? name.endsWith(ConvertedStack.shippedName(relative))
            : Path.of(bind).normalize().equals(Path.of(relative))) {
          declared.warn(
              "the files of relative binds are not exported: save the file in the project's"
                  + " directory"
                  + (up == 0 ? ", " + base : ""));
          return entry(mount, (up == 0 ? "./" : "") + relative, options, true);
        }
      }
    }
    declared.warn(
        "%s was shipped with the stack, but is written as a path of the node".formatted(origin));
    return entry(mount, origin.toString(), new YamlMapping(), false);
  }

  private static String tmpfs(UnreadFields mount) {
    var given = mount.without("Type", "tmpfs").at("TmpfsOptions");
    var options = new ArrayList<String>();
    var size = given.size("SizeBytes");
    var mode = given.number("Mode");
    if (!size.isEmpty()) {
      options.add("size=" + size);
    }
    if (mode != 0) {
      options.add("mode=" + Long.toOctalString(mode));
    }
    if (mount.flag("ReadOnly")) {
      options.add("ro");
    }
    if (given.take("Options") instanceof JsonArray more) {
      for (var option : more) {
        options.add(
            String.join(
                "=",
                option.getAsJsonArray().asList().stream().map(JsonElement::getAsString).toList()));
      }
    }
    return mount.text("Target") + (options.isEmpty() ? "" : ":" + String.join(",", options));
  }
}
