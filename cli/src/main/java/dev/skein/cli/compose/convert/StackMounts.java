package dev.skein.cli.compose.convert;

import static dev.skein.cli.compose.model.ComposeKey.require;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.common.text.Quantity;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.BindOptions;
import dev.skein.proto.v1.ImageOptions;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeOptions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/// Maps the volumes, binds and temporary file systems of services.
final class StackMounts {
  private static final String SOCKET = "/var/run/docker.sock";
  private static final Pattern TMPFS_TUNING =
      Pattern.compile("\\w*atime|a?sync|inode(32|64)|(nr_inodes|nr_blocks|huge|mpol)=.*");

  private final StackNamespace namespace;
  private final ComposeKey root;
  private final RelativeBinds relative;

  StackMounts(StackNamespace namespace, ComposeKey root, RelativeBinds relative) {
    this.namespace = namespace;
    this.root = root;
    this.relative = relative;
  }

  void map(ComposeKey service, ServiceSpec.Builder spec) {
    // A later mount replaces an earlier one with the same target.
    var mounts = new LinkedHashMap<String, MountSpec>();
    for (var volume : volumes(service, new HashSet<>())) {
      var mount = mount(volume.setting, spec);
      add(mounts, volume.setting, mount.setReadOnly(mount.getReadOnly() || volume.readOnly));
    }
    for (var tmpfs : service.get("tmpfs").items()) {
      var other = mounts.get(tmpfs.text().split(":", 2)[0]);
      if (other != null && other.getType() != MountType.MOUNT_TYPE_TMPFS) {
        tmpfs.error(other.getTarget() + " is a target under volumes too: keep one of the two");
      } else {
        tmpfs.read(text -> tmpfs(tmpfs, text)).ifPresent(mount -> add(mounts, tmpfs, mount));
      }
    }
    if (service.get("use_api_socket").isTrue()) {
      var socket = MountSpec.newBuilder().setType(MountType.MOUNT_TYPE_BIND);
      mounts.putIfAbsent(SOCKET, socket.setSource(SOCKET).setTarget(SOCKET).build());
    }
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addAllMounts(mounts.values());
    for (var mount : mounts.values()) {
      var inner = relative.inner(mount, spec);
      spec.getTaskTemplateBuilder().getContainerSpecBuilder().addAllMounts(inner);
    }
  }

  private static void add(
      Map<String, MountSpec> mounts, ComposeKey written, MountSpec.Builder builder) {
    var mount = builder.build();
    // Only managers can check what has placeholders.
    var options = mount.getVolumeOptions().getDriverConfig().getOptionsMap().values();
    if (!(mount.getSource() + mount.getTarget() + options).contains("{{")) {
      written.check(() -> Mounts.check(List.of(mount)));
    }
    mounts.put(mount.getTarget(), mount);
  }

  private record Volume(ComposeKey setting, boolean readOnly) {}

  /// What `volumes_from` gives a service, and then its own `volumes`.
  private List<Volume> volumes(ComposeKey service, Set<String> seen) {
    var volumes = new ArrayList<Volume>();
    if (!seen.add(service.name())) {
      return volumes;
    }
    for (var from : service.get("volumes_from").items()) {
      var parts = from.text().replaceFirst("^service:", "").split(":", -1);
      var other = root.get("services").get(parts[0]);
      var theirs = volumes(other, seen);
      var hasNone = !other.has("volumes") && !other.has("volumes_from");
      if (hasNone || theirs.stream().anyMatch(each -> isAnonymous(each.setting))) {
        from.error(
            "only the named volumes and binds of a service can be shared: declare a volume, and"
                + " list it under the volumes of both");
      }
      var readOnly = from.text().endsWith(":ro");
      theirs.stream()
          .filter(each -> !each.setting.get("type").text().equals("tmpfs"))
          .forEach(each -> volumes.add(new Volume(each.setting, readOnly || each.readOnly)));
    }
    service.get("volumes").items().forEach(each -> volumes.add(new Volume(each, false)));
    return volumes;
  }

  private static boolean isAnonymous(ComposeKey volume) {
    return volume.get("type").text().equals("volume") && volume.get("source").text().isEmpty();
  }

  private MountSpec.Builder mount(ComposeKey given, ServiceSpec.Builder spec) {
    var target = given.get("target").text();
    var mount =
        MountSpec.newBuilder()
            .setSource(given.get("source").text())
            // Docker Engine takes a relative target from the root.
            .setTarget(target.matches("/.*|\\{\\{.*|") ? target : "/" + target)
            .setReadOnly(given.get("read_only").isTrue())
            .setConsistency(given.get("consistency").text());
    switch (given.get("type").text()) {
      case "bind" -> {
        if (given.has(ComposeProject.RELATIVE)) {
          relative.map(given, mount, spec);
        } else {
          bind(given, mount.setType(MountType.MOUNT_TYPE_BIND));
        }
      }
      case "tmpfs" -> {
        mount.setType(MountType.MOUNT_TYPE_TMPFS);
        var options = given.get("tmpfs");
        options
            .get("size")
            .read(Quantity::bytes)
            .ifPresent(size -> mount.getTmpfsOptionsBuilder().setSizeBytes(size));
        options.get("mode").mode().ifPresent(mode -> mount.getTmpfsOptionsBuilder().setMode(mode));
      }
      case "image" -> {
        mount.setType(MountType.MOUNT_TYPE_IMAGE);
        given
            .get("image")
            .get("subpath")
            .read(text -> ImageOptions.newBuilder().setSubpath(text))
            .ifPresent(mount::setImageOptions);
      }
      case "volume" -> volume(given, mount.setType(MountType.MOUNT_TYPE_VOLUME));
      // Refused as an unmapped value.
      default -> mount.setType(MountType.MOUNT_TYPE_VOLUME).clearSource();
    }
    return mount;
  }

