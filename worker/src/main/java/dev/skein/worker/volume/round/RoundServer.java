package dev.skein.worker.volume.round;

import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.model.volume.CopySettings;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.RoundCode;
import dev.skein.proto.v1.VolumeCheckpoint;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.transfer.TransferStream;
import dev.skein.worker.volume.Frozen;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import dev.skein.worker.volume.job.HandOverWait;
import dev.skein.worker.volume.job.StandbyLeases;
import dev.skein.worker.volume.job.VolumeCopier;
import dev.skein.worker.volume.standby.RoundFailure;
import dev.skein.worker.volume.standby.RoundSender;
import dev.skein.worker.volume.store.CopiedVolumes;
import dev.skein.worker.volume.store.StandbyDirectories;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The owner's end of rounds. It ends each round with a verdict, without which the target commits
/// nothing. Thread-safe.
final class RoundServer {
  /// How long a round waits for the end of the round before it.
  private static final int TURN_SECONDS = 60;

  private final NodeTransfers transfers;
  private final VolumeStaging staging;
  private final StandbyLeases leases;
  private final Function<VolumeJob, VolumeFreezer> freezers;

  /// The standbys and the moves that are served, by their ids.
  private final Map<String, VolumeOrder> orders = new HashMap<>();

  /// By the ids of their standbys.
  private final Map<String, Turn> turns = new HashMap<>();

  /// The rounds that were under way at [#watch], and the standbys of the later ones that are over.
  private @Nullable List<Turn> earlierTurns;

  private final Set<String> sent = new HashSet<>();

  /// The round that is under way for a standby.
  private record Turn(VolumeOrder order, TransferStream link, Thread thread) {
    void end() {
      link.close();
      thread.interrupt();
    }
  }

  RoundServer(
      NodeTransfers transfers,
      VolumeStaging staging,
      StandbyLeases leases,
      Function<VolumeJob, VolumeFreezer> freezers) {
    this.transfers = transfers;
    this.staging = staging;
    this.leases = leases;
    this.freezers = freezers;
  }

  /// Serves the job's rounds. A repeated call gives the job its new settings.
  synchronized VolumeCopier.Serving offer(VolumeOrder order) throws IOException {
    var job = order.getJob();
    if (CopySettings.isCopy(job)
        && staging
            .store()
            .checkpoints()
            .find(job.getCheckpointId())
            .filter(VolumeCheckpoint::getGuest)
            .isPresent()) {
      throw new IOException(
          "a VM's live disks can only be copied within their node: let the copy run there, or copy"
              + " a backup");
    }
    var port = transfers.serveRounds(this::serve);
    orders.put(job.getId(), order);
    return new VolumeCopier.Serving() {
      @Override
      public int port() {
        return port;
      }

      @Override
      public void close() {
        withdraw(job);
      }
    };
  }

  private synchronized void withdraw(VolumeJob job) {
    orders.remove(job.getId());
    var turn = turns.get(StandbySettings.roundsId(job));
    if (turn != null && turn.order.getJob().getId().equals(job.getId())) {
      turn.end();
    }
  }

  private void serve(String nodeId, VolumeRequest request, TransferStream link) throws IOException {
    var in = link.input();
    var verdict = "";
    try {
      var turn = begin(nodeId, request.getJobId(), link);
      try {
        send(turn, request, in, link.output(turn.order.getJob().getBytesPerSecond()));
      } finally {
        end(turn);
      }
    } catch (IOException e) {
      verdict = Objects.requireNonNullElse(e.getMessage(), e.toString());
    } catch (InterruptedException e) {
      return;
    }
    link.end(verdict);
    // Closing a connection with unread bytes would discard the verdict.
    in.transferTo(OutputStream.nullOutputStream());
  }

  /// The target fetches one round at a time, so it has given up an earlier round.
  private synchronized Turn begin(String nodeId, String jobId, TransferStream link)
      throws IOException, InterruptedException {
    for (var waits = 0; waits < TURN_SECONDS; waits++) {
      var order = orders.get(jobId);
      if (order == null || !order.getJob().getTargetNodeId().equals(nodeId)) {
        throw new IOException("it has no order to send these volumes to this node");
      }
      var turn = new Turn(order, link, Thread.currentThread());
      var earlier = turns.putIfAbsent(StandbySettings.roundsId(order.getJob()), turn);
      if (earlier == null) {
        return turn;
      }
      earlier.end();
      wait(Duration.ofSeconds(1).toMillis());
    }
    throw new IOException("an earlier round does not end, probably because the owner's disk hangs");
  }

