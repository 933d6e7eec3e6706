package dev.skein.manager.alert.send;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.state.ClusterState;
import java.time.Instant;

/// Makes messages.
public final class AlertMessages {
  private static final int SHORT_ID_CHARACTERS = 12;

  private AlertMessages() {}

  /// Returns a message without problems. A cluster that has Docker's default name is named by the
  /// start of its id.
  public static AlertMessage.Builder blank(ClusterState state, String id, Instant now) {
    var message = AlertMessage.newBuilder().setId(id).setTime(Times.timestamp(now));
    var cluster = state.cluster();
    if (cluster == null) {
      return message;
    }
    var name = cluster.getSpec().getName();
    var shortId =
        cluster.getId().substring(0, Math.min(cluster.getId().length(), SHORT_ID_CHARACTERS));
    return message.setCluster(name.isEmpty() || name.equals("default") ? shortId : name);
  }
}
