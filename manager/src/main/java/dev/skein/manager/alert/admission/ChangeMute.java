package dev.skein.manager.alert.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.time.Times;
import dev.skein.manager.alert.state.AlertMutes;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.AlertMute;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import org.jspecify.annotations.Nullable;

/// Sets or ends the mute of a subject, and drops the mutes that have expired.
///
/// @param subject empty for all problems
/// @param duration null ends the mute
public record ChangeMute(String subject, @Nullable Duration duration, Instant now)
    implements Mutation.WithRules {
  private static final int MUTES_MAX = 100;
  private static final int SUBJECT_CHARACTERS_MAX = 400;
  private static final Duration DURATION_MAX = Duration.ofDays(3650);

  @Override
  public AdmissionResult decide(ClusterState state) throws Rejection {
    if (subject.length() > SUBJECT_CHARACTERS_MAX || !subject.matches("[^\\p{C}\\p{Z}]*")) {
      throw invalid(
          "invalid subject: give one problem's id, a type or an object's name, in at most %d"
              + " characters",
          SUBJECT_CHARACTERS_MAX);
    }
    var mutes = new ArrayList<>(AlertMutes.active(state, now));
    var existed = mutes.removeIf(mute -> mute.getSubject().equalsIgnoreCase(subject));
    if (duration != null) {
      if (!duration.isPositive() || duration.compareTo(DURATION_MAX) > 0) {
        throw invalid("a mute must last longer than 0, and at most %dd", DURATION_MAX.toDays());
      }
      if (mutes.size() >= MUTES_MAX) {
        throw Rejection.exhausted(
            "the cluster has its limit of %d mutes: end some with \"skein alert unmute\"",
            MUTES_MAX);
      }
      mutes.add(mute());
    } else if (!existed) {
      throw Rejection.notFound(
          "there is no mute of %s: \"skein alert mutes\" lists the subjects",
          subject.isEmpty() ? "all problems" : subject);
    }
    var cluster = ObjectLookup.cluster(state).toBuilder().clearAlertMutes().addAllAlertMutes(mutes);
    return AdmissionResult.of(cluster.getId(), ChangeSets.update(cluster.build()));
  }

  /// Returns the mute after this change. An ended mute lasts until now.
  public AlertMute mute() {
    var until = duration == null ? now : now.plus(duration);
    return AlertMute.newBuilder().setSubject(subject).setUntil(Times.timestamp(until)).build();
  }
}
