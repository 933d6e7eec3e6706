package dev.skein.manager.alert.query;

import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.state.Kinds;
import java.util.List;

/// Finds the channels whose receivers have not taken the latest message. Pure.
public final class ChannelProblems {
  private ChannelProblems() {}

  public static List<Problem> of(Observation seen) {
    return seen.state().objects(Kinds.ALERT_CHANNEL).values().stream()
        .filter(channel -> channel.getStatus().hasFailingSince())
        .map(ChannelProblems::problem)
        .toList();
  }

  private static Problem problem(AlertChannel channel) {
    var name = channel.getSpec().getName();
    return Problems.degraded(
            ProblemType.PROBLEM_TYPE_CHANNEL_FAILING,
            "channel",
            name,
            "Channel %s can't be notified: %s.".formatted(name, channel.getStatus().getError()),
            "Repair the receiver or replace the channel, and run \"skein alert test %s\"."
                .formatted(name))
        .setSince(channel.getStatus().getFailingSince())
        .build();
  }
}
