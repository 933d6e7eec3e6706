package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.system.sim.SimulatedDisk.Copy;
import dev.skein.worker.volume.job.AbandonedRoundException;
import dev.skein.worker.volume.job.HandOverWait;
import dev.skein.worker.volume.job.JobStep;
import dev.skein.worker.volume.job.VolumeCopier;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A node's standbys, and both ends of their rounds. Stands in for `StandbyCopies`, `StandbyCopy`
/// and `RoundCopier`. A round is captured and applied one volume at a time, so that tasks can write
/// and faults can strike between two volumes.
final class SimulatedRounds {
  static final String NAME_TAKEN = "it has another volume of that name";

  private static final int SERVED_KEPT = 100;

  private final SimulatedWorker worker;
  private final SimulatedCluster cluster;
  private final Chance chance;

  /// By the ids of the standbys.
  private final Map<String, Directory> directories = new TreeMap<>();

  /// The rounds that this node fetches, by the ids of their jobs.
  private final Map<String, Capture> fetches = new HashMap<>();

  /// The latest rounds that this node has served.
  private final Deque<Capture> served = new ArrayDeque<>();

  private record Round(StandbyRound.Builder facts, Map<String, Copy> volumes) {}

  private static final class Directory {
    Map<String, Copy> volumes = new TreeMap<>();

    /// What a power failure leaves of the volumes.
    Map<String, Copy> synced = new TreeMap<>();

    @Nullable Round fetched;

    /// The latest committed round, which [#volumes] may still lack.
    @Nullable Round committed;

    boolean isInterrupted;
  }

  SimulatedRounds(SimulatedWorker worker, SimulatedCluster cluster, Chance chance) {
    this.worker = worker;
    this.cluster = cluster;
    this.chance = chance;
  }

  Set<String> standbys() {
    return directories.keySet();
  }

  /// Returns the volumes of the standby's latest committed round; none before the first.
  Map<String, Copy> committed(String standbyId) {
    var directory = directories.get(standbyId);
    return directory == null || directory.committed == null
        ? Map.of()
        : directory.committed.volumes;
  }

  @Nullable StandbyRound round(VolumeJob job) {
    var committed = directory(job).committed;
    return committed == null ? null : committed.facts.build();
  }

  private Directory directory(VolumeJob job) {
    var directory = directories.get(StandbySettings.standbyId(job));
    return directory == null ? new Directory() : directory;
  }

  /// Takes a part of the step, and returns whether that was the last part.
  boolean take(JobStep step, VolumeJob job) throws IOException {
    var directory = directory(job);
    switch (step) {
      case FETCH -> {
        return fetch(job);
      }
      case COMMIT -> commit(directory);
      case APPLY -> {
        return apply(directory);
      }
      case SHELVE -> shelve(job.getId(), job.hasKeepOld());
      case INHERIT -> inherit(job, directory);
      case PLACE -> stage(job, directory);
      default -> throw new IllegalStateException(step + " is no step on a standby");
    }
    return true;
  }

  private void inherit(VolumeJob job, Directory directory) {
    var base = directory.committed == null ? worker.volumes().takeOld(job.getBaseId()) : null;
    if (base != null) {
      cluster.reach("a standby begins with an old copy");
      directory.committed = new Round(StandbyRound.newBuilder().setNumber(1), base);
      directory.volumes = new TreeMap<>(base);
      directory.synced = new TreeMap<>(base);
      directories.put(StandbySettings.standbyId(job), directory);
    }
  }

  /// Begins to note the rounds that this node serves from now on.
  Supplier<HandOverWait.Rounds> watch() {
    var earlier = List.copyOf(served);
    return () ->
        new HandOverWait.Rounds(
            ids(served.stream().filter(it -> !it.isOver)),
            ids(served.stream().filter(it -> it.isOver && !earlier.contains(it))));
  }

  private static Set<String> ids(Stream<Capture> captures) {
    return captures.map(it -> StandbySettings.roundsId(it.job)).collect(Collectors.toSet());
  }

  private boolean fetch(VolumeJob job) throws IOException {
    var disk = worker.volumes();
    if (StandbySettings.isStandby(job)
        && round(job) == null
        && job.getVolumesList().stream().anyMatch(disk.volumes::containsKey)) {
      throw new IOException(NAME_TAKEN);
    }
    if (worker.isDiskFull()) {
      throw new VolumeCopier.PermanentFailure("the disk is full");
    }
    var directory =
        directories.computeIfAbsent(StandbySettings.standbyId(job), _ -> new Directory());
    directory.fetched = null;
    var capture = fetches.computeIfAbsent(job.getId(), _ -> new Capture(job));
    if (capture.failure != null) {
      throw capture.failure;
    }
    capture.requireLink();
    if (capture.isOver) {
      directory.fetched = capture.round;
    }
    return capture.isOver;
  }

