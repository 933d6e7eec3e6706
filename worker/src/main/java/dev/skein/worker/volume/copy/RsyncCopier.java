package dev.skein.worker.volume.copy;

import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.volume.job.VolumeCopier;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/// Moves the files of volumes with rsync, over the port and the mutual TLS of [NodeTransfers].
public final class RsyncCopier implements VolumeCopier {
  private final NodeTransfers transfers;
  private final RsyncSender sender;

  /// Touches neither the disk nor the network.
  ///
  /// @param directory the worker's
  public RsyncCopier(NodeTransfers transfers, Path directory) {
    this.transfers = transfers;
    sender = new RsyncSender(transfers, directory.resolve("rsyncd.conf"));
  }

  @Override
  public Serving serve(VolumeOrder order, Path volumes) throws IOException {
    return sender.offer(order.getJob(), volumes);
  }

  @Override
  public long pull(VolumeOrder order, Path staging, Consumer<VolumeProgress> progress)
      throws IOException, InterruptedException {
    return new CopyRounds(transfers, order, staging.toRealPath(), progress).run();
  }
}
