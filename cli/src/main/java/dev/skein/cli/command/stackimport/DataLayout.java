package dev.skein.cli.command.stackimport;

import com.google.gson.JsonObject;
import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.command.stackimport.ImportPlan.Place;
import dev.skein.cli.command.stackimport.SourceStack.Mount;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.YamlMapping;
import dev.skein.cli.format.Json;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Decides where the data of a stack's mounts goes. Each gets the place that a deployment of the
/// project's own files would use, so that those files find the data later.
final class DataLayout {
  /// Up to these sizes, a read-only bind of the project counts as a part of its settings.
  private static final long READ_BYTES_MAX = 50 << 20;

  private static final long READ_FILES_MAX = 10_000;

  /// Docker's machines, by their keys.
  interface Machines {
    /// Returns null for a volume that the machine lacks.
    @Nullable JsonObject volume(String host, String name) throws IOException;

    /// As [ImportHost#describe].
    Map<String, String> describe(String host, String path) throws IOException;

    boolean isNode(String host) throws IOException;
  }

  private final SourceStack stack;
  private final Machines machines;
  private final Map<String, Copy> copies = new TreeMap<>();
  private final List<Mount> binds = new ArrayList<>();

  private DataLayout(SourceStack stack, Machines machines) {
    this.stack = stack;
    this.machines = machines;
  }

  /// Returns the copies, and adapts the stack's file to them.
  static List<Copy> of(SourceStack stack, Machines machines) throws IOException {
    var layout = new DataLayout(stack, machines);
    for (var mount : stack.mounts) {
      if (!mount.volume().isEmpty()) {
        layout.volume(mount);
      } else if (mayHoldData(mount)) {
        layout.binds.add(mount);
      }
    }
    layout.binds();
    SharedWriters.declare(stack);
    return List.copyOf(layout.copies.values());
  }

  static boolean mayHoldData(Mount mount) {
    return !mount.volume().isEmpty() || NodePaths.mayHoldData(mount.path());
  }

  private String serviceOf(Mount mount) {
    return ConvertedStack.serviceName(stack.name, mount.service());
  }

  private void volume(Mount mount) throws IOException {
    var volume = machines.volume(mount.host(), mount.volume());
    if (volume == null) {
      return;
    }
    var options = new TreeMap<String, String>();
    Json.object(volume, "Options")
        .asMap()
        .forEach((key, value) -> options.put(key, value.getAsString()));
    if (!Json.text(volume, "Driver").equals(Mounts.DRIVER)) {
      stack.refusals.add(
          "volume %s has the driver %s, and Skein has no plugins"
              .formatted(mount.volume(), Json.text(volume, "Driver")));
    } else if (!options.isEmpty()) {
      withOptions(mount, options);
    } else {
      var isShared =
          stack.mounts.stream()
              .anyMatch(it ->
                  it.volume().equals(mount.volume())
                      && !(it.service().equals(mount.service()) && it.slot() == mount.slot()));
      if (mount.isAnonymous()) {
        declareAnonymous(mount, isShared);
      }
      var isOwn = mount.isAnonymous() && !isShared;
      var name =
          isOwn
              ? AnonymousVolumes.name(serviceOf(mount) + "." + mount.slot(), mount.target())
              : mount.volume();
      var origin =
          isOwn
              ? "anonymous volume %s of %s".formatted(mount.target(), mount.service())
              : "volume " + name;
      add(mount, Json.text(volume, "Mountpoint"), origin, Place.VOLUME, name, false);
    }
  }

  /// Only a named volume can be shared, as `volumes_from` does. The way back has named a replica's
  /// own anonymous volume, but the project's files don't.
  private void declareAnonymous(Mount mount, boolean isShared) {
    var entries =
        Json.array(Json.object(stack.file.json(), "services").get(mount.service()), "volumes")
            .asList();
    for (var at = 0; at < entries.size(); at++) {
      var entry = entries.get(at);
      var isNamed = Json.write(entry).contains(mount.volume());
      if (isShared
          ? !isNamed && YamlMapping.element(mount.target()).equals(Json.at(entry, "target"))
          : isNamed) {
        entries.set(
            at,
            new YamlMapping()
                .put("type", "volume")
                .put("source", isShared ? mount.volume() : "")
                .put("target", mount.target())
                .put("read_only", !mount.writes())
                .json());
      }
    }
    if (isShared) {
      stack.entry("volumes", mount.volume()).put("name", mount.volume());
      stack.notes.add(
          "several containers share the anonymous volume %s, which becomes a named one: name it in your own files too"
              .formatted(mount.volume()));
    } else {
      Json.object(stack.file.json(), "volumes").remove(mount.volume());
    }
  }

