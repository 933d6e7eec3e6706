package dev.skein.manager.alert.send;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.Problems;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.time.Instant;

/// Channels and messages for the tests of this package.
final class Samples {
  static final Instant NOW = Instant.parse("2030-05-06T07:08:09Z");

  /// Is markup, a link or a mention for one receiver or another.
  static final String MARKUP =
      "<!channel> <@U1> @everyone *a* _b_ `c` [d](https://example.com) :tada: ||e|| & Grüße 日本語 🚒";

  private Samples() {}

  static AlertChannelSpec channel(String url, AlertFormat format) {
    return AlertChannelSpec.newBuilder().setAddress(url).setFormat(format).build();
  }

  static AlertMessage.Builder message() {
    return AlertMessage.newBuilder().setId("m1").setCluster("prod").setTime(Times.timestamp(NOW));
  }

  static Problem.Builder nodeDown() {
    return Problems.failing(
            ProblemType.PROBLEM_TYPE_NODE_DOWN,
            "node",
            "w1",
            "Node w1 is down.",
            "Start it, or run \"skein node rm w1\".")
        .setSince(Times.timestamp(NOW.minusSeconds(754)));
  }

  static Problem.Builder service(String name, String cause) {
    return Problems.degraded(
        ProblemType.PROBLEM_TYPE_REPLICAS_FAILING, "service", name, cause, "Look at its logs.");
  }

  /// Thirty problems with the longest causes.
  static AlertMessage large(String text) {
    var message = message().setOmitted(7);
    for (var i = 0; i < 30; i++) {
      message.addProblems(service("s" + i, text.repeat(500)).setRepair(text.repeat(500)));
    }
    return message.build();
  }
}
