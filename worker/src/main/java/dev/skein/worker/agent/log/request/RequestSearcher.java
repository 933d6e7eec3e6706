package dev.skein.worker.agent.log.request;

import dev.skein.ingress.requestlog.RequestLogFiles;
import dev.skein.proto.v1.LogSubscription;
import java.util.function.BooleanSupplier;

/// Starts the searches in a node's request log, which share one index. Thread-safe.
public final class RequestSearcher {
  /// Some file systems refuse writes before their free space reaches zero.
  private static final long FULL_BELOW_BYTES = 1 << 20;

  private final RequestLogFiles files;
  private final BooleanSupplier isDiskFull;
  private final RouteIndex index = new RouteIndex();

  /// @param files the proxy must not be able to replace the parent of their directory
  public RequestSearcher(RequestLogFiles files) {
    this(files, () -> isDiskFull(files));
  }

  RequestSearcher(RequestLogFiles files, BooleanSupplier isDiskFull) {
    this.files = files;
    this.isDiskFull = isDiskFull;
  }

  /// False if no proxy has run on this node.
  private static boolean isDiskFull(RequestLogFiles files) {
    var disk = files.directory().toFile().getParentFile();
    return disk != null && disk.getTotalSpace() > 0 && disk.getUsableSpace() < FULL_BELOW_BYTES;
  }

  /// Prepares a search, without reading anything.
  ///
  /// @throws IllegalArgumentException for an invalid pattern
  public RequestSearch search(
      LogSubscription subscription, String nodeId, RequestSearch.Output output) {
    return new RequestSearch(files, index, isDiskFull, subscription, nodeId, output);
  }
}
