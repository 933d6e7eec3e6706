package dev.skein.worker.runtime.oci;

import com.google.gson.JsonObject;
import dev.skein.model.stack.SeedManifests;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Volume;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources.Bind;
import dev.skein.worker.volume.store.CopyUp;
import dev.skein.worker.volume.store.FileSystemSource;
import dev.skein.worker.volume.store.SeedImage;
import dev.skein.worker.volume.store.StagedMounts;
import dev.skein.worker.volume.store.VolumeInventory;
import dev.skein.worker.volume.store.VolumeRefill;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// The mounts of one container. runc makes them in the container's own mount namespace, so they end
/// with it.
public final class TaskMounts {

  /// The first kernel that can make the mounts below a bind mount read-only.
  private static final String RECURSIVE_READ_ONLY = "5.12";

  private static final Path DOCKERS_VOLUMES = Path.of("/var/lib/docker/volumes");

  private final String taskId;
  private final VolumeStore store;
  private final List<Path> layers;
  private final ContainerSpec container;
  private final List<MountSpec> wantedMounts;

  /// What volumes and image mounts show.
  private final Map<MountSpec, FileSystemSource> volumes = new HashMap<>();

  private final Map<MountSpec, Volume> acquired = new HashMap<>();
  private final List<Seeded> seeded = new ArrayList<>();

  private final List<MountSpec> refilled = new ArrayList<>();

  private record Seeded(Volume volume, SeedImage seed, boolean readOnly) {}

  /// Makes and fills the task's volumes. The task keeps them until the store releases it.
  ///
  /// @param images of the mounts that have one
  public TaskMounts(
      String taskId, ContainerSpec container, CopyUp copyUp, Map<MountSpec, MountedImage> images)
      throws IOException {
    this.taskId = taskId;
    this.container = container;
    wantedMounts = Vms.withoutRoot(container, container.getMountsList());
    store = copyUp.store();
    layers = copyUp.layers();
    for (var mount : wantedMounts) {
      var image = images.get(mount);
      if (mount.getType() != MountType.MOUNT_TYPE_VOLUME) {
        if (image != null) {
          volumes.put(mount, new FileSystemSource("overlay", "overlay", image.options()));
        }
        continue;
      }
      var options = mount.getVolumeOptions();
      var request =
          CreateVolumeRequest.newBuilder()
              .setName(mount.getSource())
              .setDriver(options.getDriverConfig().getName())
              .putAllLabels(options.getLabelsMap())
              .putAllDriverOpts(options.getDriverConfig().getOptionsMap());
      var volume = copyUp.store().acquire(request.build(), taskId, mount.getTarget());
      if (image != null) {
        var seed = SeedImage.of(options, image.id(), image.layers(), copyUp.scratch());
        seeded.add(new Seeded(volume, seed, mount.getReadOnly()));
      } else if (!options.getNoCopy() && options.getSubpath().isEmpty()) {
        if (mount.getSource().isEmpty() && VolumeInventory.isOfReplica(volume)) {
          refilled.add(mount);
        } else {
          copyUp.fill(taskId, volume, mount.getTarget());
        }
      }
      acquired.put(mount, volume);
      volumes.put(mount, FileSystemSource.of(volume));
    }
  }

  /// Brings the files of their seeds into the volumes, for the container's user.
  ///
  /// @return a warning for each volume that keeps files which differ from the shipped ones
  public List<String> seed(int uid, int gid) throws IOException {
    var warnings = new ArrayList<String>();
    for (var each : seeded) {
      // A reader leaves the files to the service that writes them.
      each.seed.plant(store, each.volume, each.readOnly ? 0 : uid, gid).ifPresent(warnings::add);
    }
    return warnings;
  }

  /// Brings the image's files into the replica's anonymous volumes that nothing has written to.
  ///
  /// @return a warning for each volume that keeps the files of an earlier image
  public List<String> refill(VolumeRefill refill) throws IOException {
    var warnings = new ArrayList<String>();
    for (var mount : refilled) {
      var volume = Objects.requireNonNull(acquired.get(mount));
      var target = mount.getTarget();
      switch (refill.refill(taskId, volume, target)) {
        case CURRENT -> {}
        case OUTDATED ->
            warnings.add(
                "volume %s was written to, and hides the image's changed files at %s"
                    .formatted(volume.getName(), target));
        case IN_USE -> {
          var substitute = store.acquireSubstitute(volume, taskId, target);
          var _ = refill.refill(taskId, substitute, target);
          acquired.put(mount, substitute);
          volumes.put(mount, FileSystemSource.of(substitute));
        }
      }
    }
    return warnings;
  }

