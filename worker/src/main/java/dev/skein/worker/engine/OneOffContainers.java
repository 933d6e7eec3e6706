package dev.skein.worker.engine;

import static dev.skein.common.text.InputChecks.require;
import static java.util.Objects.requireNonNull;

import com.google.protobuf.Empty;
import dev.skein.common.time.Times;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.Quarantine;
import dev.skein.host.process.ProcFs;
import dev.skein.model.network.ContainerExceptions;
import dev.skein.model.network.Networks;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerSettlement;
import dev.skein.proto.v1.ContainerState;
import dev.skein.proto.v1.Health;
import dev.skein.proto.v1.HostConfig;
import dev.skein.proto.v1.NetworkSettings;
import dev.skein.proto.v1.UnconfirmedContainer;
import dev.skein.worker.local.BlockingCalls;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.runtime.container.ContainerRuntime;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Containers that users make on this node, outside any service. Each has a file with what was
/// asked for; the runtime knows whether it runs. In the file, `running` means that the container
/// has been started and not tidied up, and `restarting` that it has to start again. Thread-safe:
/// one container changes on one thread at a time.
final class OneOffContainers {
  private static final Logger LOG = LoggerFactory.getLogger(OneOffContainers.class);
  private static final Pattern NAME = Pattern.compile("/[a-zA-Z0-9][a-zA-Z0-9_.-]{0,127}");
  private static final int CONTAINERS_MAX = 1024;
  private static final int CONFIG_BYTES_MAX = 256 << 10;

  private final Path directory;
  private final ContainerRuntime runtime;
  private final OneOffNetworks networks;
  private final ContainerEvents events;
  private final Map<String, ContainerInfo> records = new ConcurrentHashMap<>();
  private final Map<String, Health> health = new ConcurrentHashMap<>();
  private final Map<String, ReentrantLock> locks = new ConcurrentHashMap<>();

  /// A change of one container.
  @FunctionalInterface
  interface Change {
    void apply(ContainerInfo container) throws IOException, RuntimeRejection, InterruptedException;
  }

  OneOffContainers(
      Path directory, ContainerRuntime runtime, OneOffNetworks networks, ContainerEvents events) {
    this.directory = directory;
    this.runtime = runtime;
    this.networks = networks;
    this.events = events;
    runtime.volumes().guard().setOneOffs(this::mounting);
  }

  private List<String> mounting(String volume) {
    return records.values().stream()
        .filter(each -> each.getMountsList().stream().anyMatch(at -> at.getName().equals(volume)))
        .map(ContainerInfo::getId)
        .toList();
  }

  /// Reads the files of an earlier daemon, and claims the networks of what ran then.
  ///
  /// @param wasBlocked see [ContainerExceptions#upgrade]
  void load(boolean wasBlocked) throws IOException {
    networks.bridges().load();
    for (var stored :
        ChecksummedFile.readAll(directory, ContainerAccess::isOneOff, ContainerInfo::parseFrom)) {
      var container = ContainerExceptions.upgrade(stored, wasBlocked);
      locks.put(container.getId(), new ReentrantLock());
      records.put(container.getId(), container);
      if (!container.equals(stored)) {
        saveUpgraded(container);
      }
    }
    records.values().stream().filter(OneOffContainers::holdsNetworks).forEach(networks::adopt);
  }

  /// The cluster's setting can change before the next start. A full disk must not stop the daemon.
  private void saveUpgraded(ContainerInfo container) {
    try {
      save(container);
    } catch (IOException e) {
      LOG.warn("cannot store the exceptions of {}: {}", container.getId(), e.getMessage());
    }
  }

  /// Returns the containers that wait for an admin's decision, by name. Does not block.
  List<UnconfirmedContainer> unconfirmed() {
    return records.values().stream()
        .flatMap(record -> ContainerExceptions.unconfirmed(record).stream())
        .sorted(Comparator.comparing(UnconfirmedContainer::getName))
        .limit(ContainerExceptions.REPORTED_MAX)
        .toList();
  }

