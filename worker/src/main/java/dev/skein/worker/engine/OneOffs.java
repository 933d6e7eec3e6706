package dev.skein.worker.engine;

import static dev.skein.worker.engine.RunOptions.require;
import static java.util.Objects.requireNonNull;

import com.google.protobuf.Empty;
import dev.skein.model.Networks;
import dev.skein.model.Times;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerState;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.worker.disk.CheckedFile;
import dev.skein.worker.disk.SetAside;
import dev.skein.worker.local.Calls;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.runtime.os.ProcFs;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Containers that users make on this node, outside any service. Each has a file with what was
/// asked for; the runtime knows whether it runs. Thread-safe: one container changes on one thread
/// at a time.
final class OneOffs {
  private static final Logger LOG = LoggerFactory.getLogger(OneOffs.class);
  private static final Pattern NAME = Pattern.compile("/[a-zA-Z0-9][a-zA-Z0-9_.-]{0,127}");
  private static final int CONTAINERS_MAX = 1024;
  private static final int CONFIG_BYTES_MAX = 256 << 10;

  private final Path directory;
  private final ContainerRuntime runtime;
  private final ContainerNetworks networks;
  private final ContainerEvents events;
  private final Map<String, ContainerInfo> records = new ConcurrentHashMap<>();
  private final Map<String, ReentrantLock> locks = new ConcurrentHashMap<>();

  /// A change of one container.
  @FunctionalInterface
  interface Change {
    void apply(ContainerInfo container) throws IOException, RuntimeRejection, InterruptedException;
  }

  OneOffs(
      Path directory,
      ContainerRuntime runtime,
      ContainerNetworks networks,
      ContainerEvents events) {
    this.directory = directory;
    this.runtime = runtime;
    this.networks = networks;
    this.events = events;
  }

  /// Reads the files of an earlier daemon, and claims the networks of what ran then.
  void load() throws IOException {
    if (!Files.isDirectory(directory)) {
      return;
    }
    try (var files =
        Files.newDirectoryStream(
            directory, file -> ContainerAccess.isOneOff(file.getFileName().toString()))) {
      for (var file : files) {
        try {
          var container = ContainerInfo.parseFrom(CheckedFile.read(file));
          locks.put(container.getId(), new ReentrantLock());
          records.put(container.getId(), container);
        } catch (IOException e) {
          SetAside.move(file, String.valueOf(e.getMessage()));
        }
      }
    }
    records.values().stream().filter(OneOffs::holdsNetworks).forEach(networks::adopt);
  }

  private static boolean holdsNetworks(ContainerInfo record) {
    return record.getState().getRunning();
  }

  Set<String> ids() {
    return Set.copyOf(records.keySet());
  }

  /// The container with its present state.
  Optional<ContainerInfo> find(String id) {
    return Optional.ofNullable(records.get(id))
        .map(record -> record.toBuilder().setState(state(id)).build());
  }

  private ContainerState state(String id) {
    return ContainerInfos.state(runtime.access().find(id).orElse(null));
  }

  void create(ContainerInfo request, Instant now) throws IOException, RuntimeRejection {
    require(
        NAME.matcher(request.getName()).matches(),
        "invalid container name "
            + request.getName().substring(1)
            + ": use up to 128 letters, digits, _ . and -");
    require(
        request.getSerializedSize() <= CONFIG_BYTES_MAX,
        "the container's options exceed " + CONFIG_BYTES_MAX + " bytes");
    var config = request.getConfig();
    require(!config.getImage().isEmpty(), "a container needs an image");
    var info =
        request.toBuilder()
            .setCreated(Times.timestamp(now))
            .setHostConfig(config.getHostConfig())
            .setConfig(config.toBuilder().clearHostConfig().clearNetworkingConfig())
            .setNetworkSettings(ContainerNetworks.wanted(config));
    if (config.getHostname().isEmpty()) {
      // The environment takes it from here.
      info.getConfigBuilder()
          .setHostname(
              info.getNetworkSettings().containsNetworks(Networks.HOST)
                  ? String.join("", ProcFs.table("sys/kernel/hostname"))
                  : ContainerInfos.shortId(info.getId()));
    }
    var task = RunOptions.task(info.build());
    var access = runtime.access();
    info.setImage(access.imageId(config.getImage()));
    // The image's volumes become the container's own, which have lasting names.
    requireNonNull(access.complete(task, info.getImage()).container())
        .spec()
        .getMountsList()
        .stream()
        .filter(RunMounts::isUnnamed)
        .forEach(
            mount ->
                info.getConfigBuilder().putVolumes(mount.getTarget(), Empty.getDefaultInstance()));
    add(
        ContainerInfos.completed(
                info, access.complete(RunOptions.task(info.build()), info.getImage()))
            .build());
  }