  /// Whether Compose creates the source of a bind: in the short form, and where `bind` allows it.
  static boolean createsSource(ComposeKey bind) {
    return bind.has("bind") && !bind.get("bind").get("create_host_path").isFalse();
  }

  private boolean isInProject(String path) {
    var directory = namespace.project().directory();
    return directory.getNameCount() > 0 && (path + "/").startsWith(directory + "/");
  }

  private void bind(ComposeKey given, MountSpec.Builder mount) {
    var inProject = isInProject(mount.getSource());
    if (inProject) {
      given.warn(
          "an absolute path is a path of the node: to ship the project's files, begin it with ./");
    }
    var options = BindOptions.newBuilder();
    options.setPropagation(given.get("bind").get("propagation").text());
    // An empty directory in place of the project's files would hide the mistake.
    options.setCreateMountpoint(createsSource(given) && !inProject);
    var recursive = given.get("bind").get("recursive").text();
    options
        .setNonRecursive(recursive.equals("disabled"))
        .setReadOnlyNonRecursive(recursive.equals("writable"))
        .setReadOnlyForceRecursive(recursive.equals("readonly"));
    if (options.build().getSerializedSize() > 0) {
      mount.setBindOptions(options);
    }
  }

  private void volume(ComposeKey given, MountSpec.Builder mount) {
    var own = given.get("volume");
    var options =
        VolumeOptions.newBuilder()
            .setNoCopy(own.get("nocopy").isTrue())
            .setSubpath(own.get("subpath").text())
            .putAllLabels(own.get("labels").pairs());
    if (options.build().getSerializedSize() > 0) {
      mount.setVolumeOptions(options);
    }
    if (!mount.getSource().isEmpty()) {
      declared(mount);
    }
  }

  /// Gives a mount the name and the options of the top-level volume whose key is its source.
  void declared(MountSpec.Builder mount) {
    var options = mount.getVolumeOptions().toBuilder();

    var declared = root.get("volumes").get(mount.getSource());
    if (!StackNamespace.isExternal(declared)) {
      options.putAllLabels(namespace.labels(declared.get("labels").pairs()));
      if (declared.get("driver").isSet() || declared.get("driver_opts").isSet()) {
        options
            .getDriverConfigBuilder()
            .setName(declared.get("driver").text())
            .putAllOptions(declared.get("driver_opts").pairs());
      }
      var device = declared.get("driver_opts").get("device");
      if (isInProject(device.text())) {
        device.warn("is a path of the node: to ship the project's files, use a relative bind");
      }
    }
    mount.setSource(namespace.name(declared)).setVolumeOptions(options);
  }

  /// `PATH[:OPTION,...]`
  private static MountSpec.Builder tmpfs(ComposeKey given, String text) {
    var parts = text.split(":", 2);
    var mount = MountSpec.newBuilder().setType(MountType.MOUNT_TYPE_TMPFS).setTarget(parts[0]);
    for (var option : parts.length > 1 ? parts[1].split(",", -1) : new String[0]) {
      var value = option.substring(option.indexOf('=') + 1);
      switch (option.split("=", 2)[0]) {
        case "size" -> mount.getTmpfsOptionsBuilder().setSizeBytes(Quantity.bytes(value));
        case "mode" -> {
          require(
              value.matches("[0-7]{1,5}"), "invalid mode '" + value + "': use one such as 1777");
          mount.getTmpfsOptionsBuilder().setMode(Integer.parseInt(value, 8));
        }
        case "exec", "noexec" ->
            mount.getTmpfsOptionsBuilder().addOptionsBuilder().addElements(option);
        case "ro" -> mount.setReadOnly(true);
        case "uid", "gid" -> {
          if (!value.equals("0")) {
            var owner = mount.getTmpfsOptionsBuilder().addOptionsBuilder();
            owner.addAllElements(List.of(option.split("=", 2)));
          }
        }
        case "", "defaults", "rw", "nosuid", "nodev" -> {}
        default -> {
          require(
              TMPFS_TUNING.matcher(option).matches(),
              "the option %s is not supported: use size, mode, uid, gid, exec or ro"
                  .formatted(option));
          given.warn("the option " + option + " has no effect");
        }
      }
    }
    return mount;
  }

  /// Names the volumes through which services exchange files.
  void noteSharedVolumes(List<ServiceSpec> services) {
    var shared = new SharedVolumes(services);
    var together = new TreeSet<>(shared.uses().keySet());
    together.removeIf(volume -> shared.tied(volume).isEmpty());
    if (!together.isEmpty()) {
      root.note(
          "services that share a volume are placed on one node: " + RelativeBinds.some(together));
    }
  }
}
