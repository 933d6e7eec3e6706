package dev.skein.manager.duty.acme;

import java.time.Duration;
import java.util.List;

/// What the nodes that serve routes have applied.
@FunctionalInterface
public interface Confirmations {
  /// Waits until the connected ones serve the state at `index`; returns those that don't in time.
  List<String> await(long index, Duration patience) throws InterruptedException;
}