  /// Applies an admin's decision, at once if the container runs.
  void settle(ContainerSettlement decision)
      throws IOException, RuntimeRejection, InterruptedException {
    var id = decision.getId();
    change(
        id,
        _ -> {
          var settled = ContainerExceptions.settle(record(id), decision.getClose());
          save(settled);
          if (networks.hasNamespace(id)) {
            networks.node().setFirewallPolicy(id, OneOffNetworks.policy(settled));
          }
        });
  }

  static boolean holdsNetworks(ContainerInfo record) {
    return record.getState().getRunning();
  }

  static ContainerInfo restarting(ContainerInfo record) {
    var waiting = record.toBuilder();
    waiting.getStateBuilder().setRunning(true).setRestarting(true);
    return waiting.build();
  }

  /// See [DockerEngineServices#noteShutdown].
  static void noteShutdown(Path directory, String id) {
    var file = directory.resolve(id);
    try {
      var record = ContainerInfo.parseFrom(ChecksummedFile.read(file));
      // The runtime may not have noticed yet that a container ended long ago.
      if (holdsNetworks(record) && RestartPolicies.isSet(record.getHostConfig())) {
        ChecksummedFile.write(file, restarting(record).toByteArray(), true);
      }
    } catch (IOException e) {
      LOG.warn("container {} may not start after the boot: {}", id, e.getMessage());
    }
  }

  Set<String> ids() {
    return Set.copyOf(records.keySet());
  }

  /// The container with its present state.
  Optional<ContainerInfo> find(String id) {
    return Optional.ofNullable(records.get(id))
        .map(record -> record.toBuilder().setState(state(record)).build());
  }

  /// Returns the container as its file records it. Call this only within a [Change].
  ContainerInfo record(String id) {
    return requireNonNull(records.get(id));
  }

  private ContainerState state(ContainerInfo record) {
    var state = ContainerInfos.state(runtime.access().find(record.getId()).orElse(null));
    if (state.getRunning()) {
      var known = health.get(record.getId());
      return known == null ? state : state.toBuilder().setHealth(known).build();
    }
    // The record has the reason why the latest start failed.
    var ended =
        state.toBuilder()
            .mergeFrom(ContainerState.newBuilder().setError(record.getState().getError()).build());
    // The file records an end a moment after the runtime does.
    var due =
        holdsNetworks(record)
            && state.getStatus().equals("exited")
            && RestartPolicies.restarts(record, state.getExitCode());
    return due || record.getState().getRestarting()
        ? ended.setStatus("restarting").setRunning(true).setRestarting(true).build()
        : ended.build();
  }

  /// Takes the result of a running container's health check, and returns whether its status is new.
  boolean noteHealth(String id, Health now) {
    var before = health.put(id, now);
    return before == null || before.getStatus() != now.getStatus();
  }

  private static void checkName(String name) {
    require(
        NAME.matcher(name).matches(),
        "invalid container name "
            + name.substring(1)
            + ": use up to 128 letters, digits, _ . and -");
  }

  /// Returns warnings for the user.
  List<String> create(ContainerInfo request, Instant now) throws IOException, RuntimeRejection {
    checkName(request.getName());
    require(
        request.getSerializedSize() <= CONFIG_BYTES_MAX,
        "the container's options exceed " + CONFIG_BYTES_MAX + " bytes");
    var config = request.getConfig();
    require(!config.getImage().isEmpty(), "a container needs an image");
    ContainerExceptions.check(request);
    var info =
        request.toBuilder()
            .setCreated(Times.timestamp(now))
            .setHostConfig(config.getHostConfig())
            .setConfig(config.toBuilder().clearHostConfig().clearNetworkingConfig())
            .setNetworkSettings(ContainerEndpoints.wanted(config, networks.bridges()));
    if (config.getHostname().isEmpty()) {
      // From here on, the environment holds this setting.
      info.getConfigBuilder()
          .setHostname(
              info.getNetworkSettings().containsNetworks(Networks.HOST)
                  ? String.join("", ProcFs.table("sys/kernel/hostname"))
                  : Networks.shortId(info.getId()));
    }
    var task = DockerRunOptions.task(info.build());
    var access = runtime.access();
    info.setImage(access.imageId(config.getImage()));
    var whole = requireNonNull(access.complete(task, info.getImage()).container()).spec();
    if (Defaults.hasHealthcheck(whole)) {
      // Compose waits only for a container that shows its check, which may be the image's.
      info.getConfigBuilder().setHealthcheck(whole.getHealthcheck());
    }
    // The image's volumes become the container's own, which have lasting names.
    whole.getMountsList().stream()
        .filter(DockerRunMounts::isUnnamed)
        .forEach(mount ->
            info.getConfigBuilder().putVolumes(mount.getTarget(), Empty.getDefaultInstance()));
    var completed =
        ContainerInfos.completed(
            info, access.complete(DockerRunOptions.task(info.build()), info.getImage()));
    var created =
        ContainerExceptions.created(completed.build(), networks.node().firewalls().mode());
    add(created);
    return networks.closedPorts(created);
  }

