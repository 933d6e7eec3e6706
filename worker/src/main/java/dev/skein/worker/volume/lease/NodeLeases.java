package dev.skein.worker.volume.lease;

import dev.skein.common.time.Wait;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.vm.VmRuntime;
import dev.skein.worker.volume.job.StandbyLeases;
import dev.skein.worker.volume.store.VolumeStore;
import io.grpc.Channel;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The leases that a node holds as an owner or for a singleton, and those that it renews for
/// others. Without any, it has no thread, port or process. Thread-safe.
public final class NodeLeases implements StandbyLeases, AutoCloseable {
  /// The directory of the records, within the worker's.
  public static final String RECORDS = "leases";

  private static final Logger LOG = LoggerFactory.getLogger(NodeLeases.class);

  /// An owner asks the standby's node at least once in this time.
  public static final Duration EXTENSION_WAIT = OwnerLease.PERIOD.plusSeconds(1);

  private static final Duration POLL = Duration.ofMillis(20);

  private final ContainerRuntime containers;
  private final FenceKeeper fences;
  private final LeaseHolder holder;
  private final SingletonHolder singletons;
  private final LeaseGrantor grantor;

  /// What the leases use.
  ///
  /// @param directory the worker's
  /// @param managers the likeliest leader first; must not block
  /// @param reports tells the leader, if there is one; must not block
  /// @param isSingleton whether the task with an id needs a lease of its own to start
  public record Parts(
      Path directory,
      String daemonId,
      ContainerRuntime containers,
      VmRuntime machines,
      NodeTransfers transfers,
      Supplier<List<Channel>> managers,
      Consumer<VolumeReport> reports,
      Predicate<String> isSingleton) {}

  /// Goes on at once with the leases of an earlier daemon. That needs neither a manager nor the
  /// takeover of the tasks.
  public NodeLeases(Parts parts) throws IOException {
    containers = parts.containers();
    var records = parts.directory().resolve(RECORDS);
    fences = new FenceKeeper(parts.daemonId(), supervisors(containers, parts.machines()));
    holder = new LeaseHolder(records.resolve("held"), parts, fences);
    singletons = new SingletonHolder(records.resolve("singletons"), parts, fences);
    fences.add(holder);
    fences.add(singletons);
    grantor = new LeaseGrantor(records.resolve("promised"), parts.transfers());
    containers.volumes().admitBy(this::admit);
    holder.start();
    singletons.start();
  }

  /// The singleton's lease comes first, or the task's fence could get a standby's later deadline.
  private VolumeStore.Start admit(String taskId) throws IOException {
    var singleton = singletons.admit(taskId);
    return singleton.andThen(holder.admit(taskId));
  }

  /// Whether this node has all that the watchdog and the packet filter need.
  public boolean canFence() {
    return System.getProperty("user.name", "").equals("root")
        && containers.containment().freezer(RECORDS).isPresent()
        && Stream.of("nft", "setsid", "sh").allMatch(name -> Programs.find(name).isPresent());
  }

  static TaskFences.Supervisors supervisors(ContainerRuntime containers, VmRuntime machines) {
    return taskId -> machines.isMachine(taskId) ? machines.processes() : containers;
  }

  /// Kills what still runs on the leases of a node that has left its swarm, and ends the watchdog.
  public static void abandon(String daemonId, ContainerRuntime containers, VmRuntime machines)
      throws IOException {
    new TaskFences(daemonId, supervisors(containers, machines), (_, _) -> {}).abandon();
  }

  /// Begins to get and to grant long leases, because the daemon is about to stop. Doesn't block.
  public void prepareStop() {
    grantor.prepareStop();
    holder.prepareStop();
    singletons.prepareStop();
  }

  /// Waits until all singletons have long leases, if the quorum needs this node's manager.
  public void prepareManagerStop(Channel leader) {
    singletons.prepareManagerStop(leader);
  }

  /// Waits until the long leases of [#prepareStop] are in force, or can't be had.
  public void awaitLongLeases() {
    await(() ->
        grantor.mayStop() && holder.unextended().isEmpty() && singletons.unextended().isEmpty());
    for (var taskId : singletons.unextended()) {
      LOG.warn(
          "the leader has not granted a long lease to task {}: it is frozen unless a daemon is back"
              + " in a few seconds",
          taskId);
    }
    var lacking = holder.unextended();
    if (!lacking.isEmpty()) {
      LOG.warn(
          "nobody has granted a long lease for volume {}: its tasks are frozen unless a daemon is"
              + " back in a few seconds",
          String.join(", ", lacking));
    }
  }

  /// Like [#awaitLongLeases], but only for the leases that this node grants: its own tasks have
  /// ended.
  public void awaitLongGrants() {
    if (!grantor.mayStop()) {
      LOG.info("waiting until the primary nodes of this node's standbys have extended leases");
      await(grantor::mayStop);
    }
  }

  private static void await(BooleanSupplier isDone) {
    Wait.upTo(EXTENSION_WAIT).every(POLL).uninterruptibly().until(isDone::getAsBoolean);
  }

  /// Completes the orders for this node's standbys: see [StandbyPromise#withPort]. Doesn't block.
  public VolumeOrders withPorts(VolumeOrders orders) {
    var completed = orders.toBuilder().clearOrders();
    for (var order : orders.getOrdersList()) {
      completed.addOrders(grantor.promise(order.getJob().getId()).withPort(order));
    }
    return completed.build();
  }

  static long now() {
    try {
      return ProcFs.uptimeMillis();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// A record is named by its standby's id. Unfinished and damaged files have a suffix.
  static boolean isRecord(String name) {
    return !name.contains(".");
  }

  @Override
  public void hold(VolumeOrder standby) throws IOException {
    if (containers.containment().freezer(standby.getJob().getId()).isEmpty()) {
      throw new IOException(
          "node %s can't fence its tasks, because it has no cgroups to freeze them: run its daemon as root"
              .formatted(standby.getSourceName()));
    }
    holder.hold(standby);
  }

  @Override
  public void promise(VolumeOrder standby) throws IOException {
    grantor.change(
        standby.getJob().getId(), promise -> promise.promised(standby).told(standby, now()));
  }

  @Override
  public Duration refuse(VolumeOrder failover) throws IOException {
    return grantor.refuse(failover);
  }

  @Override
  public void resume(String standbyId) throws IOException {
    grantor.change(standbyId, StandbyPromise::resumed);
  }

  @Override
  public void forget(VolumeJob ended) throws IOException, InterruptedException {
    grantor.forget(ended);
  }

  @Override
  public void retain(Set<String> orderedIds) {
    grantor.retain(orderedIds);
  }

  @Override
  public void depose(VolumeJob failover) throws IOException {
    holder.depose(failover);
  }

  @Override
  public void close() {
    grantor.close();
    holder.close();
    singletons.close();
    try {
      fences.close();
    } catch (IOException e) {
      LOG.debug("cannot close the gates of the leases", e);
    }
  }
}
