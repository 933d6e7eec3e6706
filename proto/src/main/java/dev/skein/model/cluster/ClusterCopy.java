package dev.skein.model.cluster;

import dev.skein.proto.v1.Cluster;
import org.jspecify.annotations.Nullable;

/// A copy is a restored cluster whose original may still run. It has the original's secrets, so it
/// leaves everything outside its own nodes alone: it sends no alerts or logs, orders no
/// certificates, takes no floating IP, and writes no backups.
public final class ClusterCopy {
  /// Tells users what a copy does.
  public static final String DESCRIPTION =
      "This cluster is a copy. Its services were restored as stopped, and its backups, alerts,"
          + " certificate orders, floating IP and log forwarding are off.";

  /// Tells users what to do with a copy.
  public static final String ADVICE =
      "Start what you want to test with \"skein service start\" or \"skein stack start\"; it runs"
          + " with its real secrets. Only if the original is gone for good, make this the real"
          + " cluster with \"skein swarm update --end-copy\".";

  private ClusterCopy() {}

  public static boolean is(@Nullable Cluster cluster) {
    return cluster != null && cluster.getRestoration().getCopy();
  }
}