  /// Resolves the sources of volumes and images. Call it once, before [#apply].
  public void stage(StagedMounts staged) throws RuntimeRejection, IOException {
    var sources = new MountSources(taskId, store, staged);
    for (var entry : volumes.entrySet()) {
      var volume = acquired.get(entry.getKey());
      entry.setValue(
          volume == null
              ? sources.of(entry.getValue(), entry.getKey())
              : sources.ofVolume(volume, entry.getValue(), entry.getKey()));
    }
  }

  /// Gives the container's user each single file of root that is mounted from an image for writing.
  /// The same goes for the private files of a shipped image. That changes only the mount's own
  /// layer. Call it after [#stage].
  public void handOverFiles(int uid, int gid) throws IOException {
    for (var entry : volumes.entrySet()) {
      var mount = entry.getKey();
      if (uid != 0 && mount.getImageOptions().getOwnPrivateFiles()) {
        handOverPrivateFiles(Path.of(entry.getValue().device()), uid, gid);
      }
      if (uid != 0 && mount.getType() == MountType.MOUNT_TYPE_IMAGE && !mount.getReadOnly()) {
        var file = Path.of(entry.getValue().device());
        if (Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)
            && Files.getAttribute(file, "unix:uid").equals(0)) {
          Files.setAttribute(file, "unix:uid", uid);
          Files.setAttribute(file, "unix:gid", gid);
        }
      }
    }
  }

  private static void handOverPrivateFiles(Path top, int uid, int gid) throws IOException {
    try (var files = Files.walk(top)) {
      for (var file : files.toList()) {
        var mode = (int) Files.getAttribute(file, "unix:mode", LinkOption.NOFOLLOW_LINKS);
        if (SeedManifests.isPrivate(mode)) {
          Files.setAttribute(file, "unix:uid", uid, LinkOption.NOFOLLOW_LINKS);
          Files.setAttribute(file, "unix:gid", gid, LinkOption.NOFOLLOW_LINKS);
        }
      }
    }
  }

  /// Writes the mounts into an OCI specification, in their [MountOrder].
  ///
  /// @param defaults give way to the service's mounts
  /// @param overrides replace the service's mounts
  /// @throws RuntimeRejection if the node lacks a source
  public void apply(JsonObject spec, StagedMounts staged, List<Bind> defaults, List<Bind> overrides)
      throws RuntimeRejection, IOException {
    var wanted = new ArrayList<MountSpec>();
    defaults.forEach(bind -> wanted.add(asMount(bind)));
    // An image's volume gives way to a mount that reaches the same place through a link.
    wantedMounts.stream()
        .sorted(Comparator.comparing(mount -> !isAnonymousVolume(mount)))
        .forEach(wanted::add);
    overrides.forEach(bind -> wanted.add(asMount(bind)));
    if (container.getInit()) {
      wanted.add(asMount(InitProgram.bind()));
    }
    var byTarget = new LinkedHashMap<Path, MountSpec>();
    wanted.forEach(mount -> byTarget.putLast(Path.of(mount.getTarget()).normalize(), mount));
    var mounts = spec.getAsJsonArray("mounts").asList();
    mounts.removeIf(fixed -> {
      var target = Path.of(fixed.getAsJsonObject().get("destination").getAsString());
      return byTarget.keySet().stream().anyMatch(target::startsWith);
    });
    var unordered = new ArrayList<MountOrder.Mount>();
    for (var entry : byTarget.entrySet()) {
      unordered.add(new MountOrder.Mount(entry.getKey(), source(entry.getValue(), staged)));
      if (entry.getValue().getBindOptions().getPropagation().endsWith("shared")) {
        spec.getAsJsonObject("linux").addProperty("rootfsPropagation", "rshared");
      }
    }
    MountOrder.of(unordered, layers).forEach(mount -> mounts.add(json(mount)));
  }

  private static boolean isAnonymousVolume(MountSpec mount) {
    return mount.getType() == MountType.MOUNT_TYPE_VOLUME && mount.getSource().isEmpty();
  }

  private static MountSpec asMount(Bind bind) {
    return MountSpec.newBuilder()
        .setSource(bind.source().toString())
        .setTarget(bind.target())
        .setReadOnly(bind.readOnly())
        .build();
  }

  private FileSystemSource source(MountSpec mount, StagedMounts staged)
      throws RuntimeRejection, IOException {
    var volume = volumes.get(mount);
    var source =
        volume != null
            ? volume
            : Mounts.type(mount) == MountType.MOUNT_TYPE_TMPFS ? tmpfs(mount) : bind(mount, staged);
    var options = new ArrayList<>(source.options());
    if (mount.getReadOnly()) {
      options.add("ro");
    }
    return new FileSystemSource(source.type(), source.device(), options);
  }

  private static JsonObject json(MountOrder.Mount mount) {
    var json = new JsonObject();
    json.addProperty("destination", mount.target().toString());
    json.addProperty("type", mount.source().type());
    json.addProperty("source", mount.source().device());
    json.add("options", RuntimeSpecJson.array(mount.source().options()));
    return json;
  }

  /// Without Docker on the node, agents that bind its directories get our volumes or an empty one.
  private FileSystemSource bind(MountSpec mount, StagedMounts staged)
      throws RuntimeRejection, IOException {
    var given = mount.getBindOptions();
    var source = Path.of(mount.getSource());
    if (source.equals(DOCKERS_VOLUMES) && !Files.exists(source)) {
      source = store.directory();
    }
    if (!Files.exists(source)) {
      if (Mounts.isDockersData(mount.getSource())) {
        return new FileSystemSource("tmpfs", "tmpfs", List.of("ro"));
      }
      if (!given.getCreateMountpoint()) {
        throw new RuntimeRejection(
            "invalid mount config for type \"bind\": bind source path does not exist: " + source);
      }
      store.hostPaths().makeDirectories(source);
    }
    var options = new ArrayList<String>();
    options.add(given.getNonRecursive() ? "bind" : "rbind");
    // A private copy of `/` or of Docker's data would keep the mounts of other containers alive.
    var usual =
        source.getNameCount() == 0 || Mounts.isDockersData(mount.getSource())
            ? "rslave"
            : "rprivate";
    options.add(given.getPropagation().isEmpty() ? usual : given.getPropagation());
    // The other binds are the daemon's own files.
    if (wantedMounts.contains(mount)) {
      var named = new FileSystemSource("bind", source.toString(), options);
      source = Path.of(new MountSources(taskId, store, staged).of(named, mount).device());
    }
    if (mount.getReadOnly() && !given.getReadOnlyNonRecursive() && Files.isDirectory(source)) {
      if (HostCapabilities.hasKernel(RECURSIVE_READ_ONLY)) {
        options.add("rro");
      } else if (given.getReadOnlyForceRecursive()) {
        throw new RuntimeRejection("bind-recursive=readonly needs Linux " + RECURSIVE_READ_ONLY);
      }
    }
    return new FileSystemSource("bind", source.toString(), options);
  }

  private static FileSystemSource tmpfs(MountSpec mount) {
    var given = mount.getTmpfsOptions();
    var options = new ArrayList<>(List.of("nosuid", "nodev"));
    var execution =
        given.getOptionsList().stream()
            .flatMap(option -> option.getElementsList().stream())
            .filter(word -> word.endsWith("exec"))
            .toList();
    if (execution.isEmpty() || execution.getLast().equals("noexec")) {
      options.add("noexec");
    }
    options.addAll(Mounts.tmpfsOwner(mount));
    if (given.getSizeBytes() > 0) {
      options.add("size=" + given.getSizeBytes());
    }
    if (given.getMode() > 0) {
      options.add("mode=" + Integer.toOctalString(given.getMode()));
    }
    return new FileSystemSource("tmpfs", "tmpfs", options);
  }
}
