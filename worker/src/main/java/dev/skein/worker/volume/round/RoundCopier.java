package dev.skein.worker.volume.round;

import dev.skein.common.time.Times;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.Peer;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.transfer.TransferStream;
import dev.skein.worker.volume.freeze.VolumeFreezer;
import dev.skein.worker.volume.job.AbandonedRoundException;
import dev.skein.worker.volume.job.HandOverWait;
import dev.skein.worker.volume.job.StandbyLeases;
import dev.skein.worker.volume.job.VolumeCopier;
import dev.skein.worker.volume.job.VolumeCopier.PermanentFailure;
import dev.skein.worker.volume.standby.FetchPlan;
import dev.skein.worker.volume.standby.RoundFailure;
import dev.skein.worker.volume.standby.StandbyCopy;
import dev.skein.worker.volume.store.StandbyDirectories;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/// Serves and fetches the rounds of standbys. A pull fetches one round into a standby's directory.
public final class RoundCopier implements VolumeCopier {
  /// Comparing terabytes that have not changed sends nothing for hours.
  private static final int STALL_HOURS = 12;

  /// A scheduled check reads the copy for this share of the interval.
  private static final int INTERVALS_PER_CHECK = 20;

  private final NodeTransfers transfers;
  private final VolumeStaging staging;
  private final RoundServer server;

  /// Touches neither the disk nor the network.
  public RoundCopier(
      NodeTransfers transfers,
      VolumeStaging staging,
      StandbyLeases leases,
      Function<VolumeJob, VolumeFreezer> freezers) {
    this.transfers = transfers;
    this.staging = staging;
    server = new RoundServer(transfers, staging, leases, freezers);
  }

  @Override
  public Serving serve(VolumeOrder order, Path volumes) throws IOException {
    return server.offer(order);
  }

  /// Begins to note the rounds that start from now on, and returns them whenever it is asked.
  public Supplier<HandOverWait.Rounds> watchRounds() {
    return server.watch();
  }

  @Override
  public long pull(VolumeOrder order, Path directory, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    return fetchRound(order, directory, "copying changes", progress);
  }

  /// A move checks the standby's copy while the tasks still run.
  private FetchPlan plan(VolumeJob job, LongConsumer size) {
    var isMove = !StandbySettings.isStandby(job);
    var check = FetchPlan.Check.SCHEDULED;
    if (isMove && isCopying(job)) {
      check = job.getByRounds() ? FetchPlan.Check.NONE : FetchPlan.Check.WHOLE;
    } else if (isMove) {
      check = job.getVerifyAll() ? FetchPlan.Check.BOTH_SIDES : FetchPlan.Check.NONE;
    }
    var every = Times.duration(StandbySettings.withDefaults(job.getStandby()).getEvery());
    return new FetchPlan(
        isMove,
        check,
        every.dividedBy(INTERVALS_PER_CHECK),
        staging.standbys().bases(),
        transfers::wallTime,
        size);
  }

  static boolean isCopying(VolumeJob job) {
    return job.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
  }

  /// Returns what the volumes occupy, or 0 if the round has not told.
  ///
  /// A failover must not wait for a dead owner, and only a virtual thread's wait for a socket can
  /// be interrupted. So other threads connect and read, while this thread waits for them.
  long fetchRound(
      VolumeOrder order, Path directory, String activity, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    var request = VolumeRequest.newBuilder().setJobId(order.getJob().getId()).setRound(true);
    var copies = new StandbyCopy(directory).volumes();
    // A restore may have created the volumes anew.
    if (order.getJob().getPredates().isEmpty()) {
      for (var name : order.getJob().getVolumesList()) {
        request.addCreatedMillis(StandbyDirectories.createdMillis(copies.resolve(name)));
      }
    }
    request.setLive(order.getJob().getByRounds() && isCopying(order.getJob()));
    var link = new CompletableFuture<TransferStream>();
    Thread.startVirtualThread(() -> connect(order, request.build(), link));
    try (var reader = Executors.newSingleThreadExecutor()) {
      try {
        var opened = link.get();
        var arrived = new AtomicBoolean();
        var watched = progress.andThen(_ -> arrived.set(true));
        return await(
            reader.submit(() -> fetch(order.getJob(), directory, opened, activity, watched)),
            arrived);
      } finally {
        link.cancel(false);
        var _ = link.thenAccept(TransferStream::close);
        reader.shutdownNow();
      }
    } catch (ExecutionException e) {
      throw failure(order, Objects.requireNonNull(e.getCause()));
    }
  }

  private static long await(Future<Long> fetch, AtomicBoolean arrived)
      throws ExecutionException, InterruptedException {
    do {
      try {
        return fetch.get(STALL_HOURS, TimeUnit.HOURS);
      } catch (TimeoutException _) {
        // A round may take as long as it likes while its data arrives.
      }
    } while (arrived.getAndSet(false));
    var stall = "no data for %d hours, probably because a disk hangs".formatted(STALL_HOURS);
    throw new ExecutionException(new IOException(stall));
  }

  private void connect(
      VolumeOrder order, VolumeRequest request, CompletableFuture<TransferStream> link) {
    var source =
        Peer.newBuilder()
            .setNodeId(order.getJob().getSourceNodeId())
            .setName(order.getSourceName())
            .setAddr(order.getSourceAddr())
            .setPort(order.getSourcePort());
    try {
      var opened = transfers.link(source.build(), request);
      if (!link.complete(opened)) {
        opened.close();
      }
    } catch (IOException | RuntimeException e) {
      link.completeExceptionally(e);
    }
  }

  private long fetch(
      VolumeJob job,
      Path directory,
      TransferStream link,
      String activity,
      Consumer<VolumeProgress> progress)
      throws IOException {
    var shown = VolumeProgress.newBuilder().setActivity(activity);
    var size = new AtomicLong();
    var in = link.input();
    new StandbyCopy(directory)
        .fetch(
            job.getVolumesList(),
            plan(job, size::set),
            in,
            link.output(0),
            bytes ->
                progress.accept(
                    shown
                        .setBytesDone(bytes)
                        .setBytesTotal(bytes > size.get() ? 0 : size.get())
                        .build()));
    // The read throws unless the owner's verdict is good.
    if (in.read() >= 0) {
      throw new IOException("it sends more than a round");
    }
    return size.get();
  }

  /// Returns the exception whose type tells the job when to try again.
  static IOException failure(VolumeOrder order, Throwable cause) {
    var why = Objects.requireNonNullElse(cause.getMessage(), "the connection has ended");
    var text = "no round from node %s: %s".formatted(order.getSourceName(), why);
    return switch (RoundFailure.codeOf(cause)) {
      case ROUND_CODE_ABANDONED, ROUND_CODE_OWNER_FULL -> new AbandonedRoundException(text);
      case ROUND_CODE_STANDBY_FULL ->
          new PermanentFailure(
              order.getJob().getByRounds() ? "there is no room for the data" : text);
      case ROUND_CODE_UNSPECIFIED, UNRECOGNIZED -> new IOException(text, cause);
    };
  }
}
