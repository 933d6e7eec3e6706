package dev.skein.manager.alert.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.alert.send.ChannelAddress;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.DurationRules;
import dev.skein.manager.mutation.KindRules;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.alert.ChannelNames;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.time.Duration;

/// Validates new channels. A channel can't be changed, so only the notifier updates one.
public final class ChannelAdmission implements KindRules<AlertChannel> {
  private static final Duration AFTER_DEFAULT = Duration.ofSeconds(30);
  private static final Duration AFTER_MAX = Duration.ofDays(1);

  @Override
  public Kind<AlertChannel> kind() {
    return Kinds.ALERT_CHANNEL;
  }

  @Override
  public AdmissionResult create(ClusterState state, AlertChannel asked, String id)
      throws Rejection {
    var spec = asked.getSpec();
    requireName(spec.getName());
    if (state.byName(kind(), spec.getName()) != null) {
      throw Rejection.alreadyExists(
          "channel %1$s already exists: to replace it, first run \"skein alert channel rm %1$s\"",
          spec.getName());
    }
    SpecLimits.checkLabels("channel", spec.getLabelsMap());
    var address = address(spec);
    DurationRules.check("--after", spec.getAfter());
    if (Times.duration(spec.getAfter()).compareTo(AFTER_MAX) > 0) {
      throw invalid("--after must be at most %s", DurationRules.text(AFTER_MAX));
    }
    var isHeartbeat = address.format() == AlertFormat.ALERT_FORMAT_HEARTBEAT;
    if (spec.hasAfter() && isHeartbeat) {
      throw invalid("a heartbeat is told of no problems: leave out --after");
    }
    if (spec.getOutdatedImages() && isHeartbeat) {
      throw invalid("a heartbeat gets no messages: leave out --outdated-images");
    }
    if (spec.getDeployments() && isHeartbeat) {
      throw invalid("a heartbeat gets no messages: leave out --deployments");
    }
    var stored =
        spec.toBuilder()
            .setAddress(UserText.pasted(spec.getAddress()))
            .setFormat(address.format())
            .setReceiver(address.receiver());
    if (!spec.hasAfter() && !isHeartbeat) {
      stored.setAfter(Times.proto(AFTER_DEFAULT));
    }
    return AdmissionResult.of(
        id, ChangeSets.create(kind(), AlertChannel.newBuilder().setId(id).setSpec(stored).build()));
  }

  private static ChannelAddress address(AlertChannelSpec spec) throws Rejection {
    try {
      return ChannelAddress.parse(spec.getAddress(), spec.getFormat());
    } catch (IllegalArgumentException wrong) {
      throw invalid("invalid URL: %s", String.valueOf(wrong.getMessage()));
    }
  }

  @Override
  public AdmissionResult remove(ClusterState state, String ref) throws Rejection {
    var channel = find(state, ref);
    return AdmissionResult.of(channel.getId(), ChangeSets.remove(kind(), channel.getId()));
  }

  /// Finds a channel by its id or name.
  public static AlertChannel find(ClusterState state, String ref) throws Rejection {
    requireName(ref);
    var byId = state.objects(Kinds.ALERT_CHANNEL).get(ref);
    var channel = byId != null ? byId : state.byName(Kinds.ALERT_CHANNEL, ref);
    if (channel == null) {
      throw Rejection.notFound("channel %s not found", ref);
    }
    return channel;
  }

  private static void requireName(String name) throws Rejection {
    if (!ChannelNames.isValid(name)) {
      throw invalid("%s", ChannelNames.INVALID);
    }
  }
}
