package dev.skein.model.cluster;

/// A node runs a release before the previous one, so this daemon must stop.
public final class OlderReleaseException extends Exception {
  private static final long serialVersionUID = 1;

  private OlderReleaseException(String message) {
    super(message);
  }

  /// Another node runs such a release.
  ///
  /// @param who for example `node w1`
  public static OlderReleaseException of(String who) {
    return new OlderReleaseException(
        ("%s runs a release before %s, which can't run beside this one. No cluster state was"
             + " changed. Either install %2$s on all nodes, one at a time, and upgrade again once"
             + " \"skein node ls\" shows it on every node; or stop all daemons, install this"
             + " release on all nodes, and reboot them")
            .formatted(who, FeatureLevels.PREVIOUS_RELEASE));
  }

  /// An older release's upgrader has installed this one, and waits to see whether it works.
  public static OlderReleaseException ofSkippingUpgrade() {
    return new OlderReleaseException(
        ("\"skein swarm upgrade\" of a release before %s has installed this release, which would"
                + " skip %1$s. No cluster state was changed. If the node doesn't roll back, install"
                + " its earlier package again. Then upgrade to %1$s first")
            .formatted(FeatureLevels.PREVIOUS_RELEASE));
  }
}