  private synchronized void add(ContainerInfo container) throws IOException {
    require(
        records.size() < CONTAINERS_MAX,
        "this node has " + CONTAINERS_MAX + " one-off containers, its limit: remove some");
    for (var other : records.values()) {
      if (other.getName().equals(container.getName())) {
        throw Calls.conflict(
            "Conflict. The container name \"%s\" is already in use by container \"%s\". Remove that container to use the name again."
                .formatted(other.getName(), other.getId()));
      }
    }
    SetAside.unlessDirectory(directory);
    save(container);
    locks.put(container.getId(), new ReentrantLock());
    events.publish(container, "create");
  }

  private void save(ContainerInfo record) throws IOException {
    CheckedFile.write(directory.resolve(record.getId()), record.toByteArray(), true);
    records.put(record.getId(), record);
  }

  /// Keeps other changes of the container waiting meanwhile.
  void change(String id, Change change) throws IOException, RuntimeRejection, InterruptedException {
    var lock = locks.getOrDefault(id, new ReentrantLock());
    lock.lockInterruptibly();
    try {
      change.apply(find(id).orElseThrow(() -> new NoSuchFileException("No such container: " + id)));
    } finally {
      lock.unlock();
    }
  }

  /// A [Change] that starts a container unless it runs.
  void start(ContainerInfo container) throws IOException, RuntimeRejection, InterruptedException {
    var id = container.getId();
    if (state(id).getRunning()) {
      return;
    }
    try {
      var task = RunOptions.task(container);
      var joined = networks.join(container);
      save(
          container.toBuilder()
              .setState(ContainerState.newBuilder().setRunning(true))
              .setNetworkSettings(joined.settings())
              .build());
      runtime
          .access()
          .start(
              task.withContainer(requireNonNull(task.container()).withNetwork(joined.network())),
              container.getImage(),
              container.getHostConfig().getConsoleSizeList());
    } catch (IOException | RuntimeRejection | RuntimeException e) {
      // Attached and waiting clients must not wait for a start.
      events.publish(container, "die", Map.of("exitCode", "128"));
      tidy(container);
      throw e;
    }
  }

  /// Frees what a container needs only while it runs, and removes it if that was asked for.
  void ended(String id) {
    try {
      change(
          id,
          container -> {
            if (!container.getState().getRunning()
                && holdsNetworks(requireNonNull(records.get(id)))) {
              tidy(container);
            }
          });
    } catch (NoSuchFileException e) {
      // It is removed already.
    } catch (IOException | RuntimeRejection | InterruptedException | RuntimeException e) {
      LOG.warn("cannot tidy up after container {}: {}", id, e.getMessage());
    }
  }

  private void tidy(ContainerInfo container) throws IOException {
    if (container.getHostConfig().getAutoRemove()) {
      remove(container, true);
    } else {
      save(
          container.toBuilder().clearState().setNetworkSettings(networks.leave(container)).build());
    }
  }

  /// Part of a [Change]: gives a container other networks, at once if it runs.
  void reconnect(ContainerInfo container, NetworkSettings wanted)
      throws IOException, InterruptedException {
    var settings = container.getState().getRunning() ? networks.rejoin(container, wanted) : wanted;
    save(
        requireNonNull(records.get(container.getId())).toBuilder()
            .setNetworkSettings(settings)
            .build());
  }

  /// Part of a [Change]: removes a container, even if it runs.
  void remove(ContainerInfo container, boolean withVolumes) throws IOException {
    var id = container.getId();
    runtime.remove(id);
    var _ = networks.leave(container);
    if (withVolumes || container.getHostConfig().getAutoRemove()) {
      RunMounts.anonymous(container).forEach(this::removeVolume);
    }
    Files.deleteIfExists(directory.resolve(id));
    records.remove(id);
    locks.remove(id);
    events.publish(container, "destroy");
  }

  private void removeVolume(String name) {
    try {
      runtime.volumes().removeUnlessUsed(name);
    } catch (IOException | StatusRuntimeException e) {
      LOG.info("volume {} is not removed with its container: {}", name, e.getMessage());
    }
  }
}
