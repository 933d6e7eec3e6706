package dev.skein.cli.compose.convert;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.cli.image.BindImage;
import dev.skein.cli.image.BindImageFiles;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Gives relative binds a meaning on other machines: their content travels as images.
///
/// | source | mount |
/// |---|---|
/// | what services only read, and what overlaps no volume | the image |
/// | all else | a volume of the [BindLayout], which the image seeds |
final class RelativeBinds {
  private static final int NAME_CHARACTERS = 40;
  private static final int NAMED_MAX = 5;

  /// Ends the paths that probably name a file, or a folder of settings such as `conf.d`.
  private static final Pattern FILE_NAME =
      Pattern.compile("([^/]\\.[A-Za-z]\\w{0,9}|[a-z]file|/\\.env)$");

  private final StackNamespace namespace;
  private final ComposeKey root;
  private final BindLayout layout;
  private final Set<Path> written = new HashSet<>();
  private final Map<Path, BindImage> binds = new LinkedHashMap<>();
  private final Set<String> mounted = new TreeSet<>();
  private final Set<String> kept = new TreeSet<>();

  RelativeBinds(StackNamespace namespace, ComposeKey root, BindReport cluster) {
    this.namespace = namespace;
    this.root = root;
    var all = new HashSet<Path>();
    var isPasted = namespace.project().pasted();
    for (var bind : isPasted ? List.<ComposeKey>of() : of(root)) {
      var source = namespace.project().file(bind.get("source").text(), "use a volume").normalize();
      all.add(source);
      if (!bind.get("read_only").isTrue()) {
        written.add(source);
      }
    }
    layout = new BindLayout(namespace, all, written, cluster);
  }

  /// The relative binds of all services, and of their steps.
  static List<ComposeKey> of(ComposeKey root) {
    return root.get("services").entries().stream()
        .flatMap(
            service -> Stream.concat(Stream.of(service), service.get("pre_start").items().stream()))
        .flatMap(service -> service.get("volumes").items().stream())
        .filter(volume -> volume.has(ComposeProject.RELATIVE))
        .toList();
  }

  List<BindImage> binds() {
    return List.copyOf(binds.values());
  }

  /// @param mount has the bind's source and target
  void map(ComposeKey bind, MountSpec.Builder mount, ServiceSpec.Builder spec) {
    var source = Path.of(mount.getSource()).normalize();
    if (namespace.project().pasted()) {
      mapPasted(bind, source, mount);
      return;
    }
    var kind = kind(bind, source, shown(source));
    spec.putShippedFrom(mount.getTarget(), source.toString());
    var home = layout.home(source);
    if (home != null) {
      mountVolume(layout, home, source, mount, spec);
    } else if (kind == Kind.FILE || (kind == Kind.DIRECTORY && !written.contains(source))) {
      var shipment = ship(source, null);
      mount.setType(MountType.MOUNT_TYPE_IMAGE).setSource(shipment.tag());
      if (kind == Kind.FILE) {
        mount.getImageOptionsBuilder().setSubpath(BindImage.FILE);
      }
      if (hasPrivateFiles(bind, shipment)) {
        mount.getImageOptionsBuilder().setOwnPrivateFiles(true);
      }
      mounted.add(shown(source));
    } else {
      var options = volume(mount, namespace.stack() + "_" + name(relative(source)), source);
      if (kind == Kind.DIRECTORY) {
        options.setSeedImage(ship(source, null).tag());
      }
    }
  }

  /// A pasted file comes without its folder. A folder that only holds what the service writes needs
  /// nothing from there, and gets the volume that a missing folder gets from the command.
  private void mapPasted(ComposeKey bind, Path source, MountSpec.Builder mount) {
    var directory = namespace.project().directory();
    var overlaps =
        of(root).stream()
            .map(other -> Path.of(other.get("source").text()).normalize())
            .anyMatch(other -> !other.equals(source) && source.startsWith(other));
    if (mount.getReadOnly()
        || overlaps
        || source.equals(directory)
        || !source.startsWith(directory)
        || FILE_NAME.matcher(source.toString()).find()
        || FILE_NAME.matcher(mount.getTarget()).find()) {
      var advice = "use a volume for data, and a config with `content` for a file";
      bind.error(ComposeProject.notPasted("files for " + shown(source), advice));
      return;
    }
    var _ = volume(mount, namespace.stack() + "_" + name(relative(source)), source);
    bind.warn(
        "%s becomes the volume %s, which begins without the folder's files"
            .formatted(shown(source), mount.getSource()));
  }

