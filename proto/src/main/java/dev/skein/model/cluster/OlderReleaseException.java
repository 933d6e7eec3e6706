package dev.skein.model.cluster;

/// Another node runs a release before the previous one, so this daemon must stop.
public final class OlderReleaseException extends Exception {
  private static final long serialVersionUID = 1;

  /// @param who for example `node w1`
  public OlderReleaseException(String who) {
    super(
        ("%s runs a release before %s, which can't run beside this one. Nothing was changed. Either"
                + " install %2$s on all nodes, one at a time, and upgrade again once \"skein info\""
                + " shows feature level %d; or stop all daemons, install this release on all nodes,"
                + " and reboot them")
            .formatted(who, FeatureLevels.PREVIOUS_RELEASE, FeatureLevels.OLDEST_PEER));
  }
}