  private void withOptions(Mount mount, Map<String, String> options) throws IOException {
    for (var each : Json.object(stack.file.json(), "volumes").entrySet()) {
      var declared = new YamlMapping(each.getValue().getAsJsonObject());
      var usual =
          declared.json().has("external") ? each.getKey() : stack.name + "_" + each.getKey();
      var name = declared.json().has("name") ? Json.text(declared.json(), "name") : usual;
      if (name.equals(mount.volume())) {
        declared.json().remove("external");
        declared.put("name", name).put("driver_opts", options);
      }
    }
    var device = options.getOrDefault("device", "");
    if (Mounts.isBound(options)) {
      path(List.of(mount), device);
    } else if (device.startsWith("/dev/") && !machines.isNode(mount.host())) {
      stack.refusals.add(
          "volume %s is the device %s of Docker's machine: import in place"
              .formatted(mount.volume(), device));
    } else if (!"tmpfs".equals(options.get("type"))) {
      stack.notes.add(
          "volume %s is not copied: the node mounts %s as Docker does"
              .formatted(mount.volume(), device));
    }
  }

  /// Binds that overlap are copied as the outermost one.
  private void binds() throws IOException {
    var groups = new TreeMap<String, List<Mount>>();
    for (var bind : binds) {
      var outermost = Path.of(bind.path());
      for (var other : binds) {
        if (other.host().equals(bind.host()) && outermost.startsWith(other.path())) {
          outermost = Path.of(other.path());
        }
      }
      groups.computeIfAbsent(bind.host() + " " + outermost, _ -> new ArrayList<>()).add(bind);
    }
    for (var group : groups.entrySet()) {
      var root = Path.of(group.getKey().substring(group.getKey().indexOf(' ') + 1));
      var isInProject =
          !stack.directory.isEmpty()
              && root.startsWith(stack.directory)
              && !root.equals(Path.of(stack.directory));
      if (!isInProject || !ofProject(group.getValue(), root)) {
        path(group.getValue(), root.toString());
      }
    }
  }

  /// Returns false for what has to stay a path of the node.
  private boolean ofProject(List<Mount> mounts, Path root) throws IOException {
    var facts = machines.describe(mounts.getFirst().host(), root.toString());
    var isFile = "file".equals(facts.get("kind"));
    var relative = Path.of(stack.directory).relativize(root).toString();
    // Shipped files lose their owners.
    var isShipped =
        mounts.stream().noneMatch(Mount::writes)
            && !facts.containsKey("private")
            && ImportHost.number(facts, "bytes") <= READ_BYTES_MAX
            && ImportHost.number(facts, "files") <= READ_FILES_MAX;
    if (!facts.containsKey("bytes") || ProjectFolder.FILES.contains(relative)) {
      return false;
    }
    for (var mount : isShipped || isFile ? List.<Mount>of() : mounts) {
      // Only a local file would tell a deployment that such a bind is no directory.
      if ("file".equals(machines.describe(mount.host(), mount.path()).get("kind"))) {
        return false;
      }
    }
    var volume = ConvertedStack.bindVolume(stack.name, relative, isFile);
    for (var mount : mounts) {
      add(
          mount,
          root.toString(),
          "./" + relative,
          isShipped ? Place.PROJECT : Place.VOLUME,
          isShipped ? relative : volume,
          isFile);
      for (var entry : Json.array(stack.entry("services", mount.service()).json(), "volumes")) {
        if (YamlMapping.element(mount.target()).equals(Json.at(entry, "target"))) {
          new YamlMapping(entry.getAsJsonObject())
              .put("source", "./" + Path.of(stack.directory).relativize(Path.of(mount.path())))
              .put("bind", new YamlMapping().put("create_host_path", !isShipped));
        }
      }
    }
    return true;
  }

  private void path(List<Mount> mounts, String path) throws IOException {
    var host = mounts.getFirst().host();
    var facts = machines.describe(host, path);
    if (facts.containsKey("shared")) {
      stack.notes.add(
          "%s is not copied, because it is on a file server: the node must mount it too"
              .formatted(path));
    } else if (facts.containsKey("kind") && NodePaths.mayHoldData(path)) {
      var place = machines.isNode(host) ? Place.SAME_PATH : Place.PATH;
      for (var mount : mounts) {
        add(mount, path, path, place, path, "file".equals(facts.get("kind")));
      }
    }
  }

  private void add(
      Mount mount, String path, String origin, Place place, String destination, boolean isFile) {
    var known = copies.get(place + destination);
    var services = new ArrayList<>(known == null ? List.of() : known.services());
    if (!services.contains(serviceOf(mount))) {
      services.add(serviceOf(mount));
    }
    var isWritten = mount.writes() || (known != null && known.isWritten());
    if (known != null && !known.host().equals(mount.host()) && isWritten) {
      stack.refusals.add(
          "%s has separate data on %s and %s, and all would go to one node: run its services on one machine first"
              .formatted(origin, known.host(), mount.host()));
    }
    copies.put(
        place + destination,
        new Copy(
            stack.name,
            mount.host(),
            path,
            origin,
            place,
            destination,
            isFile,
            isWritten,
            services));
  }
}
