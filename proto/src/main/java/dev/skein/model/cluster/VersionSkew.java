package dev.skein.model.cluster;

/// What a `skein` client and a daemon of different releases do with each other.
public final class VersionSkew {
  private VersionSkew() {}

  /// Adds the likely cause and the remedy to the refusal of an unknown route, field or RPC.
  ///
  /// @param peer who has refused: `daemon` or `leader`
  public static String explainUnknown(String refusal, String peer) {
    return refusal
        + "; the "
        + peer
        + " may run an older release that lacks this feature: upgrade the cluster with \"skein"
        + " swarm upgrade\"";
  }
}