  private void commit(Directory directory) {
    var before = directory.committed;
    if (directory.fetched != null) {
      require(
          before == null || before.volumes.equals(directory.synced) || directory.isInterrupted,
          "%s commits a round before the last one is applied",
          worker.id());
      directory.fetched.facts.setNumber(before == null ? 1 : before.facts.getNumber() + 1);
      directory.committed = directory.fetched;
      directory.fetched = null;
    }
  }

  private boolean apply(Directory directory) {
    if (directory.committed == null
        || (directory.isInterrupted
            && cluster.has(StandbyMutation.AN_INTERRUPTED_ROUND_IS_NOT_APPLIED_AGAIN))) {
      return true;
    }
    for (var volume : directory.committed.volumes.entrySet()) {
      if (directory.volumes.put(volume.getKey(), volume.getValue()) != volume.getValue()) {
        return false;
      }
    }
    directory.synced = new TreeMap<>(directory.volumes);
    directory.isInterrupted = false;
    return true;
  }

  private void shelve(String standbyId, boolean expires) {
    var directory = directories.remove(standbyId);
    if (directory != null && directory.committed != null) {
      while (!apply(directory)) {
        cluster.reach("a round is completed for an old copy");
      }
      StandbyInvariant.requireOneInstant(standbyId, directory.volumes);
      directory.volumes.forEach(
          (name, copy) -> worker.volumes().setAside(standbyId, name, copy, expires));
    }
  }

  /// Makes old copies of the standbys that are `gone`.
  void sweep(Predicate<String> gone) {
    directories.keySet().stream().filter(gone).toList().forEach(id -> shelve(id, false));
  }

  private void stage(VolumeJob job, Directory directory) {
    if (!worker.volumes().isComplete(job)) {
      require(directory.committed != null, "job %s finds no standby to take", job.getId());
      worker.volumes().stage(job, cluster.standbys().invariant().taken(job, directory.volumes));
    }
    directories.remove(job.getStandbyId());
  }

  /// Notes that a job's step has ended, or that it never will.
  void ended(String jobId) {
    fetches.remove(jobId);
  }

  /// Notes that an APPLY may have been given up.
  void interrupt() {
    for (var directory : directories.values()) {
      if (directory.committed != null && !directory.committed.volumes.equals(directory.synced)) {
        directory.isInterrupted = true;
        cluster.reach("a crash between a commit and its last write");
      }
    }
  }

  void powerOff() {
    for (var directory : directories.values()) {
      directory.fetched = null;
      directory.volumes.keySet().removeIf(_ -> chance.in(2));
      directory.synced.forEach(directory.volumes::putIfAbsent);
    }
  }

  /// The owner's part of one round, which it completes even if the target has gone.
  private final class Capture {
    private final VolumeJob job;
    private final SimulatedWorker owner;
    private final SimulatedJobExecutor daemon;
    private final Round round = new Round(StandbyRound.newBuilder(), new TreeMap<>());
    private Set<String> frozen = Set.of();
    private @Nullable IOException failure;
    private boolean isOver;

    Capture(VolumeJob job) {
      this.job = job;
      owner = cluster.worker(job.getSourceNodeId());
      daemon = owner.site();
      var served = owner.rounds().served;
      served.add(this);
      if (served.size() > SERVED_KEPT) {
        served.remove();
      }
      owner.host().after(chance.millis(20, 600), this::freeze);
    }

    void requireLink() throws IOException {
      if (!daemon.serves(job.getId()) || !cluster.connects(owner, worker)) {
        throw new IOException("no round from " + owner.id());
      }
    }

    private void freeze() {
      if (!daemon.serves(job.getId())) {
        failure = new IOException("no round from " + owner.id());
        isOver = true;
        return;
      } else if (StandbySettings.isStandby(job)) {
        owner.leases().hold(job);
      }
      frozen = owner.runningWithAny(job.getVolumesList());
      owner.writers().freeze(job.getVolumesList(), true);
      round.facts.setInstant(Times.timestamp(owner.host().wall()));
      read(0);
    }

    private void read(int index) {
      try {
        for (var name : job.getVolumesList()) {
          owner.volumes().take(JobStep.CHECK, job, name);
        }
        if (!frozen.equals(owner.runningWithAny(job.getVolumesList()))
            || (!frozen.isEmpty() && !cluster.isCalm() && chance.in(40))) {
          throw new AbandonedRoundException("the round was abandoned");
        }
      } catch (IOException e) {
        failure = e;
      }
      if (failure == null && index < job.getVolumesCount()) {
        var copy = owner.volumes().volumes.get(job.getVolumes(index));
        round.volumes.put(job.getVolumes(index), new Copy(copy.data, copy.writes));
        owner.host().after(chance.millis(1, 300), () -> read(index + 1));
      } else {
        owner.writers().freeze(job.getVolumesList(), false);
        isOver = true;
      }
    }
  }
}