  private synchronized void end(Turn turn) {
    var id = StandbySettings.roundsId(turn.order.getJob());
    turns.remove(id);
    if (earlierTurns != null && !earlierTurns.contains(turn)) {
      sent.add(id);
    }
    notifyAll();
  }

  synchronized Supplier<HandOverWait.Rounds> watch() {
    earlierTurns = List.copyOf(turns.values());
    return this::rounds;
  }

  private synchronized HandOverWait.Rounds rounds() {
    return new HandOverWait.Rounds(Set.copyOf(turns.keySet()), Set.copyOf(sent));
  }

  private void send(Turn turn, VolumeRequest request, InputStream in, OutputStream out)
      throws IOException, InterruptedException {
    var job = turn.order.getJob();
    if (CopySettings.isCopy(job)) {
      sendCheckpoint(job, in, out);
      return;
    }
    check(job, request);
    if (StandbySettings.isStandby(job)) {
      // The target has promised before it asked, so this lease needs no manager. A move takes
      // only a standby that has had a round.
      leases.hold(turn.order);
    }
    var spool = staging.standbys().spool(job);
    var sender =
        new RoundSender(staging.volumes(job), job.getVolumesList(), spool, transfers::wallTime);
    if (isAtRest(job)) {
      sender.serveSealed(in, out);
    } else if (job.getByRounds() && request.getLive()) {
      sender.serveLive(in, out);
    } else if (job.getByRounds()) {
      throw new IOException("the volumes are not sealed yet");
    } else {
      sender.serve(in, out, work -> freeze(job, work));
    }
    // Another job may have begun to replace the volumes.
    check(job, request);
  }

  private void sendCheckpoint(VolumeJob job, InputStream in, OutputStream out)
      throws IOException, InterruptedException {
    var checkpoints = staging.store().checkpoints();
    var names = CopiedVolumes.sourceNames(job);
    try (var kept = checkpoints.open(job.getCheckpointId());
        var spool = checkpoints.scratch(job.getCheckpointId())) {
      if (!kept.checkpoint().getVolumesList().containsAll(names)) {
        throw new IOException(
            "its checkpoint lacks one of the volumes " + String.join(", ", names));
      }
      new RoundSender(
              kept.directory(), names, spool.directory().resolve("spool"), transfers::wallTime)
          .serveSealed(in, out);
    }
  }

  /// After the loss of a disk, a round must not replace the only copy with a new, empty volume.
  private void check(VolumeJob job, VolumeRequest request) throws IOException {
    staging.check(job);
    for (var i = 0; i < Math.min(job.getVolumesCount(), request.getCreatedMillisCount()); i++) {
      var volume = staging.store().directory().resolve(job.getVolumes(i));
      var known = request.getCreatedMillis(i);
      if (known != 0 && known != StandbyDirectories.createdMillis(volume)) {
        throw new IOException(
            "volume %s was created anew, and the standby keeps its former data: \"skein service update --standby=false\" makes an old copy of that, and --standby then begins another standby"
                .formatted(job.getVolumes(i)));
      }
    }
  }

  private boolean isAtRest(VolumeJob job) throws IOException {
    for (var name : job.getVolumesList()) {
      if (!staging.isSealed(name, job) || !staging.running(name).isEmpty()) {
        return false;
      }
    }
    return true;
  }

  private Duration freeze(VolumeJob job, Frozen work) throws IOException, InterruptedException {
    // A restore that has begun during the live pass may have placed only a part of its files.
    staging.check(job);
    var limit = freezeLimit(job);
    try {
      return freezers.apply(job).whileFrozen(limit, work);
    } catch (VolumeFreezer.PauseTimeoutException e) {
      throw new RoundFailure(
          RoundCode.ROUND_CODE_ABANDONED,
          "the round was abandoned, because it would freeze the tasks for more than %s: raise --standby-freeze-limit, or keep the volumes on XFS or Btrfs"
              .formatted(GoDuration.format(limit.toNanos())),
          e);
    } catch (VolumeFreezer.TaskChangedException e) {
      // This is likely when a first round meets the start of the tasks, so the next try comes soon.
      throw new IOException("\"skein cp\" wrote to a volume, or " + e.getMessage(), e);
    }
  }

  /// A move keeps to the limit of its standby.
  private synchronized Duration freezeLimit(VolumeJob job) {
    var order = orders.get(StandbySettings.roundsId(job));
    var standby = order == null ? job : order.getJob();
    return Times.duration(StandbySettings.withDefaults(standby.getStandby()).getFreezeLimit());
  }
}
