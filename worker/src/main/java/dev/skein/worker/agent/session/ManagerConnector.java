package dev.skein.worker.agent.session;

import io.grpc.Channel;

/// Connects to managers as this node, over mutual TLS. Thread-safe; must not block.
@FunctionalInterface
public interface ManagerConnector {

  /// Returns a channel to the manager at `address` (`host:port`), new or already open. The
  /// connector closes it. Its inbound message limit must fit all of a node's tasks.
  Channel to(String address);
}
