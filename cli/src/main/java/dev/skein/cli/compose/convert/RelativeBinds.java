package dev.skein.cli.compose.convert;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.compose.model.Project;
import dev.skein.cli.framework.Failures;
import dev.skein.cli.image.Shipment;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.stream.Collectors;

/// Gives relative binds a meaning on other machines: their content travels as images.
///
/// | source | mount |
/// |---|---|
/// | a file, or a directory that services only read | the image |
/// | a directory that a service may write to | a volume that starts with the image's files |
/// | a missing directory | an empty volume |
final class RelativeBinds {
  private static final int NAME_CHARACTERS = 40;
  private static final int NAMED_MAX = 5;

  private final Namespace namespace;
  private final Setting root;
  private final Set<String> written = new HashSet<>();
  private final Map<Path, Shipment> shipments = new LinkedHashMap<>();
  private final Set<String> mounted = new TreeSet<>();
  private final Set<String> kept = new TreeSet<>();
  private boolean hasWritableFile;

  RelativeBinds(Namespace namespace, Setting root) {
    this.namespace = namespace;
    this.root = root;
    for (var service : root.get("services").entries()) {
      for (var volume : service.get("volumes").items()) {
        if (volume.has(Project.RELATIVE) && !volume.get("read_only").isTrue()) {
          written.add(volume.get("source").text());
        }
      }
    }
  }

  List<Shipment> shipments() {
    return List.copyOf(shipments.values());
  }

  /// @param mount has the bind's source and target
  void map(Setting bind, MountSpec.Builder mount, ServiceSpec.Builder spec) {
    var isWritten = written.contains(mount.getSource());
    var source = Path.of(mount.getSource()).normalize();
    var relative = namespace.project().directory().relativize(source).toString();
    var shown = relative.startsWith("../") ? relative : "./" + relative;
    var name = name(relative);
    var shipment =
        new Shipment(Namespace.slug(namespace.stack(), "stack") + "-files:" + name, source);
    var kind = kind(bind, source, shown);
    spec.putShippedFrom(mount.getTarget(), source.toString());
    if (kind != Kind.NOTHING) {
      shipments.put(source, shipment);
    }
    if (kind == Kind.FILE || (kind == Kind.DIRECTORY && !isWritten)) {
      mount.setType(MountType.MOUNT_TYPE_IMAGE).setSource(shipment.tag());
      if (kind == Kind.FILE) {
        mount.getImageOptionsBuilder().setSubpath(Shipment.FILE);
        hasWritableFile |= !mount.getReadOnly();
      }
      mounted.add(shown);
      return;
    }
    mount.setType(MountType.MOUNT_TYPE_VOLUME).setSource(namespace.stack() + "_" + name);
    var options = mount.getVolumeOptionsBuilder().putAllLabels(namespace.labels(Map.of()));
    if (kind == Kind.DIRECTORY) {
      options.setSeedImage(shipment.tag());
    }
    kept.add(shown + " (" + mount.getSource() + ")");
  }

  private enum Kind {
    FILE,
    DIRECTORY,
    NOTHING
  }

  private static Kind kind(Setting bind, Path source, String shown) {
    try {
      var attributes = Files.readAttributes(source, BasicFileAttributes.class);
      if (attributes.isRegularFile()) {
        return Kind.FILE;
      }
      if (attributes.isDirectory()) {
        // Even an empty one is a seed, which lets the container's user write to its volume.
        try (var _ = Files.newDirectoryStream(source)) {
          return Kind.DIRECTORY;
        }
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
          "can't be shipped: " + Failures.message(e) + "; make it readable, or use a named volume");
    }
    return Kind.NOTHING;
  }

  /// The same wherever the project lies. The digest tells `a/b` from `a-b`, and from a named
  /// volume.
  static String name(String relative) {
    var slug = Namespace.slug(relative, "project");
    var digest = UUID.nameUUIDFromBytes(relative.getBytes(UTF_8)).toString().substring(0, 8);
    return slug.substring(0, Math.min(slug.length(), NAME_CHARACTERS)) + "-" + digest;
  }

  /// Says what became of the binds.
  void report() {
    if (!mounted.isEmpty()) {
      var lost = hasWritableFile ? "; what a task writes to such a file ends with the task" : "";
      root.note("shipped to the nodes: " + some(mounted) + lost);
    }
    if (!kept.isEmpty()) {
      root.note("kept in volumes on the nodes, which start with the local files: " + some(kept));
    }
  }

  /// The first of many names.
  static String some(Set<String> names) {
    var first = names.stream().limit(NAMED_MAX).collect(Collectors.joining(", "));
    return names.size() > NAMED_MAX
        ? first + " and " + (names.size() - NAMED_MAX) + " more"
        : first;
  }
}
