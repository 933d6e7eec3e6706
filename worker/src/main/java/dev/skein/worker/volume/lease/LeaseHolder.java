package dev.skein.worker.volume.lease;

import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Wait;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.HeldLease;
import dev.skein.proto.v1.LeaseTerm;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.RenewalAnswer;
import dev.skein.proto.v1.RenewalRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeLeasesGrpc;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.transfer.TransferStream;
import dev.skein.worker.volume.store.VolumeStore;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the [OwnerLease]s of this node, and carries out their effects. It has a thread while it has
/// leases. Thread-safe; nothing is written to a disk under its lock.
final class LeaseHolder implements FenceKeeper.Holder, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LeaseHolder.class);

  private final Path directory;
  private final VolumeStore store;
  private final NodeTransfers transfers;
  private final Supplier<List<Channel>> managers;
  private final Consumer<VolumeReport> reports;
  private final FenceKeeper fences;
  private final Map<String, Lease> leases = new ConcurrentHashMap<>();
  private boolean ticking;
  private boolean closed;

  private static final class Lease {
    final HeldLease record;
    final OwnerLease machine;
    @Nullable LeaseLink link;

    Lease(HeldLease record, long deadline) {
      this.record = record;
      machine = new OwnerLease(deadline);
    }

    String id() {
      return record.getRequest().getStandbyId();
    }

    List<String> volumes() {
      return record.getRequest().getVolumesList();
    }
  }

  /// Takes over the leases in the directory. Their tasks keep their deadlines.
  LeaseHolder(Path directory, NodeLeases.Parts parts, FenceKeeper fences) throws IOException {
    this.directory = directory;
    store = parts.containers().volumes();
    transfers = parts.transfers();
    managers = parts.managers();
    reports = parts.reports();
    this.fences = fences;
    for (var record :
        ChecksummedFile.readAll(directory, NodeLeases::isRecord, HeldLease::parseFrom)) {
      leases.put(record.getRequest().getStandbyId(), new Lease(record, 0));
    }
  }

  /// Begins to renew the leases, unless there are none. Doesn't block.
  synchronized void start() {
    if (!ticking && !leases.isEmpty()) {
      ticking = true;
      Thread.ofPlatform().daemon().name("volume-leases").start(this::tickWhileHeld);
      Thread.ofVirtual().name("lease-port").start(this::listen);
    }
  }

  private void listen() {
    try {
      transfers.serveLeases(this::serve);
    } catch (IOException e) {
      LOG.warn("only the leader can renew the leases of volumes for now: {}", e.getMessage());
    }
  }

  void hold(VolumeOrder order) throws IOException {
    var job = order.getJob();
    transfers.serveLeases(this::serve);
    if (!leases.containsKey(job.getId())) {
      var record = HeldLease.newBuilder().setStandbyName(order.getTargetName());
      var request = record.getRequestBuilder().setStandbyId(job.getId());
      request.setStandbyNodeId(job.getTargetNodeId()).addAllVolumes(job.getVolumesList());
      var file = Files.createDirectories(directory).resolve(job.getId());
      ChecksummedFile.write(file, record.build().toByteArray(), true);
      leases.put(job.getId(), new Lease(record.build(), OwnerLease.first(job, now())));
    }
    start();
    fences.enforce();
    limit(job.getId());
  }

  private synchronized void limit(String standbyId) throws IOException {
    var lease = leases.get(standbyId);
    if (lease != null) {
      limit(lease, lease.machine.limit(now()));
    }
  }

  private void limit(Lease lease, long deadline) throws IOException {
    for (var taskId : store.holders(lease.volumes())) {
      fences.limit(taskId, deadline);
    }
  }

  /// Waits until all leases of a task's volumes hold, and fences the task before it starts.
  VolumeStore.Start admit(String taskId) throws IOException {
    var end = now() + StandbySettings.LEASE.toMillis();
    for (var needed = leasesOf(taskId); !needed.isEmpty(); needed = leasesOf(taskId)) {
      var expired = expired(needed);
      if (expired == null) {
        fences.enforce();
        // Only now the task has a process, and so a network.
        return fences::tryEnforce;
      } else if (now() >= end) {
        throw new IOException("the task can't start: " + why(expired));
      }
      Wait.pause(OwnerLease.TICK, "a volume's lease");
    }
    return () -> {};
  }

  private List<Lease> leasesOf(String taskId) throws IOException {
    var found = new ArrayList<Lease>();
    for (var lease : leases.values()) {
      if (store.holders(lease.volumes()).contains(taskId)) {
        found.add(lease);
      }
    }
    return found;
  }

  private synchronized @Nullable Lease expired(List<Lease> needed) {
    return needed.stream().filter(it -> it.machine.deadline() <= now()).findFirst().orElse(null);
  }

  private static String why(Lease lease) {
    return "neither node %s, which has the standby of volume %s, nor the leader renewed its lease"
        .formatted(lease.record.getStandbyName(), String.join(", ", lease.volumes()));
  }

  /// The leader can't be told earlier: it would have renewed the lease.
  @Override
  public void thawed(String taskId, Duration frozen) {
    try {
      for (var lease : leasesOf(taskId)) {
        var error =
            "the tasks were frozen for %s, because %s"
                .formatted(GoDuration.format(frozen.toNanos()), why(lease));
        reports.accept(
            VolumeReport.newBuilder()
                .setJobId(lease.id())
                .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_COPYING)
                .setError(error)
                .build());
      }
    } catch (IOException e) {
      LOG.debug("the leader does not hear that task {} was frozen", taskId, e);
    }
  }

  void depose(VolumeJob failover) throws IOException {
    for (var lease : leases.values()) {
      if (!Collections.disjoint(lease.volumes(), failover.getVolumesList())) {
        feed(lease, OwnerLease::depose);
      }
    }
    kill(failover.getVolumesList());
  }

  private void kill(List<String> volumes) throws IOException {
    for (var taskId : store.holders(volumes)) {
      fences.kill(taskId);
    }
  }

  private void tickWhileHeld() {
    while (tick()) {
      Wait.pauseUninterruptibly(OwnerLease.TICK);
    }
  }

  private synchronized boolean tick() {
    leases.values().forEach(lease -> feed(lease, machine -> machine.tick(now())));
    fences.tryEnforce();
    ticking = !closed && !leases.isEmpty();
    return ticking;
  }

  @Override
  public void deadlines(BiConsumer<String, Long> taker) throws IOException {
    for (var lease : leases.values()) {
      store.holders(lease.volumes()).forEach(task -> taker.accept(task, lease.machine.deadline()));
    }
  }

  private synchronized void feed(Lease lease, Function<OwnerLease, List<OwnerLease.Effect>> event) {
    for (var effect : closed ? List.<OwnerLease.Effect>of() : event.apply(lease.machine)) {
      switch (effect) {
        case OwnerLease.AskStandby(var sentAt, var term) -> askStandby(lease, sentAt, term);
        case OwnerLease.AskLeader asked -> askLeader(lease, asked);
        case OwnerLease.Shorten(var deadline) -> shorten(lease, deadline);
        case OwnerLease.Extend _ -> fences.tryEnforce();
        case OwnerLease.Kill _ -> LeaseCalls.beside(lease.id(), () -> kill(lease.volumes()));
        case OwnerLease.Release _ -> release(lease);
      }
    }
  }

  private void shorten(Lease lease, long deadline) {
    fences.tryEnforce();
    try {
      limit(lease, deadline);
      lease.machine.shortened();
    } catch (IOException e) {
      LOG.debug("standby {} keeps its long lease for now", lease.id(), e);
    }
  }

  /// Asks for long leases from now on.
  synchronized void prepareStop() {
    leases.values().forEach(lease -> feed(lease, machine -> machine.prepareStop(now())));
  }

  /// Returns the volumes whose tasks lack a long lease.
  synchronized List<String> unextended() {
    return leases.values().stream()
        .filter(lease -> lease.machine.deadline() > now() && !lease.machine.isLong(now()))
        .flatMap(lease -> lease.volumes().stream())
        .toList();
  }

  private void askStandby(Lease lease, long sentAt, LeaseTerm term) {
    if (lease.link == null || !lease.link.ask(sentAt, term)) {
      feed(lease, it -> it.standbyAnswered(sentAt, LeaseVerdict.LEASE_VERDICT_WAIT, now()));
    }
  }

  private void askLeader(Lease lease, OwnerLease.AskLeader asked) {
    LeaseCalls.askLeader(
        lease.id(),
        managers.get(),
        manager ->
            ask(
                VolumeLeasesGrpc.newBlockingStub(manager).withDeadlineAfter(StandbySettings.LEASE),
                lease.record.getRequest(),
                asked.wantsLong()),
        answer -> feed(lease, it -> it.leaderAnswered(asked.sentAt(), answer.getVerdict())));
  }

  /// Falls back to a short lease, because the commit of a long one may conflict.
  private static RenewalAnswer ask(
      VolumeLeasesGrpc.VolumeLeasesBlockingStub stub, RenewalRequest request, boolean wantsLong) {
    try {
      return wantsLong ? stub.extend(request) : stub.renew(request);
    } catch (StatusRuntimeException e) {
      if (!wantsLong) {
        throw e;
      }
      return stub.renew(request);
    }
  }

  /// The record goes last, so that a crash leaves no task with a deadline that nobody moves.
  private void release(Lease lease) {
    leases.remove(lease.id());
    fences.tryEnforce();
    if (lease.link != null) {
      lease.link.close();
    }
    LeaseCalls.beside(lease.id(), () -> Files.deleteIfExists(directory.resolve(lease.id())));
  }

  private void serve(String nodeId, VolumeRequest request, TransferStream stream)
      throws IOException {
    var lease = leases.get(request.getJobId());
    if (lease == null || !lease.record.getRequest().getStandbyNodeId().equals(nodeId)) {
      stream.end("it holds no lease for this standby");
      return;
    }
    var link = new LeaseLink(stream);
    try {
      relink(lease, _ -> link);
      while (true) {
        var answer = link.awaitAnswer();
        feed(lease, machine -> machine.standbyAnswered(answer.sentAt(), answer.verdict(), now()));
      }
    } finally {
      relink(lease, present -> link.equals(present) ? null : present);
    }
  }

  private synchronized void relink(Lease lease, UnaryOperator<@Nullable LeaseLink> change) {
    lease.link = change.apply(lease.link);
    feed(lease, machine -> machine.renew(now()));
  }

  private static long now() {
    return NodeLeases.now();
  }

  @Override
  public synchronized void close() {
    closed = true;
  }
}