  /// The volumes that a mount of a folder has to show within that folder.
  List<MountSpec> inner(MountSpec outer, ServiceSpec.Builder spec) {
    var bind = outer.getVolumeOptions().getProjectBind().getPath();
    if (bind.isEmpty()) {
      return List.of();
    }
    var folder = namespace.project().directory().resolve(bind).normalize();
    var targets = spec.getTaskTemplate().getContainerSpec().getMountsList().stream();
    var taken = targets.map(each -> Path.of(each.getTarget()).normalize()).toList();
    var top = Path.of(outer.getTarget()).normalize();
    var mounts = new ArrayList<MountSpec>();
    for (var path : layout.volumesIn(folder)) {
      var target = top.resolve(folder.relativize(path));
      // Another mount of the service hides this part of the folder.
      if (taken.stream()
          .noneMatch(each -> target.startsWith(each) && each.getNameCount() > top.getNameCount())) {
        var mount =
            MountSpec.newBuilder().setTarget(target.toString()).setReadOnly(outer.getReadOnly());
        spec.putShippedFrom(mount.getTarget(), path.toString());
        mountVolume(layout, path, path, mount, spec);
        mounts.add(mount.build());
      }
    }
    return mounts;
  }

  private void mountVolume(
      BindLayout volumes,
      Path home,
      Path source,
      MountSpec.Builder mount,
      ServiceSpec.Builder spec) {
    volume(mount, volumes.volume(home), home)
        .setSubpath(volumes.subpath(home, source))
        .setSeedImage(ship(home, volumes.seeding(home)).tag())
        .getProjectBindBuilder()
        .setPath(shown(source))
        .setService(spec.getName());
  }

  private VolumeOptions.Builder volume(MountSpec.Builder mount, String name, Path source) {
    kept.add(shown(source) + " (" + name + ")");
    mount.setType(MountType.MOUNT_TYPE_VOLUME).setSource(name);
    return mount.getVolumeOptionsBuilder().putAllLabels(namespace.labels(Map.of()));
  }

  private BindImage ship(Path source, BindImage.@Nullable Seeding seeding) {
    var tag = StackNamespace.slug(namespace.stack(), "stack") + "-files:" + name(relative(source));
    return binds.computeIfAbsent(source, _ -> new BindImage(tag, source, seeding));
  }

  private static boolean hasPrivateFiles(ComposeKey bind, BindImage shipment) {
    try {
      return new BindImageFiles(shipment).hasPrivateFiles();
    } catch (IOException e) {
      bind.error(FailureMessages.message(e));
      return false;
    }
  }

  private String relative(Path source) {
    return namespace.project().directory().relativize(source).toString();
  }

  private String shown(Path source) {
    var relative = relative(source);
    return relative.startsWith("../") ? relative : "./" + relative;
  }

  private enum Kind {
    FILE,
    DIRECTORY,
    NOTHING
  }

  private static Kind kind(ComposeKey bind, Path source, String shown) {
    try {
      var attributes = Files.readAttributes(source, BasicFileAttributes.class);
      if (attributes.isRegularFile()) {
        return Kind.FILE;
      }
      if (attributes.isDirectory()) {
        return Kind.DIRECTORY;
      }
      bind.error(
          shown
              + " is a socket, pipe or device, and can't be shipped: write its absolute path on the"
              + " nodes");
    } catch (NoSuchFileException e) {
      if (!StackMounts.createsSource(bind)) {
        bind.error(shown + " does not exist: create it, or write `bind: {create_host_path: true}`");
      }
    } catch (IOException e) {
      bind.error(
          "can't be shipped: "
              + FailureMessages.message(e)
              + "; make it readable, or use a named volume");
    }
    return Kind.NOTHING;
  }

  /// The same wherever the project lies. The digest tells `a/b` from `a-b`, and from a named
  /// volume.
  static String name(String relative) {
    var slug = StackNamespace.slug(relative, "project");
    var digest = UUID.nameUUIDFromBytes(relative.getBytes(UTF_8)).toString().substring(0, 8);
    return slug.substring(0, Math.min(slug.length(), NAME_CHARACTERS)) + "-" + digest;
  }

  /// Says what became of the binds.
  void report() {
    if (!mounted.isEmpty()) {
      root.note("shipped to the nodes: " + some(mounted));
    }
    if (!kept.isEmpty()) {
      root.note("kept in volumes on the nodes, which start with the local files: " + some(kept));
    }
  }

  /// The first of many names.
  static String some(Set<String> names) {
    return UserText.some(names, NAMED_MAX);
  }
}
