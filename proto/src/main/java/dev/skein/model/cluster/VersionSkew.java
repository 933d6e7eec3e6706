package dev.skein.model.cluster;

/// What a `skein` client and a daemon of different releases do with each other. Each states its
/// feature level in [#HEADER], and refuses a peer below [FeatureLevels#OLDEST_PEER]. Docker's
/// clients and scripts state no level, and are never refused. Nor do the `skein` clients up to
/// 0.9.0, which a daemon can't tell apart.
public final class VersionSkew {
  /// The HTTP header with the sender's feature level, in requests and in responses.
  public static final String HEADER = "X-Skein-Level";

  /// [FeatureLevels#PROGRAM] as a compile-time constant. That field loads protobuf's descriptors,
  /// which takes longer than a whole command.
  public static final int LEVEL = FeatureLevels.OLDEST_PEER + 1;

  private VersionSkew() {}

  /// Whether a request to a peer of this level is refused. The routes of `skein version` and `skein
  /// doctor` work between all releases.
  ///
  /// @param target the request's path and query
  public static boolean refuses(int peerLevel, String target) {
    return peerLevel < FeatureLevels.OLDEST_PEER
        && !target.equals("/version")
        && !target.startsWith("/skein/v1/doctor");
  }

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
