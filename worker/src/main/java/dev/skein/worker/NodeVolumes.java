package dev.skein.worker;

import dev.skein.common.time.Wait;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import dev.skein.model.replica.Singletons;
import dev.skein.model.task.TaskStates;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.KeptDisk;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.VolumeAnswersGrpc;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeNames;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.proto.v1.VolumeUsers;
import dev.skein.worker.agent.Agent;
import dev.skein.worker.agent.session.LeaderCalls;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.container.ContainerRuntime;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.volume.checkpoint.NodeCheckpoints;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import dev.skein.worker.volume.job.ExpiredCopySweeper;
import dev.skein.worker.volume.job.HandOverWait;
import dev.skein.worker.volume.job.VmMigrator;
import dev.skein.worker.volume.job.VolumeJobExecutor;
import dev.skein.worker.volume.job.VolumeQueryHandler;
import dev.skein.worker.volume.lease.NodeLeases;
import dev.skein.worker.volume.restic.ResticBackups;
import dev.skein.worker.volume.round.RoundCopier;
import dev.skein.worker.volume.round.RoundMover;
import dev.skein.worker.volume.round.StandbyImageFetcher;
import dev.skein.worker.volume.store.DiscardedDisks;
import dev.skein.worker.volume.store.VolumeGuard;
import dev.skein.worker.volume.store.VolumeStaging;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Connects a worker's volumes to the leader's orders and questions. Thread-safe.
final class NodeVolumes implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(NodeVolumes.class);
  private static final Pattern ANONYMOUS_NAME = Pattern.compile("[0-9a-f]{64}");

  private static final Duration HAND_OVER_POLL = Duration.ofMillis(50);

  private final LeaderCalls leader;
  private final VolumeStore store;
  private final VolumeGuard guard;
  private final String nodeId;
  private final InstantSource clock;
  private final NodeLeases leases;
  private final RoundCopier rounds;
  private final VolumeJobExecutor site;
  private final VolumeQueryHandler questions;
  private final VolumeWatcher watcher;
  private final StandbyImageFetcher images;
  private final ExecutorService answering = Executors.newVirtualThreadPerTaskExecutor();
  private volatile @Nullable Agent agent;
  private volatile List<KeptDisk> disks = List.of();

  NodeVolumes(
      WorkerConfig config,
      NodeTransfers transfers,
      Runtimes runtimes,
      VmMigrator migrator,
      LeaderCalls leader)
      throws IOException {
    this.leader = leader;
    var containers = runtimes.containers();
    store = containers.volumes();
    guard = store.guard();
    leases =
        new NodeLeases(
            new NodeLeases.Parts(
                config.directory(),
                config.daemonId(),
                containers,
                runtimes.machines(),
                transfers,
                () -> Optional.ofNullable(agent).map(Agent::managers).orElse(List.of()),
                this::send,
                this::isSingleton));
    var staging = staging(config, containers, runtimes.machines()::runs);
    Function<VolumeJob, VolumeFreezer> freezers =
        job -> new VolumeFreezer(containers, runtimes.machines(), job, config.clock());
    nodeId = config.nodeId();
    clock = config.clock();
    rounds = new RoundCopier(transfers, staging, leases, freezers);
    var parts =
        new VolumeJobExecutor.Parts(
            config.nodeId(),
            staging,
            new RoundMover(rounds, clock),
            rounds,
            leases,
            migrator,
            new ResticBackups(
                containers,
                runtimes.machines(),
                config.directory().resolve("restic"),
                config.clock()),
            new NodeCheckpoints(
                store,
                runtimes.machines().checkpoints(),
                freezers,
                config.clock(),
                transfers::wallTime),
            this::send,
            config.clock(),
            VolumeJobExecutor.PATIENCE);
    site = new VolumeJobExecutor(parts);
    questions = new VolumeQueryHandler(site, parts);
    watcher = new VolumeWatcher(containers, config.nanoTime());
    images = new StandbyImageFetcher(containers);
  }

  private static VolumeStaging staging(
      WorkerConfig config, ContainerRuntime containers, Predicate<String> machines)
      throws IOException {
    return new VolumeStaging(
        containers.volumes(),
        machines.or(
            id -> containers.access().find(id).filter(run -> !run.exit().isDone()).isPresent()),
        ProcFs.bootId(),
        config.clock());
  }

  /// Deletes the expired and the incomplete copies of a node outside a swarm.
  static ExpiredCopySweeper sweepAlone(WorkerConfig config, ContainerRuntime containers)
      throws IOException {
    var staging = staging(config, containers, _ -> false);
    var sweeper = new ExpiredCopySweeper(staging, config.clock(), _ -> true);
    sweeper.wake();
    return sweeper;
  }

  /// Call this when the agent has taken over the containers, and before it starts.
  ///
  /// @param changed is called when [#describe] has news
  void attach(Agent made, Runnable changed) {
    agent = made;
    watcher.start(made, changed);
    guard.setReplicas(id -> {
      var task = made.task(id);
      return task == null
          ? ""
          : task.assignment().getServiceName() + "." + task.assignment().getTask().getSlot();
    });
  }

  /// Sets who is told that [#describe] may have changed.
  void onChange(Runnable listener) {
    store.onDisksChange(() -> {
      site.sweep();
      Thread.ofVirtual().name("node-disks").start(listener);
    });
  }

  /// Does not block.
  void received(DispatcherMessage message) {
    switch (message.getMessageCase()) {
      case MANAGERS -> guard.setRestoreIndex(message.getManagers().getRestoreIndex());
      case ACCEPTED -> watcher.wake();
      case VOLUME_ORDERS -> {
        site.follow(leases.withPorts(message.getVolumeOrders()));
        images.follow(message.getVolumeOrders());
      }
      case VOLUME_QUESTION -> ask(message.getVolumeQuestion());
      default -> {}
    }
  }

  private void send(VolumeReport report) {
    var present = agent;
    if (present != null) {
      present.send(AgentMessage.newBuilder().setVolumeReport(report).build());
    }
  }

  private void ask(VolumeQuestion question) {
    try {
      answering.execute(() -> answer(question));
    } catch (RejectedExecutionException e) {
      LOG.debug("question {} comes after the end", question.getId(), e);
    }
  }

  private void answer(VolumeQuestion question) {
    try {
      var answer = questions.answer(question);
      var _ = leader.ask(VolumeAnswersGrpc::newBlockingStub, stub -> stub.deliver(answer));
    } catch (IOException | InterruptedException e) {
      LOG.debug("question {} about volumes stays unanswered", question.getId(), e);
    }
  }

  VolumeUsers users(VolumeNames names) throws IOException {
    return leader.ask(DispatcherGrpc::newBlockingStub, stub -> stub.findVolumeUsers(names));
  }

  /// Adds the volumes, and the programs for backups. Only a node with volumes misses those that it
  /// lacks.
  void describe(NodeDescription.Builder description) {
    watcher.describe(description);
    // First, so that a disk that is set aside meanwhile is in one of the two lists.
    var unkept = unkeptDisks();
    try {
      disks = store.disks().describe();
    } catch (IOException e) {
      LOG.debug("the disks are described as before", e);
    }
    description.addAllKeptDisks(disks).addAllKeptDisks(unkept);
    // Without this, a 0.9.0 leader orders moves with rsync.
    description.setHasRounds(true);
    describe(description, "rsync", "be backed up with only a short pause");
    describe(description, "restic", "be backed up or restored");
    if (leases.canFence()) {
      description.addCapabilitiesBuilder().setName(Singletons.CAPABILITY).setAvailable(true);
    }
  }

  private boolean isSingleton(String taskId) {
    var present = agent;
    var task = present == null ? null : present.task(taskId);
    return task != null && task.assignment().getTask().getSingleton();
  }

  /// See [NodeLeases#prepareManagerStop].
  void prepareManagerStop() {
    leader.leader().get().ifPresent(leases::prepareManagerStop);
  }

  /// The old copies that tasks will leave. Their images must be in use before their services go.
  private List<KeptDisk> unkeptDisks() {
    var present = agent;
    var found = new ArrayList<KeptDisk>();
    for (var task : present == null ? List.<WorkerTask>of() : present.tasks().values()) {
      var container = task.spec().getContainerSpec();
      if (Vms.hasDisk(task.spec())
          && Vms.keptVolume(container).isEmpty()
          && !TaskStates.isTerminal(task.state())) {
        var name = DiscardedDisks.name(task.assignment());
        found.add(
            KeptDisk.newBuilder()
                .setVolume(name)
                .setImage(container.getImage())
                .setOldCopy(true)
                .build());
      }
    }
    found.sort(Comparator.comparing(KeptDisk::getVolume));
    return found;
  }

  private void describe(NodeDescription.Builder description, String program, String use) {
    if (Programs.find(program).isPresent()) {
      description.addCapabilitiesBuilder().setName(program).setAvailable(true);
    } else if (hasNamedVolume()) {
      description
          .addCapabilitiesBuilder()
          .setName(program)
          .setReason("volumes can't %s: install the package %s".formatted(use, program));
    }
  }

  private boolean hasNamedVolume() {
    try {
      return !store.names().stream().allMatch(ANONYMOUS_NAME.asMatchPredicate());
    } catch (IOException e) {
      LOG.debug("the volumes can't be listed", e);
      return false;
    }
  }

  /// See [VolumeWatcher#secondDisks].
  Set<Path> secondDisks() {
    return watcher.secondDisks();
  }

  NodeLeases leases() {
    return leases;
  }

  /// Waits until the standbys have taken the volumes over or have their last rounds. Call it when
  /// the tasks have ended, because the machine shuts down.
  void awaitHandOver(BooleanSupplier isConnected) {
    var wait = new HandOverWait(nodeId, clock.instant());
    var sent = rounds.watchRounds();
    var pending = wait.pending(site.orders(), sent.get());
    if (!pending.isEmpty()) {
      LOG.info("waiting until the standby has all of volume {}", String.join(", ", pending));
    }
    while (!wait.isOver(site.orders(), sent.get(), isConnected.getAsBoolean(), clock.instant())) {
      Wait.pauseUninterruptibly(HAND_OVER_POLL);
    }
    pending = wait.pending(site.orders(), sent.get());
    if (!pending.isEmpty()) {
      LOG.warn("shutting down without a hand-over of volume {}", String.join(", ", pending));
    }
  }

  List<String> straySeals() throws IOException {
    return site.straySeals();
  }

  @Override
  public void close() {
    watcher.close();
    images.follow(VolumeOrders.getDefaultInstance());
    answering.shutdownNow();
    questions.close();
    site.close();
    leases.close();
  }
}
