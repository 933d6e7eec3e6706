package dev.skein.manager.stack.state;

import com.google.protobuf.ByteString;
import dev.skein.common.crypto.Sha256;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Feature;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/// Remembers the values of a stack's secret that users have replaced outside its file, so that no
/// deployment brings one back. Pure.
public final class ReplacedSecrets {
  /// A certificate may be renewed for years while its file stays the same, so the first one stays.
  private static final int DIGESTS_MAX = 64;

  private ReplacedSecrets() {}

  /// Returns the digests for the version with which a user replaces this one.
  public static List<Long> digestsAfter(ClusterState state, Config replaced) {
    if (Stacks.owner(Kinds.SECRET, replaced).isEmpty()
        || FeatureLevels.level(state.cluster()) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      return List.of();
    }
    var digests = new ArrayList<>(replaced.getReplacedDigestsList());
    if (digests.size() == DIGESTS_MAX) {
      digests.remove(1);
    }
    digests.add(digest(replaced.getSpec().getData()));
    return digests;
  }

  /// Whether a file's data is an earlier value of the secret, which a user has replaced.
  public static boolean isReplaced(Config present, ByteString data) {
    return !data.equals(present.getSpec().getData())
        && present.getReplacedDigestsList().contains(digest(data));
  }

  /// Tells the user that the file's value is not used.
  public static String note(Config present) {
    return "secret %s keeps its rotated value (set outside the file)"
        .formatted(present.getSpec().getName());
  }

  private static long digest(ByteString data) {
    return ByteBuffer.wrap(Sha256.of(data.toByteArray())).getLong();
  }
}