  private synchronized void add(ContainerInfo container) throws IOException {
    require(
        records.size() < CONTAINERS_MAX,
        "this node has " + CONTAINERS_MAX + " one-off containers, its limit: remove some");
    requireUnused(container.getName());
    Quarantine.unlessDirectory(directory);
    save(container);
    locks.put(container.getId(), new ReentrantLock());
    events.publish(container, "create");
  }

  private void requireUnused(String name) {
    for (var other : records.values()) {
      if (other.getName().equals(name)) {
        throw BlockingCalls.conflict(
            "Conflict. The container name \"%s\" is already in use by container \"%s\". Remove that container to use the name again."
                .formatted(other.getName(), other.getId()));
      }
    }
  }

  /// Sets a container's restart policy. Call this only within a [Change].
  void save(ContainerInfo record) throws IOException {
    ChecksummedFile.write(directory.resolve(record.getId()), record.toByteArray(), true);
    records.put(record.getId(), record);
  }

  /// Runs a change, while other changes of the container wait.
  void change(String id, Change change) throws IOException, RuntimeRejection, InterruptedException {
    var lock = locks.getOrDefault(id, new ReentrantLock());
    lock.lockInterruptibly();
    try {
      change.apply(find(id).orElseThrow(() -> new NoSuchFileException("No such container: " + id)));
    } finally {
      lock.unlock();
    }
  }

  /// Within a [Change], gives a container other networks, at once if it is connected.
  void reconnect(String id, NetworkSettings wanted) throws IOException, InterruptedException {
    var record = record(id);
    var settings = isConnected(record) ? networks.rejoin(record, wanted) : wanted;
    save(record.toBuilder().setNetworkSettings(settings).build());
  }

  /// A container that waits for its restart may have failed to join its networks.
  private boolean isConnected(ContainerInfo record) {
    return ContainerInfos.state(runtime.access().find(record.getId()).orElse(null)).getRunning()
        || networks.hasNamespace(record.getId());
  }

  /// Within a [Change], renames a container. The managers know a container by its name, so it has
  /// to leave its overlay networks and join them again.
  void rename(String id, String name) throws IOException, InterruptedException {
    checkName(name);
    var before = record(id);
    require(
        !name.equals(before.getName()),
        "the container has the name " + name.substring(1) + " already");
    synchronized (this) {
      requireUnused(name);
      save(before.toBuilder().setName(name).build());
    }
    events.publish(record(id), "rename", Map.of("oldName", before.getName()));
    if (networks.hasNamespace(id)) {
      var rest = networks.withoutOverlays(before);
      reconnect(id, rest);
      if (!rest.equals(before.getNetworkSettings())) {
        reconnect(id, before.getNetworkSettings());
      }
    }
  }

  /// Sets a container's restart policy. Call this only within a [Change].
  void setRestartPolicy(String id, HostConfig.Restart policy) throws IOException {
    var record = record(id).toBuilder();
    RestartPolicies.check(record.getHostConfigBuilder().setRestartPolicy(policy).build());
    save(record.build());
    events.publish(record(id), "update");
  }

  /// Within a [Change], removes a container, even if it runs.
  void remove(ContainerInfo container, boolean withVolumes) throws IOException {
    var id = container.getId();
    runtime.remove(id);
    var _ = networks.leave(container);
    if (withVolumes || container.getHostConfig().getAutoRemove()) {
      DockerRunMounts.anonymous(container).forEach(this::removeVolume);
    }
    Files.deleteIfExists(directory.resolve(id));
    records.remove(id);
    locks.remove(id);
    health.remove(id);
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
