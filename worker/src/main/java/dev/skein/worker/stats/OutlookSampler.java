package dev.skein.worker.stats;

import com.google.protobuf.Empty;
import dev.skein.common.time.Times;
import dev.skein.host.file.DiskSpace;
import dev.skein.model.node.ClockSkew;
import dev.skein.proto.v1.CheckupGrpc;
import dev.skein.proto.v1.NodeOutlook;
import dev.skein.worker.runtime.TaskRuntime;
import dev.skein.worker.runtime.container.ContainerRuntime;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Samples what may go wrong on this node: its disks, its clock and its tasks' memory. The node
/// keeps the history, so a new leader has the trends with the first message. Confined to one
/// thread, which may block.
public final class OutlookSampler {
  public static final Duration PERIOD = Duration.ofSeconds(15);

  private static final Logger LOG = LoggerFactory.getLogger(OutlookSampler.class);
  private static final Duration PING_LIMIT = Duration.ofSeconds(5);

  private final List<Path> directories;
  private final ContainerRuntime containers;
  private final Collection<TaskRuntime> runtimes;
  private final InstantSource wallClock;
  private final LongSupplier nanoTime;
  private final Map<Path, DiskTrend> bytes = new HashMap<>();
  private final Map<Path, DiskTrend> inodes = new HashMap<>();
  private boolean knowsLayers;
  private @Nullable Long aheadMillis;

  /// @param directories those to watch besides containerd's; they need not exist yet
  public OutlookSampler(
      List<Path> directories,
      ContainerRuntime containers,
      Collection<TaskRuntime> runtimes,
      InstantSource wallClock,
      LongSupplier nanoTime) {
    this.directories = new ArrayList<>(directories);
    this.containers = containers;
    this.runtimes = runtimes;
    this.wallClock = wallClock;
    this.nanoTime = nanoTime;
  }

  /// Takes a sample.
  ///
  /// @param leader null without a session
  public NodeOutlook sample(@Nullable Channel leader) {
    var outlook = NodeOutlook.newBuilder().setUsedContainerd(containers.hasImages());
    var devices = new HashSet<Object>();
    for (var directory : directories) {
      try {
        if (Files.exists(directory) && devices.add(Files.getAttribute(directory, "unix:dev"))) {
          addDisk(outlook, directory);
        }
      } catch (IOException e) {
        LOG.debug("the disk of {} is not measured", directory, e);
      }
    }
    compareClock(leader);
    if (aheadMillis != null) {
      outlook.setClockAheadMillis(aheadMillis);
    }
    try {
      addMemoryKills(outlook);
      if (!knowsLayers && containers.hasImages()) {
        directories.add(containers.images().records().layersDirectory());
        knowsLayers = true;
      }
    } catch (IOException e) {
      LOG.debug("a runtime is asked again with the next sample", e);
    }
    return outlook.build();
  }

  private void addDisk(NodeOutlook.Builder outlook, Path path) throws IOException {
    var space = DiskSpace.of(path);
    var hour = TimeUnit.NANOSECONDS.toHours(nanoTime.getAsLong());
    var ofBytes = bytes.computeIfAbsent(path, _ -> new DiskTrend()).sample(space.bytes(), hour);
    if (ofBytes != null) {
      outlook.addDisks(ofBytes.setPath(path.toString()));
    }
    var ofInodes = inodes.computeIfAbsent(path, _ -> new DiskTrend()).sample(space.inodes(), hour);
    if (ofInodes != null) {
      outlook.addDisks(ofInodes.setPath(path.toString()).setInodes(true));
    }
  }

  /// A call that fails leaves the last result, so that a busy leader ends no problem.
  private void compareClock(@Nullable Channel leader) {
    if (leader == null) {
      aheadMillis = null;
      return;
    }
    try {
      var manager = CheckupGrpc.newBlockingStub(leader).withDeadlineAfter(PING_LIMIT);
      var before = wallClock.instant();
      var theirs = Times.instant(manager.ping(Empty.getDefaultInstance()).getTime());
      aheadMillis = ClockSkew.ahead(before, theirs, wallClock.instant()).toMillis();
    } catch (StatusRuntimeException e) {
      LOG.debug("the leader does not tell its time", e);
    }
  }

  private void addMemoryKills(NodeOutlook.Builder outlook) throws IOException {
    for (var runtime : runtimes) {
      outlook.addAllMemoryKilledTaskIds(runtime.memoryKillSurvivors());
    }
  }
}
