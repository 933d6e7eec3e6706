package dev.skein.worker.agent.log.request;

import dev.skein.ingress.requestlog.RequestLogFiles;
import dev.skein.proto.v1.LogSubscription;

/// Starts the searches in a node's request log, which share one index. Thread-safe.
public final class RequestSearcher {
  private final RequestLogFiles files;
  private final RouteIndex index = new RouteIndex();

  /// @param files the proxy must not be able to replace the parent of their directory
  public RequestSearcher(RequestLogFiles files) {
    this.files = files;
  }

  /// Prepares a search, without reading anything.
  ///
  /// @throws IllegalArgumentException for an invalid pattern
  public RequestSearch search(
      LogSubscription subscription, String nodeId, RequestSearch.Output output) {
    return new RequestSearch(files, index, subscription, nodeId, output);
  }
}
